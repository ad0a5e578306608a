package probabilistic

import (
	"encoding/binary"
	"iter"
	"unsafe"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/murmur"
	"vermilion/internal/base/prefetch"
)

// Bloom is a scalable Bloom filter (Almeida et al. 2007), which tests set membership without storing the items. It is a
// chain of plain Bloom filters, called sub-filters. An item sets a few bits in the last sub-filter, and counts as
// present if all of its bits are set in any sub-filter. When the last sub-filter holds as many items as it was sized
// for, a new one with half the error rate is appended, so that the sum of the error rates stays bounded.
//
// The encoding is little-endian and has no padding. See BloomShape for the descriptors.
//
//	items:8  sub-filters:4  options:4  expansion:4  descriptor 0  bits 0  descriptor 1  bits 1 ...
type Bloom []byte

// Offsets of the fields that precede the sub-filters.
const (
	bloomItemsAt     = 0
	bloomFiltersAt   = 8
	bloomOptionsAt   = 12
	bloomExpansionAt = 16
	bloomPrefixSize  = 20
)

// The options of a Bloom filter. New filters have bloomExactSize and bloomHash64; filters from old versions of
// RedisBloom may lack them.
const (
	bloomExactSize  = 1 << iota // the sizes of sub-filters are not rounded up to a power of two
	bloomSizeInBits             // RedisBloom defines this option but never sets it; such a filter cannot grow here
	bloomHash64                 // items are hashed to 64 bits instead of 32
	bloomNonScaling             // the filter does not grow

	allBloomOptions = bloomExactSize | bloomSizeInBits | bloomHash64 | bloomNonScaling
)

// Items returns the number of items that were added. An item that seemed to be present already is not counted.
func (b Bloom) Items() uint64 { return binary.LittleEndian.Uint64(b[bloomItemsAt:]) }

// NumFilters returns the number of sub-filters.
func (b Bloom) NumFilters() int { return int(binary.LittleEndian.Uint32(b[bloomFiltersAt:])) }

// Expansion returns the factor by which the capacity of each sub-filter exceeds that of the previous one.
func (b Bloom) Expansion() uint32 { return binary.LittleEndian.Uint32(b[bloomExpansionAt:]) }

// Scales reports whether the filter grows when it is full.
func (b Bloom) Scales() bool { return b.options()&bloomNonScaling == 0 }

// HashWidth returns the number of bits to which items are hashed.
func (b Bloom) HashWidth() int {
	if b.options()&bloomHash64 != 0 {
		return 64
	}
	return 32
}

func (b Bloom) options() uint32 { return binary.LittleEndian.Uint32(b[bloomOptionsAt:]) }

// subFilter is the part of a Bloom filter that starts at a sub-filter's descriptor.
type subFilter []byte

func (s subFilter) numBytes() int { return int(binary.LittleEndian.Uint64(s[shapeBytesAt:])) }

func (s subFilter) bits() []byte { return s[shapeSize : shapeSize+s.numBytes()] }

func (s subFilter) hashes() int { return int(binary.LittleEndian.Uint32(s[shapeHashesAt:])) }

// modulus returns the number of bits that are in use.
func (s subFilter) modulus() uint64 {
	if log2Bits := s[shapeLog2BitsAt]; log2Bits != 0 {
		return 1 << log2Bits
	}
	return binary.LittleEndian.Uint64(s[shapeBitsAt:])
}

func (s subFilter) isFull() bool {
	return binary.LittleEndian.Uint64(s[shapeItemsAt:]) >= binary.LittleEndian.Uint64(s[shapeCapacityAt:])
}

// subFilters iterates over the sub-filters and their offsets, from the oldest to the newest.
func (b Bloom) subFilters() iter.Seq2[int, subFilter] {
	return func(yield func(int, subFilter) bool) {
		offset := bloomPrefixSize
		for range b.NumFilters() {
			s := subFilter(b[offset:])
			if !yield(offset, s) {
				return
			}
			offset += shapeSize + s.numBytes()
		}
	}
}

// Shapes returns the parameters of the sub-filters, from the oldest to the newest.
func (b Bloom) Shapes() []BloomShape {
	shapes := make([]BloomShape, 0, b.NumFilters())
	for _, s := range b.subFilters() {
		shapes = append(shapes, decodeShape(s))
	}
	return shapes
}

// last returns the newest sub-filter and its offset.
func (b Bloom) last() (offset int, s subFilter) {
	for at := range b.subFilters() {
		offset = at
	}
	return offset, subFilter(b[offset:])
}

// Size returns the number of bytes that the filter occupies in its block.
func (b Bloom) Size() int {
	offset, s := b.last()
	return offset + shapeSize + s.numBytes()
}

// bloomHash generates the bit positions of an item by double hashing (Kirsch and Mitzenmacher 2006).
type bloomHash struct{ first, stride uint64 }

