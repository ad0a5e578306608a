//go:build !linux

package netpoll

// threadCPU is not known here.
func threadCPU() int64 { return 0 }
