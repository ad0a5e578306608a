package netpoll

import "golang.org/x/sys/unix"

// threadCPU returns the CPU time of the calling thread in nanoseconds.
func threadCPU() int64 {
	var ru unix.Rusage
	if unix.Getrusage(unix.RUSAGE_THREAD, &ru) != nil {
		return 0
	}
	return ru.Utime.Nano() + ru.Stime.Nano()
}