func (b Bloom) hash(item []byte) bloomHash {
	const seed32, seed64 = 0x9747b28c, 0xc6a4a7935bd1e995
	if b.options()&bloomHash64 == 0 {
		first := murmur2(item, seed32)
		return bloomHash{uint64(first), uint64(murmur2(item, first))}
	}
	first := murmur.Sum64(item, seed64)
	return bloomHash{first, murmur.Sum64(item, first)}
}

func (h bloomHash) position(i int, modulus uint64) uint64 {
	return (h.first + uint64(i)*h.stride) % modulus
}

// contains reports whether all bits of an item are set, and charges its work to steps.
func (s subFilter) contains(h bloomHash, steps *budget.Budget) bool {
	const bitsPerStep = 4
	bits := s.bits()
	modulus := s.modulus()
	hashes := s.hashes()
	numSet := 0
	for ; numSet < hashes; numSet++ {
		position := h.position(numSet, modulus)
		if bits[position/8]&(1<<(position%8)) == 0 {
			break
		}
	}
	steps.Step(1 + numSet/bitsPerStep)
	return numSet == hashes
}

// Contains reports whether the item may have been added. It charges its work to steps, but always completes.
func (b Bloom) Contains(item []byte, steps *budget.Budget) bool {
	h := b.hash(item)
	for _, s := range b.subFilters() {
		if s.contains(h, steps) {
			return true
		}
	}
	return false
}

// Add adds an item unless the filter seems to contain it. It charges its work to steps, but always completes.
// beforeWrite is called before the bytes in [from, to) are modified.
func (b Bloom) Add(item []byte, steps *budget.Budget, beforeWrite func(from, to int)) Outcome {
	h := b.hash(item)
	offset, last := b.last()
	for at, s := range b.subFilters() {
		// If the last sub-filter has space, setBits tests it.
		if (at != offset || last.isFull()) && s.contains(h, steps) {
			return Present
		}
	}
	switch {
	case last.isFull() && b.Scales():
		return NeedsGrowth
	case last.isFull():
		return Full
	case !b.setBits(offset, h, beforeWrite):
		return Present
	}
	addToCount(b, offset+shapeItemsAt, 1, beforeWrite)
	addToCount(b, bloomItemsAt, 1, beforeWrite)
	return Added
}

// setBits sets the bits of an item in the sub-filter at offset, and reports whether any of them was not set yet. Each
// bit is likely to be a cache miss, so the bits are prefetched in batches.
func (b Bloom) setBits(offset int, h bloomHash, beforeWrite func(from, to int)) (changed bool) {
	const batchSize = 16
	var positions [batchSize]uint64
	var addresses [batchSize]unsafe.Pointer
	s := subFilter(b[offset:])
	bits := s.bits()
	modulus := s.modulus()
	newBits := byte(0)
	for first := 0; first < s.hashes(); first += batchSize {
		n := min(batchSize, s.hashes()-first)
		for i := range n {
			positions[i] = h.position(first+i, modulus)
			addresses[i] = unsafe.Pointer(&bits[positions[i]/8])
		}
		prefetch.Lines(addresses[:n])
		for _, position := range positions[:n] {
			at, bit := offset+shapeSize+int(position/8), byte(1)<<(position%8)
			beforeWrite(at, at+1)
			newBits |= bit &^ b[at]
			b[at] |= bit
		}
	}
	return newBits != 0
}

// nextShape returns the shape of the sub-filter that Grow appends.
func (b Bloom) nextShape(pad bool) (next BloomShape, ok bool) {
	_, s := b.last()
	first, last := decodeShape(b[bloomPrefixSize:]), decodeShape(s)
	if b.options()&bloomSizeInBits != 0 || b.NumFilters() == maxBloomFilters {
		return next, false
	}
	capacity := float64(last.Capacity) * float64(b.Expansion())
	exactSize := b.options()&bloomExactSize != 0
	next, ok = newShape(capacity, last.ErrorRate*errorTightening, exactSize)
	if ok && pad && exactSize && first.isPadded() {
		next = next.padded(b.NumFilters(), first.ErrorRate/errorTightening)
	}
	return next, ok
}

// GrownSize returns the size that the filter has after Grow. ok is false if the filter cannot grow any further.
func (b Bloom) GrownSize(pad bool) (size int, ok bool) {
	next, ok := b.nextShape(pad)
	total := uint64(b.Size()) + shapeSize + next.Bytes
	return int(total), ok && total <= maxFilterSize
}

// Grow appends a sub-filter. If pad is set and the filter was padded at its creation (see BloomSettings.Pad), the
// sub-filter may be larger than in RedisBloom, and Grow reports whether it is. The bytes from Size to GrownSize must be
// zero. beforeWrite is called before the bytes in [from, to) are modified.
func (b Bloom) Grow(pad bool, beforeWrite func(from, to int)) (padded bool) {
	next, _ := b.nextShape(pad)
	end := b.Size()
	beforeWrite(end, end+shapeSize)
	next.encode(b[end:])
	beforeWrite(0, bloomPrefixSize)
	binary.LittleEndian.PutUint32(b[bloomFiltersAt:], uint32(b.NumFilters()+1))
	return next.isPadded()
}
