package keyspace

import (
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// elementOverhead is the number of extra bytes that an element may need in a large encoding, compared with a compact
// one.
const elementOverhead = 64

// HasCapacity reports whether size more bytes fit in k's shard.
func (db *DB) HasCapacity(k Key, size int) bool { return db.arena(k).CanAlloc(size) }

// HasCapacityToChange reports whether k's shard has the capacity to write the first n bytes of a string, which may need
// a new block. e is k's entry, or nil.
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

// CombinedSize returns an upper bound on the size of a value built from the values of keys, whose shards must be
// locked. Measuring is slow, so it returns 0 if the keyspace is so small that any such value fits.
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

// NearlyFull reports whether any shard is nearly full. w must be outside the gate.
func (s *Space) NearlyFull(w *Worker) (full bool) {
	for i := range s.shards {
		s.withArena(w, i, func(a *arena.Arena) { full = full || a.NearlyFull() })
	}
	return full
}
