package probabilistic

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/murmur"
)

// Cuckoo is a cuckoo filter (Fan et al. 2014), which tests set membership like a Bloom filter, but also supports
// deletion. It stores a one-byte fingerprint of each item in one of two buckets. Either bucket can be computed from the
// other and the fingerprint, so an insertion can make space by moving fingerprints to their other buckets. If that
// fails, another hash table, called a sub-filter, is appended.
//
// The encoding is little-endian and has no padding. The fields before the sub-filters are the filter's header, which is
// also the first chunk of CF.SCANDUMP.
//
//	items:8  buckets:8  deletions:8  sub-filters:8  bucket size:2  max iterations:2  expansion:2  sub-filter 0 ...
//
// Sub-filter i has buckets * expansion^i buckets, which is always a power of two. An empty slot is a zero byte.
type Cuckoo []byte

// Offsets of the fields of the header.
const (
	cuckooItemsAt      = 0
	cuckooBucketsAt    = 8
	cuckooDeletionsAt  = 16
	cuckooFiltersAt    = 24
	cuckooBucketSizeAt = 32
	cuckooIterationsAt = 34
	cuckooExpansionAt  = 36

	// CuckooHeaderSize is the size in bytes of a cuckoo filter's header.
	CuckooHeaderSize = 38
)

const (
	maxCuckooFilters = 1<<16 - 1
	emptySlot        = 0
	// compactionThreshold is the ratio of deletions to items above which a deletion compacts the filter.
	compactionThreshold = 0.1
)

// Items returns the number of fingerprints in the filter.
func (c Cuckoo) Items() uint64 { return binary.LittleEndian.Uint64(c[cuckooItemsAt:]) }

// Buckets returns the number of buckets in the first sub-filter.
func (c Cuckoo) Buckets() uint64 { return binary.LittleEndian.Uint64(c[cuckooBucketsAt:]) }

// Deletions returns the number of items that were deleted since the last compaction.
func (c Cuckoo) Deletions() uint64 { return binary.LittleEndian.Uint64(c[cuckooDeletionsAt:]) }

// NumFilters returns the number of sub-filters.
func (c Cuckoo) NumFilters() int { return int(binary.LittleEndian.Uint64(c[cuckooFiltersAt:])) }

// BucketSize returns the number of slots in a bucket.
func (c Cuckoo) BucketSize() int { return int(binary.LittleEndian.Uint16(c[cuckooBucketSizeAt:])) }

// MaxIterations returns the number of fingerprints that an insertion moves before it gives up.
func (c Cuckoo) MaxIterations() int { return int(binary.LittleEndian.Uint16(c[cuckooIterationsAt:])) }

// Expansion returns the factor by which each sub-filter is larger than the previous one. It is 0 if the filter does not
// grow.
func (c Cuckoo) Expansion() int { return int(binary.LittleEndian.Uint16(c[cuckooExpansionAt:])) }

// Size returns the number of bytes that the filter occupies in its block.
func (c Cuckoo) Size() int { return int(c.sizeWith(c.NumFilters())) }

// log2Growth returns the binary logarithm of the ratio between the sizes of sub-filter i and sub-filter 0.
func (c Cuckoo) log2Growth(i int) int { return i * bits.TrailingZeros(uint(max(c.Expansion(), 1))) }

// sizeWith returns the size of the header and the first n sub-filters. It may overflow unless fits(n) is true.
func (c Cuckoo) sizeWith(n int) uint64 {
	multiple := uint64(n)
	if c.Expansion() > 1 { // a geometric series
		multiple = (1<<c.log2Growth(n) - 1) / uint64(c.Expansion()-1)
	}
	return CuckooHeaderSize + multiple*c.Buckets()*uint64(c.BucketSize())
}

// fits reports whether a filter with n sub-filters is within the size limits.
func (c Cuckoo) fits(n int) bool {
	if n > maxCuckooFilters {
		return false
	}
	log2LastBuckets := bits.TrailingZeros64(c.Buckets()) + c.log2Growth(n-1)
	return log2LastBuckets < 32 && c.sizeWith(n) <= maxFilterSize
}

// cuckooTable locates a sub-filter.
type cuckooTable struct {
	offset     int
	buckets    uint64
	bucketSize int
}

