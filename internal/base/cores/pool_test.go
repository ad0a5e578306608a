package cores

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// TestPool checks that all work runs, even if it arrives while threads are exiting, that the thread limit holds, and
// that all threads eventually exit.
func TestPool(t *testing.T) {
	const threads = 3
	p := NewPool(threads)
	p.idleTimeout = 50 * time.Microsecond
	var running atomic.Int32
	for round := range 500 {
		var all sync.WaitGroup
		for range 1 + round%7 {
			all.Add(1)
			p.Go(func() {
				defer all.Done()
				defer running.Add(-1)
				if n := running.Add(1); n > threads {
					t.Errorf("%d functions run at once", n)
				}
				time.Sleep(time.Microsecond)
			})
		}
		all.Wait()
		time.Sleep(time.Duration(round%5) * p.idleTimeout / 2)
	}
	for left := 1; left != 0; time.Sleep(time.Millisecond) {
		p.mu.Lock()
		left = p.threads + p.idle + len(p.queue) + len(p.wake)
		p.mu.Unlock()
	}
}

// TestPoolRunsConcurrently runs one function per thread, each of which waits for all the others.
func TestPoolRunsConcurrently(t *testing.T) {
	const threads = 4
	p := NewPool(threads)
	for range 3 {
		var met sync.WaitGroup
		met.Add(threads)
		for range threads {
			p.Go(func() {
				met.Done()
				met.Wait()
			})
		}
		met.Wait()
	}
}
