package keyspace

import (
	"time"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// When the sizes of values change over the years, memory is left over between them that no other size can use.
// Compacting moves the few blocks of the emptiest slabs together, one shard at a time: the arena says which blocks
// should leave (arena.Vacate), and a walk over all keys of the shard moves them.

const (
	minFragmentedBytes   = 256 << 10        // bytes scattered in a shard that are worth a walk,
	minFragmentedDivisor = 16               // if they are one part in so many of what is in use
	compactStep          = 32 << 10         // bytes moved under one lock, about
	compactBuckets       = 64               // buckets looked at under one lock
	compactHeadroom      = 64 << 20         // bytes that must be free: a value needs its room twice while it moves
	compactPause         = 10 * time.Second // between two walks over the same shard
)

// compaction is where the walk over a shard's keys stands.
type compaction struct {
	shard         int
	running       bool
	db, partition int
	cursor        uint64
	next          []time.Time // by shard: not before
	refs          []arena.Ref
}

// Compact is a turn of compacting, and says whether there is more to do. It works for about as long as budget says, and
// rests as ExpireCycle does. The worker must be outside the gate.
func (s *Space) Compact(w *Worker, budget time.Duration) (more bool) {
	c := &s.compaction
	if !c.running && !s.beginCompacting(w) {
		return false
	}
	for pace := NewPacer(); c.running && pace.Worked() < budget; pace.Step(budget / pausesPerCycle) {
		s.withArena(w, c.shard, func(a *arena.Arena) {
			if !s.hasIncrementalReader() {
				s.compactStep(w, a)
			} else {
				budget = 0
			}
		})
	}
	return c.running
}

// hasIncrementalReader says that something reads values in steps, and expects to find them where they are.
func (s *Space) hasIncrementalReader() bool { return s.snapshot != nil || s.copier != nil }

// beginCompacting looks at the next shard and says whether much of its memory is scattered.
func (s *Space) beginCompacting(w *Worker) bool {
	c := &s.compaction
	if c.next == nil {
		c.next = make([]time.Time, len(s.shards))
	}
	c.shard = (c.shard + 1) % len(s.shards)
	if time.Now().Before(c.next[c.shard]) {
		return false
	}
	s.withArena(w, c.shard, func(a *arena.Arena) {
		if n := a.FragmentedBytes(); n > minFragmentedBytes && n > a.Used()/minFragmentedDivisor && !s.hasIncrementalReader() {
			c.begin(a)
		}
	})
	c.next[c.shard] = time.Now().Add(compactPause)
	return c.running
}

// begin begins the walk over the shard with the arena a.
func (c *compaction) begin(a *arena.Arena) {
	a.BeginDefrag()
	c.running, c.db, c.partition, c.cursor = true, 0, c.shard, 0
}

// compactStep moves what should leave among the next keys of the shard. If there is none it ends the walk.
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
			c.db, c.partition = c.db+1, c.shard
			continue
		}
		c.refs, c.cursor = db.partitions[c.partition].keys.Walk(a, c.cursor, c.refs[:0])
		for _, r := range c.refs {
			moved += db.relocate(a, &db.partitions[c.partition], r)
		}
		if c.cursor == 0 {
			c.partition += len(s.shards)
		}
	}
}

// relocate moves the entry r of a part and its value, as far as they should leave, and returns about how many bytes
// that were.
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
