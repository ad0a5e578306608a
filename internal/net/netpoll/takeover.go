package netpoll

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
)

// Replacing a blocked goroutine
//
// Some work at the end of a turn nearly always takes no time, but may wait for a disk. Passing it to another thread
// would cost far more than doing it. So the loop does it itself, and if it does not return, a new goroutine takes the
// loop over, much as Go's scheduler hands off the P of a thread that is in a system call. See Options.MayBlock.

// blockedAfter is how long a call that CheckStalled has found may go on before the loop gets a new goroutine.
const blockedAfter = 20 * time.Millisecond

// blocking is a loop's state for the calls of Options.MayBlock.
type blocking struct {
	// calls is odd during a call. Whoever makes it even again owns the loop.
	calls atomic.Uint64
	// farewell passes the result of Options.Replaced to the goroutine that has lost the loop.
	farewell atomic.Pointer[chan func()]
}

// callBlocking does the work of Options.MayBlock, and reports whether the goroutine still owns the loop.
func (l *Loop) callBlocking() (isOwner bool) {
	if l.poll.opts.MayBlock == nil {
		return true
	}
	call := l.poll.opts.MayBlock(l)
	if call == nil {
		return true
	}
	b := &l.blocking
	farewell, n := b.farewell.Load(), b.calls.Add(1)
	call()
	if b.calls.CompareAndSwap(n, n+1) {
		return true
	}
	(<-*farewell)()
	return false
}

// watchBlocking replaces the loop's goroutine if it is in a call, and still is after blockedAfter.
func (l *Loop) watchBlocking() {
	b := &l.blocking
	n := b.calls.Load()
	if n%2 == 0 {
		return
	}
	time.AfterFunc(blockedAfter, func() {
		defer crash.Guard()
		if !b.calls.CompareAndSwap(n, n+1) {
			return
		}
		l.poll.done.Go(func() { // the former goroutine still counts, so Stop cannot have returned
			defer crash.Guard()
			l.waiter.begin()
			*b.farewell.Swap(new(make(chan func(), 1))) <- l.poll.opts.Replaced(l)
			if l.finishTurn() {
				l.run()
			}
		})
	})
}
