//go:build !linux

package process

// ResidentMemory is not implemented on these systems and returns zeros.
func ResidentMemory() (all, anonymous int64) { return 0, 0 }
