package probabilistic

import (
	"encoding/binary"
	"math"
	"math/bits"

	"vermilion/internal/base/elementary"
)

// BloomShape holds the parameters of one sub-filter of a Bloom filter. Its encoded form is called a descriptor.
type BloomShape struct {
	Bytes     uint64 // size of the bit array
	Items     uint64 // number of items added
	Capacity  uint64 // number of items up to which ErrorRate holds
	ErrorRate float64
	Hashes    uint32 // number of bits that an item sets

	bitsPerItem float64
	log2Bits    uint8 // if not 0, only the first 1<<log2Bits bits are in use
}

// Offsets of the fields of a descriptor. The header that BF.SCANDUMP returns has the same layout.
const (
	shapeBytesAt       = 0
	shapeBitsAt        = 8
	shapeItemsAt       = 16
	shapeErrorRateAt   = 24
	shapeBitsPerItemAt = 32
	shapeHashesAt      = 40
	shapeCapacityAt    = 44
	shapeLog2BitsAt    = 52
	shapeSize          = 53
)

const (
	// errorTightening is the ratio between the error rates of consecutive sub-filters.
	errorTightening = 0.5

	// These constants have only as many digits as in RedisBloom, because the sizes of filters depend on the rounding.
	ln2        = 0.693147180559945
	ln2Squared = 0.480453013918201

	// The smallest error rate that a float64 can hold is 2^-1074. Each halving of the rate takes one more hash function
	// and one more sub-filter, so only a forged filter has more of either than these limits.
	maxBloomHashes  = 1100
	maxBloomFilters = 1100
)

// newShape returns the shape of an empty sub-filter for capacity items. Unless exactSize is set, the number of bits is
// rounded up to a power of two, and the capacity is raised to match. ok is false if there is no such sub-filter.
func newShape(capacity, errorRate float64, exactSize bool) (s BloomShape, ok bool) {
	if capacity < 1 || errorRate <= 0 || errorRate > errorTightening {
		return s, false
	}
	s = BloomShape{ErrorRate: errorRate, bitsPerItem: -elementary.Log(errorRate) / ln2Squared}
	s.Hashes = uint32(optimalHashes(s.bitsPerItem))
	// The conversion keeps the compiler from fusing this product with the subtraction below on some processors.
	needed := float64(capacity * s.bitsPerItem)
	if needed > 8*maxFilterSize {
		return s, false
	}
	s.Capacity = uint64(capacity)
	numBits := uint64(needed)
	if !exactSize {
		s.log2Bits = uint8(math.Ilogb(needed) + 1)
		numBits = 1 << s.log2Bits
		s.Capacity += uint64(math.Floor(float64(numBits)-needed) / s.bitsPerItem)
	}
	s.Bytes = (numBits + 63) / 64 * 8
	return s, true
}

// RedisBloom sizes a sub-filter as if the bits of an item were chosen independently. But double hashing chooses them
// with only two numbers, and in a small bit array these are often close to those of another item. With n items in m
// bits, that adds about collisionFactor * n/m² to the error rate, which can be a large multiple of the rate itself. The
// hashing is fixed by the file format, but the size is not, so such a sub-filter is padded: it gets more bits.
//
// A padded sub-filter has an odd number of bytes. That marks it, because all others have a multiple of 8, and it avoids
// powers of two, which have the most collisions.
const (
	collisionFactor = 8 // measured with half of the bits set; it is lower with fewer

	// These limits bound the memory that padding takes, and the size of a filter that is replicated as a whole.
	maxPaddedBytes   = 16<<10 - 1
	maxPaddedFilters = 16
)

