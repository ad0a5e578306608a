package table

import (
	"math/bits"

	"vermilion/internal/storage/arena"
)

// Bytes returns the arena memory used by the directory, the segments and the overflow buckets, excluding the entries.
func (t *Table) Bytes(a *arena.Arena) int {
	if t.size == 0 {
		return 0
	}
	return a.Size(t.dir) + t.BucketBytes()
}

// BucketBytes is like Bytes, but excludes the directory, which is small. It does not access the arena.
func (t *Table) BucketBytes() int {
	buckets := (int(t.size) + segmentBuckets - 1) &^ (segmentBuckets - 1)
	if 0 < t.size && t.size <= smallBuckets {
		buckets = 1 << bits.Len32(t.size-1)
	}
	return (buckets + int(t.overflow)) * bucketSize
}
