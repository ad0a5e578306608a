// Package radix sorts many things without comparing them: by one byte of their keys after the other. For a million
// that takes about a third of the time of package slices. It needs memory for a second copy of them.
package radix

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

// Item stands for something that is sorted.
type Item struct {
	Key uint64 // by which it is sorted
	N   int    // by which the caller finds it
}

// Number is a number as a key: the larger the number, the larger the key. Both zeros have one key; NaN comes first.
func Number(x float64) uint64 {
	switch {
	case x >= 0:
		return math.Float64bits(x) | 1<<63
	case x < 0:
		return ^math.Float64bits(x)
	}
	return 0
}

// Head is the first eight bytes of a text as a key; those that are missing count as zero. Texts whose heads differ are
// in the order of their heads.
func Head(text []byte) uint64 {
	if len(text) >= 8 {
		return binary.BigEndian.Uint64(text)
	}
	var padded [8]byte
	copy(padded[:], text)
	return binary.BigEndian.Uint64(padded[:])
}

const (
	few        = 128     // items are sorted more quickly by comparing them
	cached     = 1 << 15 // items, twice, fit into the cache of a core
	pauseEvery = 4096    // items or comparisons
	mostHeads  = 8       // of a text; texts that are alike for longer are compared
)

// Sorter sorts, and keeps its memory for the next time. The zero value is ready.
type Sorter struct {
	Pause func() // if not nil, it is called after some thousand items were moved or compared
	spare []Item
	steps int
}

// count notes that n small steps were done.
func (s *Sorter) count(n int) {
	s.steps += n
	if s.steps >= pauseEvery && s.Pause != nil {
		s.steps = 0
		s.Pause()
	}
}

// Sort sorts by Key. Items with the same one come in any order.
func (s *Sorter) Sort(all []Item) {
	if len(all) <= few {
		slices.SortFunc(all, func(a, b Item) int { return cmp.Compare(a.Key, b.Key) })
		s.count(len(all))
		return
	}
	differing := uint64(0)
	for _, it := range all {
		differing |= it.Key ^ all[0].Key
	}
	s.spare = slices.Grow(s.spare[:0], len(all))
	from, to := all, s.spare[:len(all)]
	if len(all) > cached && differing>>8 != 0 { // the highest eight bits first, then each part on its own
		ends := s.byByte(to, from, uint(bits.Len64(differing)-8))
		copy(all, to)
		begin := 0
		for _, end := range ends {
			s.Sort(all[begin:end])
			begin = end
		}
		return
	}
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differing>>shift) != 0 {
			s.byByte(to, from, shift)
			from, to = to, from
		}
	}
	copy(all, from)
}

// byByte copies from to to, ordered by one byte of the keys. Items in which that byte is the same keep their order.
// It returns where the items with each value of the byte end.
func (s *Sorter) byByte(to, from []Item, shift uint) (next [256]int) {
	for _, it := range from {
		next[byte(it.Key>>shift)]++
	}
	sum := 0
	for b, n := range next {
		next[b], sum = sum, sum+n
	}
	for some := range slices.Chunk(from, pauseEvery) {
		for _, it := range some {
			at := &next[byte(it.Key>>shift)]
			to[*at] = it
			*at++
		}
		s.count(len(some))
	}
	return next
}

// SortTexts sorts items by their texts, which text returns for an N. Each Key must be the Head of its text, and is
// undefined afterwards.
func (s *Sorter) SortTexts(all []Item, text func(n int) []byte) { s.sortFrom(1, all, text) }

// sortFrom is SortTexts for items whose keys are head number nth of their texts, which are alike in front of that.
func (s *Sorter) sortFrom(nth int, all []Item, text func(n int) []byte) {
	s.Sort(all)
	s.EachTie(all, func(tie []Item) {
		if nth == mostHeads {
			slices.SortFunc(tie, func(a, b Item) int {
				s.count(1)
				return bytes.Compare(text(a.N), text(b.N))
			})
			return
		}
		for i := range tie {
			t := text(tie[i].N)
			tie[i].Key = Head(t[min(8*nth, len(t)):])
			s.count(1)
		}
		s.sortFrom(nth+1, tie, text)
	})
}

// EachTie calls f with each run of several items that have the same Key. f may change the run.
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
