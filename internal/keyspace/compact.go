package keyspace

import (
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// Compaction (active defragmentation) recovers memory that is stranded in sparsely used slabs after the sizes of values
// have changed. It works on one stripe at a time: the arena selects the emptiest slabs for evacuation, and a scan of
// the stripe's keys relocates the blocks in them.

const (
	minFragmentedBytes = 256 << 10 // a stripe is compacted only if its fragmented bytes exceed this number
	// the fragmented bytes must also exceed 1/minFragmentedDivisor of the stripe's used memory
	minFragmentedDivisor = 16
	compactStep          = 32 << 10 // approximate bytes moved per lock acquisition
	compactBuckets       = 64       // buckets scanned per lock acquisition
	// free bytes that the scan requires, because a value exists twice while it moves
	compactHeadroom = 64 << 20
	compactPause    = 10 * time.Second // minimum time between two scans of a stripe, unless memory is short

	urgentPurgeBytes = 2 << 20 // bytes per stripe that CompactUrgently returns to the operating system
)

// compaction is the position of the compaction scan.
type compaction struct {
	stripe        int
	running       bool
	db, partition int
	cursor        uint64
	next          []time.Time // earliest time of the next scan, by stripe
	refs          []arena.Ref
}

// Compact runs compaction for about the given time budget, with short pauses between bursts of work. It reports whether
// there is more to do. w must not hold the gate.
func (s *Space) Compact(w *Worker, budget time.Duration) (more bool) {
	c := &s.compaction
	if !c.running && !s.beginCompacting(w) {
		return false
	}
	for pace := NewPacer(); c.running && pace.Worked() < budget; pace.Step(budget / pausesPerCycle) {
		s.withArena(w, c.stripe, func(a *arena.Arena) {
			if !s.hasIncrementalReader() {
				s.compactStep(w, a)
			} else {
				budget = 0
			}
		})
	}
	return c.running
}

// CompactUrgently is like Compact for a process that is short of memory. It does not wait for compactPause, and goes on
// to the next stripes until the budget is used up or it has visited them all. It also returns free memory to the
// operating system that Purge would keep for reuse.
func (s *Space) CompactUrgently(w *Worker, budget time.Duration) (more bool) {
	clear(s.compaction.next)
	end := time.Now().Add(budget)
	for range s.stripes {
		more = s.Compact(w, time.Until(end))
		if more {
			break
		}
	}
	for i := range s.stripes {
		s.withArena(w, i, func(a *arena.Arena) { a.Purge(urgentPurgeBytes) })
	}
	return more
}

// hasIncrementalReader reports whether a snapshot, a Copier or a FrozenValue is active. They read values in several
// steps, so values must not move in the meantime. The caller must hold the lock of the stripe in question.
func (s *Space) hasIncrementalReader() bool {
	return s.snapshot != nil || s.copier != nil || s.frozenValues.Load() != 0
}

// beginCompacting advances to the next stripe, starts a scan if the stripe is fragmented, and reports whether it did.
func (s *Space) beginCompacting(w *Worker) bool {
	c := &s.compaction
	if c.next == nil {
		c.next = make([]time.Time, len(s.stripes))
	}
	c.stripe = (c.stripe + 1) % len(s.stripes)
	if time.Now().Before(c.next[c.stripe]) {
		return false
	}
	s.withArena(w, c.stripe, func(a *arena.Arena) {
		n := a.FragmentedBytes()
		if n > minFragmentedBytes && n > a.Used()/minFragmentedDivisor && !s.hasIncrementalReader() {
			c.begin(a)
		}
	})
	c.next[c.stripe] = time.Now().Add(compactPause)
	return c.running
}

// begin starts the scan of the current stripe, whose arena is a.
func (c *compaction) begin(a *arena.Arena) {
	a.BeginDefrag()
	c.running = true
	c.db = 0
	c.partition = c.stripe
	c.cursor = 0
}

// compactStep relocates the blocks of the next few keys. It ends the scan after the last key, or if memory is short.
func (s *Space) compactStep(w *Worker, a *arena.Arena) {
	c := &s.compaction
	for moved, walked := 0, 0; moved < compactStep && walked < compactBuckets; walked++ {
		if c.db == len(s.dbs) || !a.CanAllocFromReserve(compactHeadroom) {
			a.EndDefrag()
			c.running = false
			return
		}
		db := s.dbs[c.db]
		if c.partition >= len(db.partitions) {
			c.db, c.partition = c.db+1, c.stripe
			continue
		}
		c.refs, c.cursor = db.partitions[c.partition].keys.Walk(a, c.cursor, c.refs[:0])
		for _, r := range c.refs {
			moved += db.relocate(a, &db.partitions[c.partition], r)
		}
		if c.cursor == 0 {
			c.partition += len(s.stripes)
		}
	}
}

// relocate moves the entry in block r, and the blocks of its value, out of any slabs that are being evacuated. It
// returns the approximate number of bytes moved.
func (db *DB) relocate(a *arena.Arena, p *partition, r arena.Ref) (bytes int) {
	e := entry.At(a, r)
	bytes = types.Relocate(a, e)
	if !a.ShouldMove(r) {
		return bytes
	}
	k := Key{e.Key(), db.s.hash(a, r)}
	at, _ := p.keys.FindRef(a, k.Hash, r)
	s := entry.ShapeOf(e)
	db.move(k, e, at, &s)
	return bytes + s.Size()
}
