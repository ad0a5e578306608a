//go:build unix

package info

import (
	"time"

	"golang.org/x/sys/unix"
)

// systemName returns the kernel name, release and architecture.
func systemName() string {
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return "unknown"
	}
	return unix.ByteSliceToString(u.Sysname[:]) + " " + unix.ByteSliceToString(u.Release[:]) + " " +
		unix.ByteSliceToString(u.Machine[:])
}

// cpuTimes returns the CPU times of this process and of its terminated children.
func cpuTimes() []cpuTime {
	return []cpuTime{usage("", unix.RUSAGE_SELF), usage("_children", unix.RUSAGE_CHILDREN)}
}

func usage(suffix string, who int) cpuTime {
	var ru unix.Rusage
	_ = unix.Getrusage(who, &ru) // fails only for an invalid RUSAGE constant
	return cpuTime{suffix, time.Duration(ru.Stime.Nano()), time.Duration(ru.Utime.Nano())}
}
