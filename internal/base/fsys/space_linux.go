package fsys

import "syscall"

func (system) Available(dir string) (bytes int64, known bool) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil || s.Blocks == 0 {
		return 0, false
	}
	return availableBytes(&s), true
}

// availableBytes counts blocks in Frsize. Bsize is the preferred size of a transfer, which is 256 times as large in the
// shared folders of Docker Desktop.
func availableBytes(s *syscall.Statfs_t) int64 {
	return int64(s.Bavail) * int64(s.Frsize) //nolint:unconvert // the field has 32 bits on some processors
}
