package fsys

import (
	"os"
	"syscall"
	_ "unsafe" // for linkname

	"golang.org/x/sys/unix"
)

// syncData uses fdatasync, which syncs the contents and the size but not the timestamps.
func syncData(f *os.File) error {
	for {
		switch errno := fdatasync(f.Fd()); errno {
		case 0:
			return nil
		case unix.EINTR:
		default:
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: errno}
		}
	}
}

// fdatasync tells the scheduler that the call will block. During an ordinary call, the goroutine keeps its P, and the
// runtime's sysmon thread polls it every 20 us, which costs more CPU time than the sync.
//
//go:nosplit
//go:norace
func fdatasync(fd uintptr) syscall.Errno {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(unix.SYS_FDATASYNC, fd, 0, 0, 0, 0, 0)
	exitsyscall()
	return errno
}

// The runtime allows other packages to call these functions through linkname.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// DropCache takes the synced pages of a growing file out of the page cache, if it can. The next writes then reuse that
// memory, which is cheaper than fresh pages. It is for a file that is rarely read.
func DropCache(f File) {
	// The last page stays, or the next write would have to read it.
	const largestPage = 2 << 20
	if own, ok := f.(*file); ok {
		if info, err := own.Stat(); err == nil && info.Size() > largestPage {
			length := (info.Size() - 1) &^ (largestPage - 1)
			_ = unix.Fadvise(int(own.Fd()), 0, length, unix.FADV_DONTNEED) // it is only advice
		}
	}
}
