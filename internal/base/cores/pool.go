package cores

import (
	"runtime"
	"sync"
	"time"

	"vermilion/internal/base/crash"
)

// A Pool runs functions on low-priority threads (see LowerPriority), so that an event loop that wakes up gets a core
// immediately, however much work is queued. Idle threads exit after a timeout.
type Pool struct {
	maxThreads  int           // maximum number of threads
	idleTimeout time.Duration // idle time after which a thread exits

	mu      sync.Mutex
	queue   []func()      // pending work, oldest first
	threads int           // current number of threads
	idle    int           // idle threads that have not been signaled
	wake    chan struct{} // one signal per idle thread that should check the queue
}

// NewPool returns a pool with at most the given number of threads.
func NewPool(threads int) *Pool {
	return &Pool{maxThreads: threads, idleTimeout: 5 * time.Second, wake: make(chan struct{}, threads)}
}

// Go queues work for execution, in FIFO order. It never blocks.
func (p *Pool) Go(work func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, work)
	switch {
	case p.idle > 0:
		p.idle--
		p.wake <- struct{}{}
	case p.threads < p.maxThreads:
		p.threads++
		go crash.Guarded(p.serve)()
	}
}

// serve is the main loop of a pool thread.
func (p *Pool) serve() {
	addProcs(1)
	defer addProcs(-1)
	LowerPriority()
	timer := time.NewTimer(p.idleTimeout)
	for {
		if work := p.next(); work != nil {
			work()
			continue
		}
		timer.Reset(p.idleTimeout)
		select {
		case <-p.wake:
		case <-timer.C:
			if p.retire() {
				return
			}
		}
	}
}

// next dequeues the oldest work. If there is none, it counts the thread as idle and returns nil.
func (p *Pool) next() (work func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue) == 0 {
		p.idle++
		return nil
	}
	work, p.queue[0] = p.queue[0], nil
	p.queue = p.queue[1:]
	return work
}

// retire reports whether an idle thread may exit. It returns false if work has arrived in the meantime.
func (p *Pool) retire() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.wake:
		return false
	default:
		p.idle--
		p.threads--
		return true
	}
}

// procs holds the current GOMAXPROCS, or 0 if SetProcs has not been called.
var procs struct {
	sync.Mutex
	n int
}

// SetProcs sets GOMAXPROCS to n. From then on, each pool thread raises GOMAXPROCS by one while it exists. Otherwise
// pool threads could occupy all of the Go scheduler's Ps, and an event loop would have to wait for their work to end.
//
// SetProcs must be called once, before any pool has a thread. It affects the whole process, so a server that is
// embedded in another program must not call it.
func SetProcs(n int) {
	procs.Lock()
	defer procs.Unlock()
	procs.n = n
	runtime.GOMAXPROCS(n)
}

func addProcs(n int) {
	procs.Lock()
	defer procs.Unlock()
	if procs.n != 0 {
		procs.n += n
		runtime.GOMAXPROCS(procs.n)
	}
}
