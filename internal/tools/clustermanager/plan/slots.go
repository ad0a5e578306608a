package plan

import (
	"iter"
	"math/bits"
	"strconv"

	"vermilion/internal/base/crc"
)

// Slots is a set of hash slots.
type Slots [crc.Slots / 64]uint64

// Has reports whether slot is in the set.
func (s *Slots) Has(slot int) bool { return s[slot/64]>>(slot%64)&1 != 0 }

// Add adds slot to the set.
func (s *Slots) Add(slot int) { s[slot/64] |= 1 << (slot % 64) }

// Remove removes slot from the set.
func (s *Slots) Remove(slot int) { s[slot/64] &^= 1 << (slot % 64) }

// Len returns the number of slots in the set.
func (s *Slots) Len() (count int) {
	for _, word := range s {
		count += bits.OnesCount64(word)
	}
	return count
}

// All yields the slots in ascending order.
func (s *Slots) All() iter.Seq[int] {
	return func(yield func(int) bool) {
		for slot := range crc.Slots {
			if s.Has(slot) && !yield(slot) {
				return
			}
		}
	}
}

// String lists the ranges: "[0-5460],[7000]".
func (s *Slots) String() string { return string(s.ranges('-')) }

// JSON lists the ranges as arrays: "[0,5460],[7000]".
func (s *Slots) JSON() string { return string(s.ranges(',')) }

func (s *Slots) ranges(sep byte) (text []byte) {
	for first, last := range s.Ranges() {
		if text != nil {
			text = append(text, ',')
		}
		text = strconv.AppendInt(append(text, '['), int64(first), 10)
		if last > first {
			text = strconv.AppendInt(append(text, sep), int64(last), 10)
		}
		text = append(text, ']')
	}
	return text
}

// Ranges yields the first and the last slot of each range, in ascending order.
func (s *Slots) Ranges() iter.Seq2[int, int] {
	return func(yield func(first, last int) bool) {
		for first := 0; first < crc.Slots; first++ {
			if !s.Has(first) {
				continue
			}
			last := first
			for last+1 < crc.Slots && s.Has(last+1) {
				last++
			}
			if !yield(first, last) {
				return
			}
			first = last
		}
	}
}
