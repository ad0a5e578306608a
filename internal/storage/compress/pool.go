package compress

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
)

// A pool lends each goroutine a T of its own. Unlike a sync.Pool, it knows how much memory it holds, and releases it
// without waiting for the garbage collector's next two cycles.
type pool[T any] struct {
	slots  []slot[T]
	memory atomic.Int64
}

type slot[T any] struct {
	sync.Mutex
	state  T
	memory int
	used   bool     // since the last trim
	_      [64]byte // keeps the next slot out of this one's cache line
}

func (p *pool[T]) init() {
	p.slots = make([]slot[T], runtime.GOMAXPROCS(0)+1)
}

// acquire returns a locked slot. It takes the first free one, so that only as many are filled as are needed at once,
// and waits only if there are more callers than processors.
func (p *pool[T]) acquire() *slot[T] {
	for i := range p.slots {
		if s := &p.slots[i]; s.TryLock() {
			s.used = true
			return s
		}
	}
	s := &p.slots[rand.IntN(len(p.slots))]
	s.Lock()
	s.used = true
	return s
}

// account records the bytes that the state of the locked slot s occupies.
func (p *pool[T]) account(s *slot[T], memory int) {
	if memory != s.memory {
		p.memory.Add(int64(memory - s.memory))
		s.memory = memory
	}
}

// trim empties the slots that have not been acquired since the previous call.
func (p *pool[T]) trim() {
	for i := range p.slots {
		s := &p.slots[i]
		if !s.TryLock() {
			continue
		}
		if !s.used {
			var empty T
			s.state = empty
			p.account(s, 0)
		}
		s.used = false
		s.Unlock()
	}
}
