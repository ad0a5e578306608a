//go:build darwin || freebsd

package info

import (
	"runtime"

	"golang.org/x/sys/unix"
)

const multiplexing = "go-netpoll"

// systemMemory returns the machine's physical memory in bytes, or 0 if unknown.
func systemMemory() int64 {
	name := "hw.physmem"
	if runtime.GOOS == "darwin" {
		name = "hw.memsize"
	}
	n, err := unix.SysctlUint64(name)
	if err != nil {
		return 0
	}
	return int64(n)
}
