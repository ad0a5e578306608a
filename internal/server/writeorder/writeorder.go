// Package writeorder keeps a write that has had to wait from undoing a later write of the same client.
//
// A client that times out closes its connection, and writes on a new one. Its old write may still be waiting, while the
// new one need not, or is resumed first by another event loop. The old commands cannot always be dropped, because a
// script that has nothing more to send closes its connection too. The server cannot tell which connections belong
// together, so if the commands of a closed connection are to run, all other writes of its user wait for them.
//
// Making all users wait would let one with a small share of the CPU hold up the others. Ordering all writes by key
// would make the writers of a popular key wait for each other's reads.
package writeorder

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A Queue holds the writers of one user whose clients have hung up, in the order in which they run. The zero value is
// empty. Any goroutine may use it.
type Queue struct {
	mu       sync.Mutex
	waits    []*Wait
	isFilled atomic.Bool // waits is not empty
}

// A Wait begins when a connection whose input may contain a write has to wait. It lasts until that input has run.
type Wait struct {
	queue *Queue

	// Guarded by queue.mu.
	hungUp    bool
	ended     bool
	followers []func() // resume the writers that wait for this one and all before it
}

// Begin begins a wait, which holds up no client before HangUp. The caller must call End.
func (q *Queue) Begin() *Wait { return &Wait{queue: q} }

// HangUp records that the client has closed its connection, and that its commands are to run. It must be called at most
// once.
func (w *Wait) HangUp() {
	q := w.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if !w.ended {
		w.hungUp = true
		q.waits = append(q.waits, w)
		q.isFilled.Store(true)
	}
}

// HasHungUp reports whether HangUp was called before End.
func (w *Wait) HasHungUp() bool {
	w.queue.mu.Lock()
	defer w.queue.mu.Unlock()
	return w.hungUp
}

// End ends the wait, and lets the writers behind it go on. w may be nil.
func (w *Wait) End() {
	if w == nil {
		return
	}
	q := w.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	w.ended = true
	if i := slices.Index(q.waits, w); i >= 0 {
		q.waits = slices.Delete(q.waits, i, i+1)
		q.isFilled.Store(len(q.waits) != 0)
		q.follow(i, w.followers...)
		w.followers = nil
	}
}

// IsEmpty reports whether no write has to wait.
func (q *Queue) IsEmpty() bool { return !q.isFilled.Load() }

// Await calls resume when the waits have ended that are now in the queue before own, which may be nil. resume must
// not block, or use the queue.
func (q *Queue) Await(own *Wait, resume func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(q.waits, own)
	if i < 0 {
		i = len(q.waits)
	}
	q.follow(i, resume)
}

// IsNext reports whether no wait is in the queue before own, which may be nil.
func (q *Queue) IsNext(own *Wait) bool {
	if q.IsEmpty() {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waits) == 0 || q.waits[0] == own
}

// follow calls the functions when the first n waits have ended.
func (q *Queue) follow(n int, resume ...func()) {
	if n > 0 {
		q.waits[n-1].followers = append(q.waits[n-1].followers, resume...)
		return
	}
	for _, f := range resume {
		f()
	}
}
