package fsys

import (
	"io/fs"
	"syscall"

	"golang.org/x/sys/unix"
)

func (system) BirthTime(name string) int64 {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &stat)
	if err != nil || stat.Mask&unix.STATX_BTIME == 0 {
		return 0
	}
	return stat.Btime.Sec*1e9 + int64(stat.Btime.Nsec)
}

// ChangeTime returns the Unix time in nanoseconds at which a file was last written, renamed or given other attributes.
// No program can set it.
func ChangeTime(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return stat.Ctim.Nano()
	}
	return info.ModTime().UnixNano() // a simulated file
}
