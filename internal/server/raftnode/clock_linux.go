package raftnode

import (
	"time"

	"golang.org/x/sys/unix"
)

// now returns the time for leases. Unlike Go's monotonic clock, CLOCK_BOOTTIME keeps running while the machine is
// suspended.
func now() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) // fails only before Linux 2.6.39
	return time.Duration(t.Nano())
}
