package types

import (
	"math"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/tree"
)

// freeArray frees about n slices of an array and reports whether all slices are freed. It does not free the array's
// top-level block (its arrayRoot).
func freeArray(a *arena.Arena, root arena.Ref, n int) (done bool) {
	b := arrayRootAt(a, root)
	return b.slices.FreeStep(a, n, func(it tree.Item) { b.freeSlice(a, it.Ref) })
}

// arrayFreeEffort returns an upper bound on the number of blocks in an array.
func arrayFreeEffort(a *arena.Arena, root arena.Ref) int {
	b := arrayRootAt(a, root)
	return 1 + b.slices.Len() + int(min(b.slices.Weight(), b.stringBytes/8))
}

// newArrayCopy allocates an empty array with the same settings and insert position as the array at root.
func newArrayCopy(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
	src, r := arrayRootAt(srcArena, root), dstArena.Alloc(int(unsafe.Sizeof(arrayRoot{})))
	*arrayRootAt(dstArena, r) = arrayRoot{last: src.last, bits: src.bits, slices: tree.New(tree.Weighted)}
	return r
}

func copyArray(c *IncrementalCopy) (done bool) {
	src, dst := arrayRootAt(c.srcArena, c.src.Root), arrayRootAt(c.dstArena, c.dst.Root)
	return c.copyItems(&src.slices, &dst.slices, sliceHint, func(r arena.Ref) arena.Ref {
		return dst.copySlice(c.dstArena, c.srcArena, r)
	})
}

// copySlice copies a slice, including the separate blocks that hold its long strings. The size of the copied strings is
// added to b.stringBytes. The source slice need not belong to b.
func (b *arrayRoot) copySlice(dstArena, srcArena *arena.Arena, old arena.Ref) arena.Ref {
	size := sliceAt(srcArena, old).size()
	r := dstArena.Alloc(size)
	copy(dstArena.View(r, size), srcArena.View(old, size))
	slots := sliceAt(dstArena, r).slots()
	for i, v := range slots {
		if v != 0 && v&slotKind == slotText {
			slots[i] = b.makeSlot(dstArena, slotBlock(srcArena, v))
		}
	}
	return r
}

func (b *arrayRoot) freeSlice(a *arena.Arena, r arena.Ref) {
	for _, v := range sliceAt(a, r).slots() {
		b.freeSlot(a, v)
	}
	a.Free(r)
}

func arrayUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	b := arrayRootAt(a, root)
	return treeUsage(a, &b.slices, numSamples) + int(b.stringBytes)
}

func arrayReadCost(a *arena.Arena, root arena.Ref) int {
	b := arrayRootAt(a, root)
	if b.slices.Len() > maxMeasuredElements {
		return hugeCost
	}
	return 1 + arrayUsage(a, root, math.MaxInt)
}

// ArrayVisitor receives an array: one call to ArrayLast, followed by the values in unspecified order.
type ArrayVisitor interface {
	ArrayLast(i uint64) // index of the most recent insertion, or NoIndex
	ArrayValue(i uint64, v ArrayValue)
}

func visitArray(a *arena.Arena, e entry.Entry, v Visitor) {
	x := ArrayOf(a, e)
	v.ArrayLast(x.Last())
	x.Each(0, NoIndex, func(i uint64, value ArrayValue) bool {
		v.ArrayValue(i, value)
		return true
	})
}

// frozenArray reads an array that is frozen (held by a snapshot). Before a command modifies a slice that the reader has
// not reached yet, preserveSlice saves a copy of that slice. The reader visits the unmodified slices in order, and then
// the copies.
type frozenArray struct {
	last      uint64
	sentLast  bool   // ArrayLast has been called
	next      uint64 // ID of the next slice to read
	scanDone  bool   // the scan of the live tree is complete
	bits      uint8
	preserved map[uint64]arena.Ref // copies by slice ID; 0 if the slice did not exist when the snapshot began
	// copiesRoot is a dummy receiver for copySlice and freeSlice. Those methods update the receiver's stringBytes, and
	// the preserved copies must not count toward the size of the real array.
	copiesRoot arrayRoot
}

func freezeArray(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
	x := ArrayOf(a, e)
	return x.Count(), 0, &frozenArray{last: x.Last(), bits: x.root().bits, preserved: map[uint64]arena.Ref{}}
}

// preserveSlice saves a slice for a running snapshot. It must be called before the slice is modified, created or
// deleted.
func (x Array) preserveSlice(id uint64) {
	if !x.e.Frozen() {
		return
	}
	f := frozenOf(x.a, x.e)
	if f == nil {
		return
	}
	w := f.reader.(*frozenArray)
	if _, ok := w.preserved[id]; ok || w.scanDone || id < w.next {
		return
	}
	w.preserved[id] = 0
	b := x.root()
	if c, ok := b.find(x.a, id); ok {
		w.preserved[id] = w.copiesRoot.copySlice(x.a, x.a, b.slices.Ref(x.a, &c))
	}
}

// read visits about limit values and reports whether the whole array has been visited.
func (w *frozenArray) read(f *Frozen, limit int, v Visitor) (done bool) {
	if !w.sentLast {
		w.sentLast = true
		v.ArrayLast(w.last)
	}
	n := 0
	visit := func(r arena.Ref) {
		s := sliceAt(f.a, r)
		for i, value := range s.slots() {
			if value != 0 {
				v.ArrayValue(s.id<<w.bits+uint64(s.offset(i)), ArrayValue{f.a, value})
			}
		}
		f.numRead += int(s.count)
		n += int(s.count)
	}
	if !w.scanDone {
		b := arrayRootAt(f.a, f.value.Root)
		c := b.slices.SeekGE(f.a, w.next, compareSlice(w.next))
		for ; n < limit; b.slices.Next(f.a, &c) {
			w.scanDone = b.slices.AtEnd(f.a, &c)
			if w.scanDone {
				break
			}
			r := b.slices.Ref(f.a, &c)
			id := sliceAt(f.a, r).id
			if _, ok := w.preserved[id]; !ok {
				visit(r)
			}
			w.next = id + 1
		}
	}
	for id, r := range w.preserved {
		if !w.scanDone || n >= limit {
			return false
		}
		if r != 0 {
			visit(r)
		}
		w.freeCopy(f.a, id)
	}
	return w.scanDone
}

// freeCopy frees the preserved copy of a slice.
func (w *frozenArray) freeCopy(a *arena.Arena, id uint64) {
	if r := w.preserved[id]; r != 0 {
		w.copiesRoot.freeSlice(a, r)
	}
	delete(w.preserved, id)
}

// drop frees up to limit preserved slices and reports whether all are freed.
func (w *frozenArray) drop(f *Frozen, limit int) (done bool) {
	w.scanDone = true
	for id := range w.preserved {
		limit--
		if limit < 0 {
			return false
		}
		w.freeCopy(f.a, id)
	}
	return true
}

// TempArray is an array under construction that no key owns yet. The caller must call Take or Free.
type TempArray struct {
	Array
	tempEntry
}

// NewTempArray returns an empty array in arena a.
func NewTempArray(a *arena.Arena, l ArrayLimits) TempArray {
	t := newTempEntry(a, entry.Array, entry.Native, NewArray(a, l))
	return TempArray{ArrayOf(a, t.holder), t}
}
