//go:build unix

package fsys

import (
	"io/fs"
	"os"
	"syscall"
	"time"
)

// releaseStep is the number of bytes truncated at a time, and releasePause is the delay between steps. The steps are
// small because the kernel needs 0.4 ms to free one megabyte of page cache, and other threads on the same core wait
// during that time.
const (
	releaseStep  = 1 << 20
	releasePause = time.Millisecond
)

// Hold keeps a file open, so that removing or replacing it is fast regardless of its size: the kernel does not free the
// blocks of an open file. Afterwards, the caller must call release once. release frees the disk space by truncating the
// file in small steps, which may take seconds. It does not truncate a file that still has a name, such as a hard link
// made for a backup.
func Hold(fsys FS, name string) (release func()) {
	info, err := fsys.Stat(name)
	if err != nil || info.Size() <= releaseStep {
		return func() {}
	}
	f, err := fsys.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return func() {}
	}
	return func() {
		defer f.Close() //nolint:errcheck // the content is no longer needed
		info, err := f.Stat()
		if err != nil || !isUnlinked(info) {
			return
		}
		for size := info.Size() - releaseStep; size > 0 && f.Truncate(size) == nil; size -= releaseStep {
			time.Sleep(releasePause)
		}
	}
}

// isUnlinked reports whether an open file has no remaining links.
func isUnlinked(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 0
}
