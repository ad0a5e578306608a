package segment

import (
	"math"
	"math/bits"
	"slices"
)

// PackedInts is a bit-packed array of integers with frame-of-reference encoding: each element is stored as its
// difference from the minimum, in the fewest bits that fit the largest difference. Most arrays of a segment use it,
// such as document lengths, offsets and PostingInfo IDs.
//
//	values  21 20 23 20      base 20, 2 bits each: 01 00 11 00
//
// The zero value is an empty array with 32 bits per element. Such a full-width array is append-only, so a copy of it is
// a stable snapshot.
type PackedInts struct {
	words      []uint32
	n          int
	base       uint32
	unusedBits uint8 // 32 minus the bits per element; at most 31
}

// fullWidth wraps values, without copying them, as an array with 32 bits per element.
func fullWidth(values []uint32) PackedInts { return PackedInts{words: values, n: len(values)} }

// At returns element i.
func (a *PackedInts) At(i int) uint32 {
	width := 32 - uint(a.unusedBits)
	bit := uint(i) * width
	// an element can span two words; if it does not, the same word is read twice
	both := uint64(a.words[bit/32]) | uint64(a.words[(bit+width-1)/32])<<32
	return a.base + uint32(both>>(bit%32))&(math.MaxUint32>>(a.unusedBits%32))
}

// AppendTo appends all elements to values.
func (a *PackedInts) AppendTo(values []uint32) []uint32 {
	words := a.words
	width := 32 - uint(a.unusedBits)
	mask := uint32(math.MaxUint32 >> (a.unusedBits % 32))
	pending, filled := uint64(0), uint(0)
	for range a.n {
		if filled < width {
			pending |= uint64(words[0]) << (filled % 32)
			filled += 32
			words = words[1:]
		}
		values = append(values, a.base+uint32(pending)&mask)
		pending >>= width % 64
		filled -= width
	}
	return values
}

// span treats the array as the end offsets of consecutive ranges and returns the bounds of range i.
func (a *PackedInts) span(i int) (from, to uint32) {
	if i > 0 {
		from = a.At(i - 1)
	}
	return from, a.At(i)
}

// add appends an element to a full-width array.
func (a *PackedInts) add(value uint32) { a.words, a.n = append(a.words, value), a.n+1 }

// reserve ensures that a full-width array has capacity for n more elements.
func (a *PackedInts) reserve(n int) { a.words = slices.Grow(a.words, n) }

// compact returns a copy of a full-width array that uses as few bits as possible.
func (a *PackedInts) compact() PackedInts {
	if a.n == 0 {
		return PackedInts{}
	}
	low, high := a.words[0], a.words[0]
	for _, value := range a.words {
		low, high = min(low, value), max(high, value)
	}
	packed := NewPackedInts(a.n, low, high)
	packed.Extend(a.words)
	return packed
}

// NewPackedInts returns an empty array with capacity for n elements between low and high, inclusive. Use Extend to fill
// it.
func NewPackedInts(n int, low, high uint32) PackedInts {
	a := PackedInts{n: n, base: low, unusedBits: uint8(32 - max(1, bits.Len32(high-low)))}
	a.words, a.n = make([]uint32, 0, a.wordsNeeded()), 0
	return a
}

// Extend appends values to an array from NewPackedInts. It may rewrite the last word, so the array must not be shared
// yet.
func (a *PackedInts) Extend(values []uint32) {
	words, width := a.words, 32-uint(a.unusedBits)
	pending, filled := uint64(0), uint(a.n)*width%32
	if filled > 0 {
		words, pending = words[:len(words)-1], uint64(words[len(words)-1])
	}
	for _, value := range values {
		pending |= uint64(value-a.base) << (filled % 32)
		filled += width
		if filled >= 32 {
			words = append(words, uint32(pending))
			pending >>= 32
			filled -= 32
		}
	}
	if filled > 0 {
		words = append(words, uint32(pending))
	}
	a.words, a.n = words, a.n+len(values)
}

// wordsNeeded returns the number of words that hold a.n elements.
func (a *PackedInts) wordsNeeded() int { return int((int64(a.n)*int64(32-a.unusedBits) + 31) / 32) }

// Bytes returns the memory of the array.
func (a *PackedInts) Bytes() int64 { return BytesOf(a.words) }
