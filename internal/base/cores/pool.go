package cores

import (
	"runtime"
	"sync"
	"time"

	"vermilion/internal/base/crash"
)

// A Pool runs work on threads that give way (see GiveWay), so that an event loop which wakes up gets a core at once,
// however much work there is. It has no thread while there has been no work for a while.
type Pool struct {
	most     int           // threads
	patience time.Duration // after so long without work a thread ends

	mu      sync.Mutex
	queue   []func()      // work that waits for a thread, the oldest first
	threads int           // that there are
	idle    int           // those of them that wait for work, less the signals in wake
	wake    chan struct{} // a signal for each idle thread that is to look into the queue
}

// NewPool makes a pool that runs up to so many functions at the same time.
func NewPool(threads int) *Pool {
	return &Pool{most: threads, patience: 5 * time.Second, wake: make(chan struct{}, threads)}
}

// Go has a function run when those that came before have begun. It never waits.
func (p *Pool) Go(work func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, work)
	switch {
	case p.idle > 0:
		p.idle--
		p.wake <- struct{}{}
	case p.threads < p.most:
		p.threads++
		go crash.Guarded(p.serve)()
	}
}

// serve is the life of a thread.
func (p *Pool) serve() {
	addProcs(1)
	defer addProcs(-1)
	GiveWay()
	timer := time.NewTimer(p.patience)
	for {
		if work := p.next(); work != nil {
			work()
			continue
		}
		timer.Reset(p.patience)
		select {
		case <-p.wake:
		case <-timer.C:
			if p.retire() {
				return
			}
		}
	}
}

// next takes the oldest work. If there is none, the thread counts as idle.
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

// retire says whether an idle thread may end. It may not if work has come meanwhile.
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

// procs is how many goroutines may run at the same time; 0 in a process that has not called SetProcs.
var procs struct {
	sync.Mutex
	n int
}

// SetProcs sets GOMAXPROCS, and lets pools add one to it for each thread that they have. Without that their threads
// would take all, and an event loop that wakes up would wait for the end of a search. It is called once, before any
// pool has a thread, and only by a program that has the process to itself.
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
