package keyspace

import (
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
)

const (
	purgeStep    = 1 << 20 // bytes released per lock acquisition; the kernel needs tens of microseconds for this amount
	purgeDivisor = 32      // one call releases 1/purgeDivisor of a stripe's idle memory, but at least purgeStep
)

// Purge returns to the operating system some of the memory that has been free since the previous call. When Purge is
// called ten times per second, most idle memory is released within seconds, but a workload that keeps freeing and
// allocating retains its memory. Purge works for about the given time budget, with short pauses between bursts of work.
// w must be outside the gate.
func (s *Space) Purge(w *Worker, budget time.Duration) {
	pace := NewPacer()
	for i := range s.stripes {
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

// trimVectorSets frees the memory of removed vector set elements in stripe i that searches or snapshots no longer use.
// It reports whether there is more to free.
func (s *Space) trimVectorSets(w *Worker, i int) (more bool) {
	s.withArena(w, i, func(a *arena.Arena) { more = types.TrimVectorSets(a) })
	return more
}

// withArena calls f with the arena of stripe i, under its lock. w must be outside the gate.
func (s *Space) withArena(w *Worker, i int, f func(a *arena.Arena)) {
	w.Enter()
	defer w.Leave()
	w.LockStripe(i)
	defer w.Unlock()
	f(s.stripes[i].a)
}

// PurgeAll returns all free memory to the operating system. w must be inside the gate.
func (s *Space) PurgeAll(w *Worker) {
	for i, st := range s.stripes {
		w.LockStripe(i)
		st.a.IdleBytes()
		for st.a.Purge(purgeStep) {
		}
		w.Unlock()
	}
}
