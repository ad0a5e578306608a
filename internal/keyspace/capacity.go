package keyspace

import (
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// elementOverhead is how many bytes an element can take in a large value more than in a small one.
const elementOverhead = 64

// HasCapacity says whether the shard of k has room for size more bytes; see arena.Arena.HasCapacity.
func (db *DB) HasCapacity(k Key, size int) bool { return db.arena(k).CanAlloc(size) }

// HasCapacityToChange says whether the first n bytes of the string in e, the entry of k or nil, can be changed or made:
// the string may need another block for that.
func (db *DB) HasCapacityToChange(k Key, e entry.Entry, n int) bool {
	have := 0
	if !e.IsNil() {
		have = StringLen(e)
	}
	if max(n, have) < PinThreshold {
		return true
	}
	a := db.arena(k)
	stays := n <= have && !a.IsPinned(e.Root())
	return stays || a.CanAlloc(grownCapacity(max(n, have)))
}

// CombinedSize is how many bytes a value can take that is made of those of some keys, whose shards must be locked. It
// is 0, because to find that out takes a while, if there is so little data that this surely has room.
func (db *DB) CombinedSize(keys []Key) (size int) {
	if 4*db.s.UsedMemory() < db.s.options.shardSize {
		return 0
	}
	for _, k := range keys {
		if e := db.Peek(k); !e.IsNil() {
			a := db.arena(k)
			size += types.MemoryUsage(a, e, math.MaxInt) + elementOverhead*types.NumItems(a, e)
		}
	}
	return size
}

// NearlyFull says whether there is a shard with little room left. The worker must be outside the gate.
func (s *Space) NearlyFull(w *Worker) (full bool) {
	for i := range s.shards {
		s.withArena(w, i, func(a *arena.Arena) { full = full || a.NearlyFull() })
	}
	return full
}
