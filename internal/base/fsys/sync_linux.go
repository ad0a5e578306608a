package fsys

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncData uses fdatasync, which syncs the contents and the size but not the timestamps.
func syncData(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}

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
