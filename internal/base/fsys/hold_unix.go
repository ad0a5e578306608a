//go:build unix

package fsys

import "os"

// minHeldSize is the size in bytes up to which a file is freed so fast that holding it is not worth the system calls.
const minHeldSize = 1 << 20

// Hold keeps a file open, so that removing or replacing it is fast regardless of its size: the kernel does not free the
// blocks of an open file. Afterwards, the caller must call release once, which closes the file and may take seconds.
// The file is never truncated to spread that work, because a replica or a backup job may still be reading it.
func Hold(fsys FS, name string) (release func()) {
	info, err := fsys.Stat(name)
	if err != nil || info.Size() <= minHeldSize {
		return func() {}
	}
	f, err := fsys.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return func() {}
	}
	return func() { _ = f.Close() } // nothing has been written
}