// padded returns s with enough bits to be sub-filter i, counted from 0, of a filter with the given total error rate.
func (s BloomShape) padded(i int, totalRate float64) BloomShape {
	// Collisions may take a share of the total rate, so that most filters need no padding. The shares add up to 1/4,
	// and decrease more slowly than the collisions do, so that padding ends as a filter grows.
	share := totalRate / float64(4*(i+1)*(i+2))
	if i >= maxPaddedFilters || s.Bytes > maxPaddedBytes || s.collisionRate() <= share {
		return s
	}
	s.Bytes |= 1
	for s.Bytes < maxPaddedBytes && s.idealRate()+s.collisionRate() > s.ErrorRate+share {
		s.Bytes = min((s.Bytes+s.Bytes/16+1)|1, maxPaddedBytes)
	}
	return s
}

func (s BloomShape) isPadded() bool { return s.Bytes%2 == 1 }

// idealRate returns the error rate that the full sub-filter would have with independent bits.
func (s BloomShape) idealRate() float64 {
	bitsSet := 1 - portablePow(1-1/float64(8*s.Bytes), uint32(s.Capacity)*s.Hashes)
	return portablePow(bitsSet, s.Hashes)
}

// collisionRate estimates what double hashing adds to idealRate.
func (s BloomShape) collisionRate() float64 {
	factor, m := float64(collisionFactor), float64(8*s.Bytes)
	if bits.OnesCount64(s.Bytes) == 1 { // the positions then depend only on the low bits of the two numbers
		factor = max(factor, 2*float64(s.Hashes))
	}
	return factor * float64(s.Capacity) / (m * m)
}

// optimalHashes returns the number of hash functions that minimizes the error rate.
func optimalHashes(bitsPerItem float64) float64 { return math.Ceil(ln2 * bitsPerItem) }

// isValid reports whether s, which comes from untrusted input together with numBits, is consistent and within limits.
func (s BloomShape) isValid(numBits uint64) bool {
	validSize := s.Bytes > 0 && s.Bytes <= maxFilterSize && numBits == 8*s.Bytes
	validRounding := s.log2Bits < 64 && 1<<s.log2Bits <= numBits
	validHashes := s.Hashes > 0 && s.Hashes <= maxBloomHashes && float64(s.Hashes) == optimalHashes(s.bitsPerItem)
	return validSize && validRounding && validHashes && s.ErrorRate > 0 && s.ErrorRate < 1
}

func (s BloomShape) encode(descriptor []byte) {
	binary.LittleEndian.PutUint64(descriptor[shapeBytesAt:], s.Bytes)
	binary.LittleEndian.PutUint64(descriptor[shapeBitsAt:], 8*s.Bytes)
	binary.LittleEndian.PutUint64(descriptor[shapeItemsAt:], s.Items)
	binary.LittleEndian.PutUint64(descriptor[shapeErrorRateAt:], math.Float64bits(s.ErrorRate))
	binary.LittleEndian.PutUint64(descriptor[shapeBitsPerItemAt:], math.Float64bits(s.bitsPerItem))
	binary.LittleEndian.PutUint32(descriptor[shapeHashesAt:], s.Hashes)
	binary.LittleEndian.PutUint64(descriptor[shapeCapacityAt:], s.Capacity)
	descriptor[shapeLog2BitsAt] = s.log2Bits
}

func decodeShape(descriptor []byte) BloomShape {
	return BloomShape{
		Bytes:       binary.LittleEndian.Uint64(descriptor[shapeBytesAt:]),
		Items:       binary.LittleEndian.Uint64(descriptor[shapeItemsAt:]),
		Capacity:    binary.LittleEndian.Uint64(descriptor[shapeCapacityAt:]),
		ErrorRate:   math.Float64frombits(binary.LittleEndian.Uint64(descriptor[shapeErrorRateAt:])),
		Hashes:      binary.LittleEndian.Uint32(descriptor[shapeHashesAt:]),
		bitsPerItem: math.Float64frombits(binary.LittleEndian.Uint64(descriptor[shapeBitsPerItemAt:])),
		log2Bits:    descriptor[shapeLog2BitsAt],
	}
}
