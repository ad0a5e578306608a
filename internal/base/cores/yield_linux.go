// Package cores has work in the background leave the processor to others.
package cores

import (
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	began       = time.Now() // the process, about; other times count from here
	busyUntil   atomic.Int64 // Yield does nothing up to then
	wantedUntil atomic.Int64 // see Wanted
)

// Yield lets other threads run that wait for the core of this one. Long work in the background calls it between two
// steps, several times in a millisecond. Without that the system interrupts the work anywhere, also where it holds a
// lock, and an event loop that wakes up on the same core waits until the work's slice is over, 3 to 4 ms. Where no
// thread waits, the work goes on at once.
//
// Where other processes need all cores, each of them takes a whole slice whenever a thread yields, and the work would
// hardly go on. So the background goes on without yielding for as long as it has just been kept waiting.
//
// Where the process has a limit of processor time, Yield also keeps to the background's part of it: see Rest.
func Yield() {
	Rest()
	from := int64(time.Since(began))
	if from < busyUntil.Load() {
		return
	}
	_, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) // it can't fail
	to := int64(time.Since(began))
	busyUntil.Store(to + to - from)
	if to-from > int64(longYield) {
		wantedUntil.Store(to + int64(wantedFor))
	}
}

const (
	longYield = 100 * time.Microsecond // another thread had more to do than to answer a command or two
	wantedFor = 20 * time.Millisecond
)

// Wanted says whether others have lately had much to do on a core that Yield left to them.
func Wanted() bool { return int64(time.Since(began)) < wantedUntil.Load() }

// GiveWay has the calling goroutine, for the rest of its life, run only as long as no thread of the process wakes up
// that could use its core. Such a thread else often waits until the goroutine's slice is over. Where all cores are
// busy, the goroutine gets a tenth of what others get.
func GiveWay() {
	runtime.LockOSThread()
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), 10) // without it the work is done as well
}
