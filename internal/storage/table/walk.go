package table

import (
	"math/bits"
	"math/rand/v2"

	"vermilion/internal/storage/arena"
)

// Walk appends the entries of the bucket at cursor to dst and returns the next cursor. A walk starts and ends with
// cursor 0. The table may change between calls; every entry that is present throughout is returned at least once.
func (t *Table) Walk(a *arena.Arena, cursor uint64, dst []arena.Ref) ([]arena.Ref, uint64) {
	if t.size == 0 {
		return dst, 0
	}
	i, mask := t.cursorBucket(cursor)
	t.prefetchAhead(a, i)
	return appendChain(a, t.bucket(a, i), dst), nextCursor(cursor, mask)
}

// cursorBucket returns the bucket at cursor, and the mask of the hash bits that select it.
func (t *Table) cursorBucket(cursor uint64) (i, mask uint32) {
	level := uint32(1) << (bits.Len32(t.size) - 1)
	mask = level<<1 - 1
	i = uint32(cursor) & mask
	if i&(level-1)+level >= t.size { // this bucket has not been split
		mask = level - 1
		i &= mask
	}
	return i, mask
}

// nextCursor returns the cursor after the bucket at cursor. It increments the masked bits in bit-reversed order.
func nextCursor(cursor uint64, mask uint32) uint64 {
	return uint64(bits.Reverse32(bits.Reverse32(uint32(cursor)|^mask) + 1))
}

func appendChain(a *arena.Arena, b *bucket, dst []arena.Ref) []arena.Ref {
	for {
		for used := ^b.match(0) & (1<<Slots - 1); used != 0; used &= used - 1 {
			dst = append(dst, b.refs[bits.TrailingZeros32(used)])
		}
		if b.next == 0 {
			return dst
		}
		b = bucketAt(a, b.next)
	}
}

// Bucket appends the entries of primary bucket i to dst. It is for iterating over a table that does not change.
func (t *Table) Bucket(a *arena.Arena, i int, dst []arena.Ref) []arena.Ref {
	return appendChain(a, t.bucket(a, uint32(i)), dst)
}

// TagSet is a set of tags.
type TagSet [4]uint64

// Add adds tag to the set.
func (s *TagSet) Add(tag uint8) { s[tag>>6] |= 1 << (tag & 63) }

// Remove removes tag from the set.
func (s *TagSet) Remove(tag uint8) { s[tag>>6] &^= 1 << (tag & 63) }

// Has reports whether tag is in the set.
func (s *TagSet) Has(tag uint8) bool { return s[tag>>6]>>(tag&63)&1 != 0 }

// Tagged appends to dst the entries of primary bucket i whose tag is in set. It does not read the entries.
func (t *Table) Tagged(a *arena.Arena, i int, set *TagSet, dst []arena.Ref) []arena.Ref {
	for b := t.bucket(a, uint32(i)); ; b = bucketAt(a, b.next) {
		for j, tag := range b.tags {
			if set.Has(tag) && tag != 0 {
				dst = append(dst, b.refs[j])
			}
		}
		if b.next == 0 {
			return dst
		}
	}
}

// EachTag calls f with the tag of every entry.
func (t *Table) EachTag(a *arena.Arena, f func(tag uint8)) {
	for i := range t.size {
		for b := t.bucket(a, i); ; b = bucketAt(a, b.next) {
			for _, tag := range b.tags {
				if tag != 0 {
					f(tag)
				}
			}
			if b.next == 0 {
				break
			}
		}
	}
}

// Random returns a random entry, or 0 if the table is empty. The choice is uniform if no chain is longer than three
// buckets.
func (t *Table) Random(a *arena.Arena, rng *rand.Rand) arena.Ref {
	if t.count == 0 {
		return 0
	}
	for tries := 0; ; tries++ {
		// Rejection sampling: pick a uniformly random slot, and retry if it is empty.
		b := t.bucket(a, rng.Uint32N(t.size))
		slot := rng.IntN(3 * Slots)
		for ; slot >= Slots && b.next != 0; slot -= Slots {
			b = bucketAt(a, b.next)
		}
		if slot < Slots && b.tags[slot] != 0 {
			return b.refs[slot]
		}
		if tries == 200 { // the table is nearly empty; give up on uniformity
			return t.firstFromRandom(a, rng)
		}
	}
}

// firstFromRandom returns an entry of the first non-empty bucket at or after a random position.
func (t *Table) firstFromRandom(a *arena.Arena, rng *rand.Rand) arena.Ref {
	start := rng.Uint32N(t.size)
	for n := range t.size {
		for b := t.bucket(a, (start+n)%t.size); ; b = bucketAt(a, b.next) {
			for i := range b.tags {
				if b.tags[i] != 0 {
					return b.refs[i]
				}
			}
			if b.next == 0 {
				break
			}
		}
	}
	panic("BUG: table: no entry where the count says there are some")
}
