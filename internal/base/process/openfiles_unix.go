//go:build unix

package process

import "golang.org/x/sys/unix"

// systemFiles gets and sets the open file limit of the process, RLIMIT_NOFILE.
var systemFiles = fileLimit{
	get: func() (uint64, error) {
		var l unix.Rlimit
		err := unix.Getrlimit(unix.RLIMIT_NOFILE, &l)
		return uint64(l.Cur), err
	},
	set: func(n uint64) error {
		var l unix.Rlimit
		assign(&l.Cur, n)
		assign(&l.Max, n)
		return unix.Setrlimit(unix.RLIMIT_NOFILE, &l)
	},
}

// assign stores n in an Rlimit field, which is signed on some systems.
func assign[T int64 | uint64](field *T, n uint64) { *field = T(n) }
