package types

import (
	"math"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/tree"
)

// NoIndex marks the absence of an array index. Valid indexes range from 0 to NoIndex-1.
const NoIndex = math.MaxUint64

// ArrayLimits holds the configuration parameters that control how an array is stored.
type ArrayLimits struct {
	Slice  int // number of consecutive indexes that one slice covers, a power of two; fixed when an array is created
	Sparse int // a sparse slice becomes dense when it exceeds this many values
	Dense  int // a dense slice may become sparse again at or below this many values
}

// Array is a handle to a sparse array, stored as a B+tree of slices. A slice (unrelated to Go slices) is a block that
// holds the values of a fixed range of indexes. The methods of Array require the stripe lock.
type Array struct {
	a *arena.Arena
	e entry.Entry
}

// arrayRoot is the top-level block of an array. The key's entry refers to it.
type arrayRoot struct {
	slices      tree.Tree // ordered by slice ID; the weight of a slice is its number of values
	stringBytes uint64    // total size in bytes of the separate blocks that hold long string values
	last        uint64    // index of the most recent insertion, or NoIndex
	bits        uint8     // log2 of the number of indexes per slice
}

// NewArray allocates an empty array and returns a ref to its arrayRoot. The caller must add a value, because keys never
// hold empty arrays.
func NewArray(a *arena.Arena, l ArrayLimits) arena.Ref {
	r := a.Alloc(int(unsafe.Sizeof(arrayRoot{})))
	*arrayRootAt(a, r) = arrayRoot{slices: tree.New(tree.Weighted), last: NoIndex, bits: sliceBits(l.Slice)}
	return r
}

func sliceBits(size int) (bits uint8) {
	for ; size > 1; size >>= 1 {
		bits++
	}
	return bits
}

// ArrayOf returns a handle to the array stored in e, an entry in arena a.
func ArrayOf(a *arena.Arena, e entry.Entry) Array { return Array{a, e} }

func arrayRootAt(a *arena.Arena, r arena.Ref) *arrayRoot { return (*arrayRoot)(a.Ptr(r)) }

func (x Array) root() *arrayRoot { return arrayRootAt(x.a, x.e.Root()) }

// Count returns the number of values.
func (x Array) Count() int { return int(x.root().slices.Weight()) }

// Len returns the highest occupied index plus one.
func (x Array) Len() uint64 {
	b := x.root()
	if b.slices.Len() == 0 {
		return 0
	}
	c := b.slices.Last(x.a)
	s := sliceAt(x.a, b.slices.Ref(x.a, &c))
	i := int(s.capacity) - 1
	if !s.dense {
		i = int(s.count) - 1
	}
	for s.slots()[i] == 0 {
		i--
	}
	return s.id<<b.bits + uint64(s.offset(i)) + 1
}

// Last returns the index of the most recent insertion, or NoIndex.
func (x Array) Last() uint64 { return x.root().last }

// SetLast makes the next insertion write to index i+1, or to index 0 if i is NoIndex.
func (x Array) SetLast(i uint64) {
	x.root().last = i
}

// Get returns the value at index i. The result is nil (see IsNil) if the index is empty.
func (x Array) Get(i uint64) ArrayValue {
	b := x.root()
	c, ok := b.find(x.a, i>>b.bits)
	if !ok {
		return ArrayValue{}
	}
	s := sliceAt(x.a, b.slices.Ref(x.a, &c))
	if at, ok := s.find(b.offsetOf(i)); ok {
		return ArrayValue{x.a, s.slots()[at]}
	}
	return ArrayValue{}
}

func (b *arrayRoot) offsetOf(i uint64) uint32 { return uint32(i & (1<<b.bits - 1)) }

// find looks up the slice with the given ID. The slice that covers array index i has the ID i>>b.bits. If the slice
// does not exist, the cursor marks the position at which to insert it with InsertBefore.
func (b *arrayRoot) find(a *arena.Arena, id uint64) (c tree.Cursor, ok bool) {
	return b.slices.Find(a, id, compareSlice(id))
}

// compareSlice returns a function that compares id with the ID of a slice in the tree.
func compareSlice(id uint64) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int {
		switch sliceID := sliceAt(a, r).id; {
		case id < sliceID:
			return -1
		case id > sliceID:
			return 1
		}
		return 0
	}
}

// sliceHint returns the sort key that the tree caches for a slice (see tree.Hint), which is the slice's ID.
func sliceHint(a *arena.Arena, r arena.Ref) uint64 { return sliceAt(a, r).id }

