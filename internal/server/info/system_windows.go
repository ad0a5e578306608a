package info

import (
	"runtime"
	"time"

	"golang.org/x/sys/windows"
)

const multiplexing = "go-netpoll"

func systemName() string { return "Windows " + runtime.GOARCH }

// systemMemory is not implemented on Windows and returns 0.
func systemMemory() int64 { return 0 }

// cpuTimes returns the CPU times of this process. The times of children are reported as zero.
func cpuTimes() []cpuTime {
	var created, exited, kernel, user windows.Filetime
	own := cpuTime{}
	if windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user) == nil {
		own.sys, own.user = duration(kernel), duration(user)
	}
	return []cpuTime{own, {suffix: "_children"}}
}

// duration converts a Filetime interval, which is in units of 100 ns.
func duration(t windows.Filetime) time.Duration {
	return time.Duration(uint64(t.HighDateTime)<<32|uint64(t.LowDateTime)) * 100
}