func (c Cuckoo) table(i int) cuckooTable {
	return cuckooTable{offset: int(c.sizeWith(i)), buckets: c.Buckets() << c.log2Growth(i), bucketSize: c.BucketSize()}
}

func (t cuckooTable) size() int { return int(t.buckets) * t.bucketSize }

// bucketOffset returns the offset in the filter of the bucket that a hash selects.
func (t cuckooTable) bucketOffset(hash uint64) int {
	return t.offset + int(hash&(t.buckets-1))*t.bucketSize
}

// cuckooKey is a fingerprint together with a hash that selects one of its buckets.
type cuckooKey struct {
	hash        uint64
	fingerprint byte
}

func keyOf(item []byte) cuckooKey {
	hash := murmur.Sum64(item, 0)
	return cuckooKey{hash: hash, fingerprint: byte(hash%255 + 1)}
}

// otherHash returns the hash that selects the fingerprint's other bucket.
func (k cuckooKey) otherHash() uint64 {
	const multiplier = 0x5bd1e995
	return k.hash ^ uint64(k.fingerprint)*multiplier
}

func (c Cuckoo) bucket(t cuckooTable, hash uint64) []byte {
	return c[t.bucketOffset(hash):][:t.bucketSize]
}

// findInBucket returns the offset of the first slot in a bucket that holds value.
func (c Cuckoo) findInBucket(t cuckooTable, hash uint64, value byte) (offset int, found bool) {
	i := bytes.IndexByte(c.bucket(t, hash), value)
	return t.bucketOffset(hash) + i, i >= 0
}

// find returns the offset of the first slot in the two buckets of k that holds value.
func (c Cuckoo) find(t cuckooTable, k cuckooKey, value byte) (offset int, found bool) {
	offset, found = c.findInBucket(t, k.hash, value)
	if found {
		return offset, true
	}
	return c.findInBucket(t, k.otherHash(), value)
}

// findNewest is like find, but searches all sub-filters from the newest to the oldest.
func (c Cuckoo) findNewest(k cuckooKey, value byte, steps *budget.Budget) (offset int, found bool) {
	for i := c.NumFilters() - 1; i >= 0 && !found; i-- {
		steps.Step(1)
		offset, found = c.find(c.table(i), k, value)
	}
	return offset, found
}

// swap stores value in a slot and returns what the slot held.
func (c Cuckoo) swap(offset int, value byte, beforeWrite func(from, to int)) (old byte) {
	beforeWrite(offset, offset+1)
	old, c[offset] = c[offset], value
	return old
}

// Contains reports whether the filter may contain the item. It charges its work to steps, but always completes.
func (c Cuckoo) Contains(item []byte, steps *budget.Budget) bool {
	k := keyOf(item)
	_, found := c.findNewest(k, k.fingerprint, steps)
	return found
}

// Count returns an estimate of how often the filter contains the item. The estimate can be too high, but not too low.
func (c Cuckoo) Count(item []byte) (n int) {
	k := keyOf(item)
	fingerprint := []byte{k.fingerprint}
	for i := range c.NumFilters() {
		t := c.table(i)
		n += bytes.Count(c.bucket(t, k.hash), fingerprint)
		if t.bucketOffset(k.otherHash()) != t.bucketOffset(k.hash) { // in a small table, they can be the same bucket
			n += bytes.Count(c.bucket(t, k.otherHash()), fingerprint)
		}
	}
	return n
}

// Add adds an item, even if the filter contains it already. It charges its work to steps, but always completes.
// beforeWrite is called before the bytes in [from, to) are modified.
func (c Cuckoo) Add(item []byte, steps *budget.Budget, beforeWrite func(from, to int)) Outcome {
	k := keyOf(item)
	offset, found := c.findNewest(k, emptySlot, steps)
	switch {
	case found:
		c.swap(offset, k.fingerprint, beforeWrite)
	case c.displace(k, steps, beforeWrite):
	case c.Expansion() == 0:
		return Full
	default:
		return NeedsGrowth
	}
	addToCount(c, cuckooItemsAt, 1, beforeWrite)
	return Added
}

