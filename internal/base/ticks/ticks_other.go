//go:build !amd64 && !arm64

package ticks

// Read returns 0, because this architecture has no supported counter.
func Read() uint64 { return 0 }
