package testclock

import (
	"fmt"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Simulate runs body in a bubble of package testing/synctest, whose clock advances only while all goroutines wait. If
// that clock stops, Simulate calls explain, which may print what the test knows, and ends the test process with the
// stacks of all goroutines.
func Simulate(t *testing.T, explain func(), body func(t *testing.T)) {
	t.Helper()
	var beats atomic.Int64
	ended := make(chan struct{})
	defer close(ended)
	go watch(&beats, ended, explain)
	defer ignoreBlockedGoroutines()
	synctest.Test(t, func(t *testing.T) {
		cleanedUp := make(chan struct{})
		t.Cleanup(func() { close(cleanedUp) })
		go beat(&beats, cleanedUp)
		body(t)
	})
}

// beat counts the simulated time that passes. It must run inside the bubble.
func beat(beats *atomic.Int64, ended <-chan struct{}) {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			beats.Add(1)
		case <-ended:
			return
		}
	}
}

// stopLimit is the real time for which the simulated clock may remain stopped, as during a long computation.
const stopLimit = 3 * time.Minute

// watch ends the test process if the beats stop. It must run outside the bubble.
func watch(beats *atomic.Int64, ended <-chan struct{}, explain func()) {
	for last, moved := int64(0), time.Now(); time.Since(moved) < stopLimit; {
		select {
		case <-time.After(time.Second):
		case <-ended:
			return
		}
		if count := beats.Load(); count != last {
			last, moved = count, time.Now()
		}
	}
	explain()
	debug.SetTraceback("all")
	panic("the simulated clock has stopped: look for a goroutine that is running or waits for a sync.Mutex")
}

// ignoreBlockedGoroutines recovers from synctest's complaint about goroutines that outlive the test. A server that
// exits after a fatal error leaves some behind, because only a real process can end with its locks held.
func ignoreBlockedGoroutines() {
	reason := recover()
	if reason != nil && !strings.Contains(fmt.Sprint(reason), "main bubble goroutine has exited") {
		panic(reason)
	}
}
