package search

import (
	"math"
	"math/bits"
	"slices"
)

// narrow is an array of numbers, each of which takes only as many bits as the largest difference between them needs.
// Most of what an index knows is such: lengths of texts, ends of keys, one of a handful of marks.
//
//	numbers  21 20 23 20      base 20, 2 bits each: 01 00 11 00
//
// The zero value is an empty array with the full width. While add adds to it, whoever has a copy sees what was there
// when the copy was made.
type narrow struct {
	words  []uint32
	n      int
	base   uint32
	unused uint8 // of 32 bits; at least one is left
}

// wide returns numbers as an array with the full width. They are not copied.
func wide(numbers []uint32) narrow { return narrow{words: numbers, n: len(numbers)} }

func (a *narrow) at(i int) uint32 {
	width := 32 - uint(a.unused)
	bit := uint(i) * width
	both := uint64(a.words[bit/32]) | uint64(a.words[(bit+width-1)/32])<<32 // mostly the same word twice
	return a.base + uint32(both>>(bit%32))&(math.MaxUint32>>(a.unused%32))
}

// appendTo appends all numbers.
func (a *narrow) appendTo(numbers []uint32) []uint32 {
	words, width, mask := a.words, 32-uint(a.unused), uint32(math.MaxUint32>>(a.unused%32))
	pending, filled := uint64(0), uint(0)
	for range a.n {
		if filled < width {
			pending, filled, words = pending|uint64(words[0])<<(filled%32), filled+32, words[1:]
		}
		numbers = append(numbers, a.base+uint32(pending)&mask)
		pending, filled = pending>>(width%64), filled-width
	}
	return numbers
}

// span is for an array of the ends of pieces that lie behind each other: where piece i begins and ends.
func (a *narrow) span(i int) (from, to uint32) {
	if i > 0 {
		from = a.at(i - 1)
	}
	return from, a.at(i)
}

// add appends a number to an array with the full width.
func (a *narrow) add(number uint32) { a.words, a.n = append(a.words, number), a.n+1 }

// makeRoom sees to it that so many numbers can be added.
func (a *narrow) makeRoom(n int) { a.words = slices.Grow(a.words, n) }

// narrowed returns a copy of an array with the full width, in as few bits as can be.
func (a *narrow) narrowed() narrow {
	if a.n == 0 {
		return narrow{}
	}
	least, most := a.words[0], a.words[0]
	for _, number := range a.words {
		least, most = min(least, number), max(most, number)
	}
	to := narrowFor(a.n, least, most)
	to.extend(a.words)
	return to
}

// narrowFor returns an empty array with room for n numbers from least to most, which extend adds.
func narrowFor(n int, least, most uint32) narrow {
	a := narrow{n: n, base: least, unused: uint8(32 - max(1, bits.Len32(most-least)))}
	a.words, a.n = make([]uint32, 0, a.wordsNeeded()), 0
	return a
}

// extend appends numbers to an array of narrowFor, which nobody else sees yet.
func (a *narrow) extend(numbers []uint32) {
	words, width := a.words, 32-uint(a.unused)
	pending, filled := uint64(0), uint(a.n)*width%32
	if filled > 0 {
		words, pending = words[:len(words)-1], uint64(words[len(words)-1])
	}
	for _, number := range numbers {
		pending |= uint64(number-a.base) << (filled % 32)
		filled += width
		if filled >= 32 {
			words, pending, filled = append(words, uint32(pending)), pending>>32, filled-32
		}
	}
	if filled > 0 {
		words = append(words, uint32(pending))
	}
	a.words, a.n = words, a.n+len(numbers)
}

// wordsNeeded is how long words has to be.
func (a *narrow) wordsNeeded() int { return int((int64(a.n)*int64(32-a.unused) + 31) / 32) }

func (a *narrow) bytes() int64 { return bytesOf(a.words) }