// Set stores a copy of value at index i and reports whether the index was empty.
func (x Array) Set(i uint64, value []byte, l ArrayLimits) (isNew bool) {
	b := x.root()
	id, off := i>>b.bits, b.offsetOf(i)
	x.preserveSlice(id)
	v := b.makeSlot(x.a, value)
	c, ok := b.find(x.a, id)
	if !ok {
		r := newSlice(x.a, id, off, l, 1<<b.bits)
		s := sliceAt(x.a, r)
		at, _ := s.find(off)
		s.put(at, off, v)
		b.slices.InsertBefore(x.a, &c, tree.Item{Ref: r, Weight: 1}, sliceHint)
		return true
	}
	r := b.slices.Ref(x.a, &c)
	s := sliceAt(x.a, r)
	if at, ok := s.find(off); ok {
		b.freeSlot(x.a, s.slots()[at])
		s.slots()[at] = v
		return false
	}
	if grown := s.reserve(x.a, r, off, l, 1<<b.bits); grown != r {
		b.slices.Replace(x.a, &c, grown, sliceHint)
		x.a.Free(r)
		s = sliceAt(x.a, grown)
	}
	at, _ := s.find(off)
	s.put(at, off, v)
	b.slices.SetWeight(x.a, &c, s.count)
	return true
}

// DeleteRange removes the values in the inclusive index range [from, to] and returns the number removed.
func (x Array) DeleteRange(from, to uint64, l ArrayLimits) (n int) {
	b := x.root()
	first, last := from>>b.bits, to>>b.bits
	c := b.slices.SeekGE(x.a, first, compareSlice(first))
	for !b.slices.AtEnd(x.a, &c) {
		r := b.slices.Ref(x.a, &c)
		s := sliceAt(x.a, r)
		if s.id > last {
			break
		}
		low, high := uint32(0), uint32(1<<b.bits-1)
		if s.id == first {
			low = b.offsetOf(from)
		}
		if s.id == last {
			high = b.offsetOf(to)
		}
		oldCount := s.count
		if i, j := s.span(low, high); i < j {
			x.preserveSlice(s.id)
			s.remove(i, j, func(v slot) { b.freeSlot(x.a, v) })
		}
		n += int(oldCount - s.count)
		if s.count == 0 {
			b.slices.Delete(x.a, &c, sliceHint)
			x.a.Free(r)
			continue
		}
		if oldCount != s.count {
			b.slices.SetWeight(x.a, &c, s.count)
			if smaller := s.toSparse(x.a, l); smaller != 0 {
				b.slices.Replace(x.a, &c, smaller, sliceHint)
				x.a.Free(r)
			}
		}
		b.slices.Next(x.a, &c)
	}
	return n
}

// Each calls visit for the values in the inclusive index range [from, to], until visit returns false. If from > to, the
// order is descending.
func (x Array) Each(from, to uint64, visit func(i uint64, v ArrayValue) bool) {
	b := x.root()
	low, high := min(from, to), max(from, to)
	first, last := low>>b.bits, high>>b.bits
	if from <= to {
		c := b.slices.SeekGE(x.a, first, compareSlice(first))
		for ; !b.slices.AtEnd(x.a, &c); b.slices.Next(x.a, &c) {
			if s := sliceAt(x.a, b.slices.Ref(x.a, &c)); s.id > last || !x.eachInSlice(s, low, high, false, visit) {
				return
			}
		}
		return
	}
	c := b.slices.SeekGT(x.a, last, compareSlice(last))
	for b.slices.Prev(x.a, &c) {
		if s := sliceAt(x.a, b.slices.Ref(x.a, &c)); s.id < first || !x.eachInSlice(s, low, high, true, visit) {
			return
		}
	}
}

// eachInSlice implements Each for one slice. It reports whether the iteration should continue.
func (x Array) eachInSlice(s *slice, low, high uint64, reverse bool, visit func(i uint64, v ArrayValue) bool) bool {
	b := x.root()
	base := s.id << b.bits
	from, to := uint32(0), uint32(1<<b.bits-1)
	if base < low {
		from = b.offsetOf(low)
	}
	if high>>b.bits == s.id {
		to = b.offsetOf(high)
	}
	i, end := s.span(from, to)
	slots := s.slots()[i:end]
	for n := range slots {
		at := n
		if reverse {
			at = len(slots) - 1 - n
		}
		if v := slots[at]; v != 0 && !visit(base+uint64(s.offset(i+at)), ArrayValue{x.a, v}) {
			return false
		}
	}
	return true
}

// ArrayStats describes the memory layout of an array.
type ArrayStats struct {
	Slices                   int // number of slices
	NodeBytes                int // total size of the tree nodes
	SliceSize                int
	Dense, Sparse            int // number of slices of each kind
	DenseCapacity, DenseUsed int // allocated and occupied slots in dense slices
	SparseCapacity           int
}

// Stats returns the array's statistics. The fields after SliceSize require a scan of all slices and are set only if
// full is true.
func (x Array) Stats(full bool) ArrayStats {
	b := x.root()
	st := ArrayStats{Slices: b.slices.Len(), NodeBytes: b.slices.Bytes(), SliceSize: 1 << b.bits}
	if full {
		b.slices.Walk(x.a, func(it tree.Item) bool {
			if s := sliceAt(x.a, it.Ref); s.dense {
				st.Dense++
				st.DenseCapacity += int(s.capacity)
				st.DenseUsed += int(s.count)
			} else {
				st.Sparse++
				st.SparseCapacity += int(s.capacity)
			}
			return true
		})
	}
	return st
}
