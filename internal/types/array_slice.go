package types

import (
	"math/bits"
	"slices"
	"unsafe"

	"vermilion/internal/storage/arena"
)

// slice is the header of a block that holds the values of a range of consecutive array indexes. The high bits of an
// index are the slice ID, and the low bits are the offset in the slice. Each value occupies one slot. A block has one
// of two layouts:
//
//	dense     [ header ][ slot slot slot ... ]                   one slot per offset, starting at base; 0 means empty
//	sparse    [ header ][ slot slot ... ][ offset offset ... ]   one slot per value, sorted by offset
type slice struct {
	id       uint64
	base     uint32 // offset of the first slot of a dense slice
	capacity uint32 // number of slots in the block
	count    uint32 // number of values
	dense    bool
}

const (
	sliceHeader   = int(unsafe.Sizeof(slice{}))
	slotSize      = int(unsafe.Sizeof(slot(0)))
	minDenseSlots = 8 // minimum number of slots in a dense slice
)

func sliceAt(a *arena.Arena, r arena.Ref) *slice { return (*slice)(a.Ptr(r)) }

func (s *slice) slots() []slot {
	return unsafe.Slice((*slot)(unsafe.Add(unsafe.Pointer(s), sliceHeader)), s.capacity)
}

// offsets returns the offset array of a sparse slice.
func (s *slice) offsets() []uint16 {
	return unsafe.Slice((*uint16)(unsafe.Add(unsafe.Pointer(s), sliceHeader+int(s.capacity)*slotSize)), s.capacity)
}

func (s *slice) size() int {
	n := sliceHeader + int(s.capacity)*slotSize
	if !s.dense {
		n += 2 * int(s.capacity)
	}
	return n
}

// allocSlice allocates an empty slice with the given header.
func allocSlice(a *arena.Arena, header slice) (arena.Ref, *slice) {
	header.count = 0
	r := a.Alloc(header.size())
	s := sliceAt(a, r)
	*s = header
	clear(s.slots())
	return r, s
}

// newSlice allocates an empty slice that has capacity for a value at offset off. size is the number of indexes per
// slice.
func newSlice(a *arena.Arena, id uint64, off uint32, l ArrayLimits, size uint32) arena.Ref {
	header := slice{id: id, capacity: uint32(min(l.Sparse, 4))}
	if l.Sparse == 0 {
		header.dense = true
		header.capacity = minDenseSlots
		header.base = min(off, size-minDenseSlots)
	}
	r, _ := allocSlice(a, header)
	return r
}

// offset returns the offset of the value in slot i.
func (s *slice) offset(i int) uint32 {
	if s.dense {
		return s.base + uint32(i)
	}
	return uint32(s.offsets()[i])
}

// find returns the slot that holds the value at offset off. If there is no such value, it returns the slot at which to
// insert one.
func (s *slice) find(off uint32) (i int, ok bool) {
	if s.dense {
		i = int(off) - int(s.base)
		return i, i >= 0 && i < int(s.capacity) && s.slots()[i] != 0
	}
	return slices.BinarySearch(s.offsets()[:s.count], uint16(off))
}

// span returns the slot range [i, end) for the inclusive offset range [from, to].
func (s *slice) span(from, to uint32) (i, end int) {
	if s.dense {
		i = min(max(int(from)-int(s.base), 0), int(s.capacity))
		return i, max(i, min(int(to)+1-int(s.base), int(s.capacity)))
	}
	i, _ = s.find(from)
	end, ok := s.find(to)
	if ok {
		end++
	}
	return i, end
}

// put inserts a value at slot i, as returned by find. The slice must have capacity for the value.
func (s *slice) put(i int, off uint32, v slot) {
	if !s.dense {
		offsets, slots := s.offsets(), s.slots()
		copy(offsets[i+1:s.count+1], offsets[i:])
		copy(slots[i+1:s.count+1], slots[i:])
		offsets[i] = uint16(off)
	}
	s.slots()[i] = v
	s.count++
}

// remove removes the values in slots [start, end) and calls freeFn for each.
func (s *slice) remove(start, end int, freeFn func(v slot)) {
	slots, n := s.slots(), 0
	for _, v := range slots[start:end] {
		if v != 0 {
			freeFn(v)
			n++
		}
	}
	if s.dense {
		clear(slots[start:end])
	} else {
		copy(slots[start:], slots[end:s.count])
		clear(slots[int(s.count)-n : s.count])
		offsets := s.offsets()
		copy(offsets[start:], offsets[end:s.count])
	}
	s.count -= uint32(n)
}

// reserve ensures capacity for one more value at offset off. r is the block that holds s, and size is the number of
// indexes per slice. reserve returns r if s has enough capacity. Otherwise it returns a larger copy of the block, and
// the caller must free r.
func (s *slice) reserve(a *arena.Arena, r arena.Ref, off uint32, l ArrayLimits, size uint32) arena.Ref {
	header := *s
	if !s.dense {
		if s.count < s.capacity {
			return r
		}
		if int(s.count) < l.Sparse {
			header.capacity = min(2*s.capacity, uint32(l.Sparse))
			return s.copyAs(a, header)
		}
		header.dense = true
		header.base = s.offset(0)
		header.capacity = s.offset(int(s.count)-1) - s.offset(0) + 1
	}
	low, end := min(header.base, off), max(header.base+header.capacity, off+1)
	if s.dense && end-low == s.capacity {
		return r
	}
	// Round up to a power of two, so that filling a slice sequentially copies each value once on average.
	header.capacity = min(max(uint32(1)<<bits.Len32(end-low-1), minDenseSlots), size)
	if off < header.base { // the slice is growing toward lower offsets, so put the spare slots at the low end
		header.base = max(end, header.capacity) - header.capacity
	} else {
		header.base = min(low, size-header.capacity)
	}
	return s.copyAs(a, header)
}

// toSparse returns a sparse copy of a dense slice that has few values left, or 0 if converting is not worthwhile.
func (s *slice) toSparse(a *arena.Arena, l ArrayLimits) arena.Ref {
	maxValues := min(l.Dense, l.Sparse)
	if !s.dense || int(s.count) > maxValues || int(s.capacity) < 4*maxValues || s.capacity <= minDenseSlots {
		return 0
	}
	header := *s
	header.dense = false
	header.base = 0
	header.capacity = uint32(maxValues)
	return s.copyAs(a, header)
}

// copyAs allocates a slice with the given header and copies the slots of s into it.
func (s *slice) copyAs(a *arena.Arena, header slice) arena.Ref {
	r, dst := allocSlice(a, header)
	for i, v := range s.slots() {
		if v == 0 || (!s.dense && i >= int(s.count)) {
			continue
		}
		off := s.offset(i)
		at := int(dst.count)
		if dst.dense {
			at = int(off - dst.base)
		}
		dst.put(at, off, v)
	}
	return r
}
