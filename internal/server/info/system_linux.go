package info

import (
	"bytes"
	"os"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const multiplexing = "epoll"

// memoryFile is the file that tells the process's memory. It stays open: to open it for each INFO costs as much as the
// rest of INFO.
var memoryFile = sync.OnceValue(func() int {
	fd, err := unix.Open("/proc/self/statm", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1
	}
	return fd
})

// residentMemory is the process's memory that is in the machine's memory, in bytes, and the part of it that is not the
// content of files, such as the program's code; 0 if unknown.
func residentMemory() (all, anonymous int64) {
	var text [128]byte
	// By a raw system call: an ordinary one wakes a thread of the runtime, which costs more than the rest.
	n, _, errno := syscall.RawSyscall6(unix.SYS_PREAD64, uintptr(memoryFile()),
		uintptr(unsafe.Pointer(&text[0])), uintptr(len(text)), 0, 0, 0)
	if errno != 0 {
		return 0, 0
	}
	var pages [3]int64 // size, resident, shared
	for i, rest := 0, text[:n]; i < len(pages); i++ {
		var field []byte
		field, rest, _ = bytes.Cut(rest, []byte(" "))
		pages[i], _ = strconv.ParseInt(string(field), 10, 64)
	}
	resident, shared := pages[1], pages[2]
	page := int64(os.Getpagesize())
	return resident * page, (resident - shared) * page
}

// systemMemory is the machine's memory in bytes; 0 if unknown.
func systemMemory() int64 {
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) != nil {
		return 0
	}
	return int64(info.Totalram) * int64(info.Unit)
}
