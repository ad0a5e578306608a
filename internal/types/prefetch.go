package types

import (
	"iter"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// prefetchThreshold is the number of elements at which a hash table no longer fits in the per-core CPU caches. Smaller
// tables are therefore not prefetched.
const prefetchThreshold = 4096

// Prefetched returns an iterator over args[0], args[step], args[2*step] and so on, with their indexes. These arguments
// name fields or members that the caller is about to look up in e's value. If the value is a large hash table, the
// iterator prefetches the upcoming elements into the CPU cache. e may be nil.
func Prefetched(a *arena.Arena, e entry.Entry, args [][]byte, step int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i := 0; i < len(args); i += step {
			if i%(table.MaxPrefetch*step) == 0 && i+step < len(args) && isLargeTable(a, e) {
				prefetchNames(rootTable(a, e.Root()), a, args[i:min(i+table.MaxPrefetch*step, len(args))], step)
			}
			if !yield(i, args[i]) {
				return
			}
		}
	}
}

func isLargeTable(a *arena.Arena, e entry.Entry) bool {
	if !arena.CanPeek || e.IsNil() || e.Encoding().Packed() {
		return false
	}
	return rootTable(a, e.Root()).Len() >= prefetchThreshold
}

func prefetchNames(t *table.Table, a *arena.Arena, args [][]byte, step int) {
	var buf [table.MaxPrefetch]uint64
	sums := buf[:0]
	for i := 0; i < len(args); i += step {
		sums = append(sums, hashField(args[i]))
	}
	t.Prefetch(a, sums)
}

// Prefetched is like the function Prefetched with a step of 1, for members of s.
func (s Set) Prefetched(members [][]byte) iter.Seq2[int, []byte] {
	return Prefetched(s.a, s.e, members, 1)
}

// Prefetched is like the function Prefetched, for members of z.
func (z ZSet) Prefetched(args [][]byte, step int) iter.Seq2[int, []byte] {
	return Prefetched(z.a, z.e, args, step)
}

// Prefetched is like the function Prefetched, for fields of h.
func (h Hash) Prefetched(args [][]byte, step int) iter.Seq2[int, []byte] {
	return Prefetched(h.a, h.e, args, step)
}
