//go:build !linux

package netpoll

// threadCPU returns 0 on this system.
func threadCPU() int64 { return 0 }
