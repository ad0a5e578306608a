package fsys

import "golang.org/x/sys/unix"

func (system) Times(name string) Times {
	var stat unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BASIC_STATS|unix.STATX_BTIME, &stat) != nil {
		return Times{}
	}
	known := func(field uint32, t unix.StatxTimestamp) int64 {
		if stat.Mask&field == 0 {
			return 0
		}
		return t.Sec*1e9 + int64(t.Nsec)
	}
	return Times{
		Born:     known(unix.STATX_BTIME, stat.Btime),
		Accessed: known(unix.STATX_ATIME, stat.Atime),
		Changed:  known(unix.STATX_CTIME, stat.Ctime),
	}
}