// displace inserts k into the newest sub-filter, in which both buckets of k are full. k takes the slot of another
// fingerprint, which moves to its other bucket, and so on until a bucket has an empty slot. If that does not happen
// within MaxIterations moves, displace undoes them and returns false.
func (c Cuckoo) displace(k cuckooKey, steps *budget.Budget, beforeWrite func(from, to int)) bool {
	t := c.table(c.NumFilters() - 1)
	for i := range c.MaxIterations() {
		steps.Step(1)
		k.fingerprint = c.swap(t.bucketOffset(k.hash)+i%t.bucketSize, k.fingerprint, beforeWrite)
		k.hash = k.otherHash()
		if offset, found := c.findInBucket(t, k.hash, emptySlot); found {
			c.swap(offset, k.fingerprint, beforeWrite)
			return true
		}
	}
	for i := c.MaxIterations() - 1; i >= 0; i-- {
		k.hash = k.otherHash()
		k.fingerprint = c.swap(t.bucketOffset(k.hash)+i%t.bucketSize, k.fingerprint, beforeWrite)
	}
	return false
}

// GrownSize returns the size that the filter has after Grow. ok is false if the filter cannot grow any further.
func (c Cuckoo) GrownSize() (size int, ok bool) {
	n := c.NumFilters() + 1
	return int(c.sizeWith(n)), c.fits(n)
}

// Grow appends a sub-filter. The bytes from Size to GrownSize must be zero. beforeWrite is called before the bytes in
// [from, to) are modified.
func (c Cuckoo) Grow(beforeWrite func(from, to int)) { addToCount(c, cuckooFiltersAt, 1, beforeWrite) }

// Delete removes one occurrence of the item's fingerprint and reports whether there was one. After many deletions it
// also tries to remove the newest sub-filters, so Size may decrease. beforeWrite is called before the bytes in [from,
// to) are modified.
func (c Cuckoo) Delete(item []byte, beforeWrite func(from, to int)) bool {
	k := keyOf(item)
	offset, found := c.findNewest(k, k.fingerprint, nil)
	if !found {
		return false
	}
	c.swap(offset, emptySlot, beforeWrite)
	addToCount(c, cuckooItemsAt, -1, beforeWrite)
	addToCount(c, cuckooDeletionsAt, 1, beforeWrite)
	if c.NumFilters() > 1 && float64(c.Deletions()) > float64(c.Items())*compactionThreshold {
		c.compact(false, beforeWrite)
	}
	return true
}

// Compact moves as many fingerprints as possible to older sub-filters, and removes the newest sub-filters if they
// become empty. beforeWrite is called before the bytes in [from, to) are modified.
func (c Cuckoo) Compact(beforeWrite func(from, to int)) { c.compact(true, beforeWrite) }

// compact implements Compact. Unless thorough is set, it stops at the first sub-filter that it cannot remove.
//
// The work is quadratic in the number of sub-filters, so compaction also stops when it has used up a budget. The budget
// depends only on the filter, because a replica must stop at the same point.
func (c Cuckoo) compact(thorough bool, beforeWrite func(from, to int)) {
	steps := budget.Fixed()
	steps.AllowInput(c.Size())
	for i := c.NumFilters() - 1; i > 0 && steps.Err() == nil; i-- {
		isEmpty := c.drain(i, &steps, beforeWrite)
		if isEmpty && i == c.NumFilters()-1 {
			addToCount(c, cuckooFiltersAt, -1, beforeWrite)
		} else if !thorough {
			break
		}
	}
	addToCount(c, cuckooDeletionsAt, -int64(c.Deletions()), beforeWrite)
}

// drain moves the fingerprints of sub-filter i to empty slots of older sub-filters, and reports whether it has moved
// all of them. An older sub-filter is never larger, so a bucket number has all the hash bits that it needs.
func (c Cuckoo) drain(i int, steps *budget.Budget, beforeWrite func(from, to int)) (isEmpty bool) {
	t := c.table(i)
	isEmpty = true
	for slot, fingerprint := range c[t.offset : t.offset+t.size()] {
		if fingerprint == emptySlot {
			continue
		}
		k := cuckooKey{hash: uint64(slot / t.bucketSize), fingerprint: fingerprint}
		offset, found := 0, false
		for older := 0; older < i && !found; older++ {
			if !steps.Step(1) {
				return false
			}
			offset, found = c.find(c.table(older), k, emptySlot)
		}
		if found {
			c.swap(offset, fingerprint, beforeWrite)
			c.swap(t.offset+slot, emptySlot, beforeWrite)
		}
		isEmpty = isEmpty && found
	}
	return isEmpty
}
