package info

import (
	"runtime"
	"time"

	"golang.org/x/sys/windows"
)

const multiplexing = "go-netpoll"

func systemName() string { return "Windows " + runtime.GOARCH }

// residentMemory is unknown here.
func residentMemory() (all, anonymous int64) { return 0, 0 }

// systemMemory is unknown here.
func systemMemory() int64 { return 0 }

// cpuTimes are the processor times of this process; children have their own here.
func cpuTimes() []cpuTime {
	var created, exited, kernel, user windows.Filetime
	own := cpuTime{}
	if windows.GetProcessTimes(windows.CurrentProcess(), &created, &exited, &kernel, &user) == nil {
		own.sys, own.user = duration(kernel), duration(user)
	}
	return []cpuTime{own, {suffix: "_children"}}
}

// duration is a length of time, which Windows counts in steps of 100 ns.
func duration(t windows.Filetime) time.Duration {
	return time.Duration(uint64(t.HighDateTime)<<32|uint64(t.LowDateTime)) * 100
}
