package cores

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// All work is done, never by more threads than the pool may have, also when it comes while threads are about to end.
// In the end no thread is left.
func TestPool(t *testing.T) {
	const threads = 3
	p := NewPool(threads)
	p.patience = 50 * time.Microsecond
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
		time.Sleep(time.Duration(round%5) * p.patience / 2)
	}
	for left := 1; left != 0; time.Sleep(time.Millisecond) {
		p.mu.Lock()
		left = p.threads + p.idle + len(p.queue) + len(p.wake)
		p.mu.Unlock()
	}
}

// As many functions as there are threads run at the same time: each of these waits for the others.
func TestPoolRunsSideBySide(t *testing.T) {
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
