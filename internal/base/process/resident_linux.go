package process

import (
	"bytes"
	"os"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// memoryFile returns a descriptor for /proc/self/statm. The descriptor is never closed, because opening the file for
// each call would cost more than reading it.
var memoryFile = sync.OnceValue(func() int {
	fd, err := unix.Open("/proc/self/statm", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1
	}
	return fd
})

// ResidentMemory returns the resident set size and its anonymous (not file-backed) part, in bytes, or zeros if unknown.
func ResidentMemory() (all, anonymous int64) {
	var text [128]byte
	// Use a raw system call. An ordinary system call wakes a thread of the Go runtime, which costs more than the read
	// itself.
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
