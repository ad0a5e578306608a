//go:build !amd64

package bitwise

// This architecture has no SIMD implementation, so these functions process no bytes.

func andSIMD(_, _ []byte) int    { return 0 }
func orSIMD(_, _ []byte) int     { return 0 }
func andNotSIMD(_, _ []byte) int { return 0 }
