package keyspace

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// processCPUTime returns the user and system time of the test process.
func processCPUTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// Awaiting and changing many keys with one command each costs about as much as with one command per key.
func TestWaitingTakesLinearTime(t *testing.T) {
	names := make([]string, 50_000)
	for i := range names {
		names[i] = strconv.Itoa(1e6 + i)
	}
	cost := func(commands ...string) time.Duration {
		x := newWaiters(t)
		start := processCPUTime(t)
		for _, keys := range commands {
			x.wait("waiter", keys, "")
		}
		for _, keys := range commands {
			x.change(keys)
		}
		x.expectNoWaiters(t)
		return processCPUTime(t) - start
	}
	apart, together := cost(names...), cost(strings.Join(names, " "))
	if together > 10*apart {
		t.Errorf("%v of CPU time with one command, %v with one per key", together, apart)
	}
}
