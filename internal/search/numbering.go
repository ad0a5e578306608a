package search

import (
	"unsafe"

	"vermilion/internal/search/text"
)

// digest stands for a name while documents are added, so that the name itself need not be read, which would be another
// miss of the cache. It has 96 bits: the chance that two of a million names share one is less than 1e-17.
type digest struct {
	low  uint64 // text.Hash's
	high uint32
}

// digestOf is that of the name with a kind and a text.
func digestOf(kind int, of []byte) digest {
	low, high := text.Hash(of)
	return digest{low, uint32(high) ^ uint32(kind)}
}

// numbering gives numbers to different names, from 0 on, in the order in which they come.
type numbering struct {
	slots []slot // a hash table, at least half of which is empty; its length is a power of two
	len   int
}

// slot is a digest with the number of its name plus 1; or empty.
type slot struct {
	low          uint64
	high, number uint32
}

const leastSlots = 128

// home is the slot in which the search for a name begins.
func (t *numbering) home(d digest) int { return int((d.low ^ uint64(d.high)) & uint64(len(t.slots)-1)) }

// address is that of home, for prefetching.
func (t *numbering) address(d digest) unsafe.Pointer { return unsafe.Pointer(&t.slots[t.home(d)]) }

// slot returns that of a name, or the empty one in which it belongs.
func (t *numbering) slot(d digest) *slot {
	for at := t.home(d); ; at = (at + 1) & (len(t.slots) - 1) {
		if s := &t.slots[at]; s.low == d.low && s.high == d.high || s.number == 0 {
			return s
		}
	}
}

// find returns the number of a name, or -1.
func (t *numbering) find(d digest) int {
	if t.len == 0 {
		return -1
	}
	return int(t.slot(d).number) - 1
}

// add returns the number of a name, which may be new. There must be room for it.
func (t *numbering) add(d digest) int {
	s := t.slot(d)
	if s.number == 0 {
		t.len++
		s.low, s.high, s.number = d.low, d.high, uint32(t.len)
	}
	return int(s.number) - 1
}

// makeRoom sees to it that so many more names can be added.
func (t *numbering) makeRoom(more int) {
	if 2*(t.len+more) > len(t.slots) {
		t.grow(2 * (t.len + more))
	}
}

func (t *numbering) grow(least int) {
	old, size := t.slots, leastSlots
	for size < least {
		size *= 2
	}
	t.slots = make([]slot, size)
	for _, s := range old {
		if s.number != 0 {
			*t.slot(digest{s.low, s.high}) = s
		}
	}
}

// reset forgets all names. It keeps the memory, unless that is much more than was needed: it has to be cleared.
func (t *numbering) reset() {
	if len(t.slots) > max(16*t.len, 4*leastSlots) {
		t.slots = nil
	}
	clear(t.slots)
	t.len = 0
}
