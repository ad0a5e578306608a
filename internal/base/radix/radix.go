// Package radix implements radix sort on 64-bit keys. Large inputs are first partitioned by their most significant byte
// (MSD), until each partition fits in the cache, and then sorted least significant byte first (LSD). A million items
// take about a third of the time of slices.Sort. The sort needs a second buffer of the same size.
package radix

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// Item is an element to sort.
type Item struct {
	Key uint64 // sort key
	N   int    // the caller's identifier for the element
}

// Number returns an order-preserving key for x. +0 and -0 have the same key, and NaN sorts first.
func Number(x float64) uint64 {
	switch {
	case x >= 0:
		return math.Float64bits(x) | 1<<63
	case x < 0:
		return ^math.Float64bits(x)
	}
	return 0
}

// Prefix returns the first eight bytes of text, padded with zeros, as a key. Texts with different prefixes sort in the
// order of their prefixes.
func Prefix(text []byte) uint64 {
	if len(text) >= 8 {
		return binary.BigEndian.Uint64(text)
	}
	var padded [8]byte
	copy(padded[:], text)
	return binary.BigEndian.Uint64(padded[:])
}

const (
	smallInput  = 128     // up to this many items, a comparison sort is faster
	cacheItems  = 1 << 15 // this many items and their copy fit in a core's cache
	pauseEvery  = 4096    // items or comparisons between calls of Pause
	maxPrefixes = 8       // texts whose first maxPrefixes*8 bytes are equal are sorted by comparison
)

// Sorter sorts items and reuses its buffer between calls. The zero value is ready to use.
type Sorter struct {
	Pause func() // if not nil, called every few thousand moves or comparisons, so that the caller can yield the CPU
	spare []Item
	steps int
}

// count records n steps of work, and calls Pause when it is due.
func (s *Sorter) count(n int) {
	s.steps += n
	if s.steps >= pauseEvery && s.Pause != nil {
		s.steps = 0
		s.Pause()
	}
}

// Sort sorts by Key. It is not stable.
func (s *Sorter) Sort(items []Item) {
	if len(items) <= smallInput {
		slices.SortFunc(items, func(a, b Item) int { return cmp.Compare(a.Key, b.Key) })
		s.count(len(items))
		return
	}
	differing := uint64(0)
	for _, it := range items {
		differing |= it.Key ^ items[0].Key
	}
	s.spare = slices.Grow(s.spare[:0], len(items))
	src, dst := items, s.spare[:len(items)]
	if len(items) > cacheItems && differing>>8 != 0 { // MSD pass, then sort each bucket separately
		ends := s.sortByByte(dst, src, uint(bits.Len64(differing)-8))
		copy(items, dst)
		begin := 0
		for _, end := range ends {
			s.Sort(items[begin:end])
			begin = end
		}
		return
	}
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differing>>shift) != 0 {
			s.sortByByte(dst, src, shift)
			src, dst = dst, src
		}
	}
	copy(items, src)
}

// sortByByte is one stable counting-sort pass on the key byte at bit offset shift. It writes the items of src to dst,
// and returns the end index of each bucket.
func (s *Sorter) sortByByte(dst, src []Item, shift uint) (next [256]int) {
	for _, it := range src {
		next[byte(it.Key>>shift)]++
	}
	sum := 0
	for b, n := range next {
		next[b], sum = sum, sum+n
	}
	for batch := range slices.Chunk(src, pauseEvery) {
		for _, it := range batch {
			at := &next[byte(it.Key>>shift)]
			dst[*at] = it
			*at++
		}
		s.count(len(batch))
	}
	return next
}

// SortTexts sorts items by text(item.N). Each Key must be the Prefix of its text, and is undefined afterwards.
func (s *Sorter) SortTexts(items []Item, text func(n int) []byte) { s.sortFrom(1, items, text) }

// sortFrom implements SortTexts for items whose keys hold the nth 8-byte chunk of their texts, counting from 1. The
// texts must be equal in all earlier bytes.
func (s *Sorter) sortFrom(nth int, items []Item, text func(n int) []byte) {
	s.Sort(items)
	s.EachTie(items, func(tie []Item) {
		if nth == maxPrefixes {
			slices.SortFunc(tie, func(a, b Item) int {
				s.count(1)
				return bytes.Compare(text(a.N), text(b.N))
			})
			return
		}
		for i := range tie {
			t := text(tie[i].N)
			tie[i].Key = Prefix(t[min(8*nth, len(t)):])
			s.count(1)
		}
		s.sortFrom(nth+1, tie, text)
	})
}

// EachTie calls f with each run of two or more items that have the same Key. f may modify the run.
func (s *Sorter) EachTie(sorted []Item, f func(tie []Item)) {
	for from, to := 0, 1; from < len(sorted); from, to = to, to+1 {
		for to < len(sorted) && sorted[to].Key == sorted[from].Key {
			to++
		}
		s.count(to - from)
		if to-from > 1 {
			f(sorted[from:to])
		}
	}
}
