//go:build !amd64

package popcount

const blockSize = 32

// countBlocks counts the set bits of b. This architecture has no SIMD implementation.
func countBlocks(b []byte) int { return countPortable(b) }
