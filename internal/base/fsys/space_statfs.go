//go:build linux || darwin || freebsd

package fsys

import "syscall"

// Available returns the bytes that this process can still write to the file system of dir. known is false if the system
// does not tell.
func Available(fsys FS, dir string) (bytes int64, known bool) {
	var s syscall.Statfs_t
	if fsys != OS || syscall.Statfs(dir, &s) != nil || s.Blocks == 0 {
		return 0, false
	}
	return int64(s.Bavail) * int64(s.Bsize), true
}
