//go:build !arm64 && !(linux && amd64)

package ticks

// Reliable returns false, because this platform has no counter that is known to be reliable.
func Reliable() bool { return false }
