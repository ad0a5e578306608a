package keyspace

import (
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
)

const (
	purgeStep    = 1 << 20 // bytes given back under one lock; it takes the kernel some hundredths of a millisecond
	purgeDivisor = 32      // of what a shard has free, a turn gives back one part in so many, but a step at least
)

// Purge is a turn of giving memory back to the system that was free since the last turn. In turns a tenth of a second
// apart most is given back after some seconds, and a load which frees and allocates by turns keeps what it needs. It
// works for about as long as budget says, and rests as ExpireCycle does. The worker must be outside the gate.
func (s *Space) Purge(w *Worker, budget time.Duration) {
	pace := NewPacer()
	for i := range s.shards {
		for s.trimVectorSets(w, i) && pace.Worked() <= budget {
			pace.Step(budget / pausesPerCycle)
		}
		spare := 0
		s.withArena(w, i, func(a *arena.Arena) { spare = a.IdleBytes() })
		for left := min(spare, max(spare/purgeDivisor, purgeStep)); left > 0; left -= purgeStep {
			s.withArena(w, i, func(a *arena.Arena) { a.Purge(min(left, purgeStep)) })
			if pace.Worked() > budget {
				break
			}
			pace.Step(budget / pausesPerCycle)
		}
	}
}

// trimVectorSets is types.TrimVectorSets for shard i.
func (s *Space) trimVectorSets(w *Worker, i int) (more bool) {
	s.withArena(w, i, func(a *arena.Arena) { more = types.TrimVectorSets(a) })
	return more
}

// withArena calls f with the arena of shard i, under its lock.
func (s *Space) withArena(w *Worker, i int, f func(a *arena.Arena)) {
	w.Enter()
	defer w.Leave()
	w.LockShard(i)
	defer w.Unlock()
	f(s.shards[i].a)
}

// PurgeAll gives back all memory that is free. The worker must be inside the gate or have closed it.
func (s *Space) PurgeAll(w *Worker) {
	for i, sh := range s.shards {
		w.LockShard(i)
		sh.a.IdleBytes()
		for sh.a.Purge(purgeStep) {
		}
		w.Unlock()
	}
}
