package info

import (
	"golang.org/x/sys/unix"
)

const multiplexing = "epoll"

// systemMemory returns the machine's physical memory in bytes, or 0 if unknown.
func systemMemory() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}
