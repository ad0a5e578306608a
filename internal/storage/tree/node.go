package tree

import (
	"unsafe"

	"vermilion/internal/storage/arena"
)

const (
	granuleShift = 3
	leafSize     = 512
	innerSize    = 512
	minNode      = 32 // minimum block size of a node
	maxHeight    = 13 // enough for 2^32 items in minimally filled nodes
)

// node is the header of every node's block. In a leaf it is followed by the items, which are refs or (ref, weight)
// pairs. In an inner node it is followed by 4 bytes of padding and then by one array (column) per field of entry:
// hints, weights (weighted trees only), children, first items and item counts. Each array has node.capacity elements.
type node struct {
	n        uint16 // number of entries
	capacity uint16 // number of entries that the block can hold
}

// entry is an inner node's summary of one child.
type entry struct {
	hint   uint64 // hint (order-preserving key prefix) of the first item
	weight uint64 // total weight of the subtree; in an unweighted tree, the number of items
	child  arena.Ref
	first  arena.Ref
	items  uint32 // number of items in the subtree
}

// shape holds the sizes and limits of one kind of node.
type shape struct {
	header, entrySize, size int // sizes of the header, of one entry and of the largest block, in bytes
	max                     int // maximum entries; a node briefly has one more before it is split
	min                     int // minimum entries, except in the root and in the first and last node of each level
	merge                   int // two nodes are merged if they have at most this many entries in total
}

func makeShape(header, entrySize, size int) shape {
	limit := (size-header)/entrySize - 1
	return shape{header: header, entrySize: entrySize, size: size, max: limit, min: limit / 3, merge: limit * 7 / 8}
}

const (
	leafHeader  = 4
	innerHeader = 8
	refSize     = 4
)

// shapes holds the leaf shapes at index Form, and the inner node shapes at index Form + 2.
var shapes = [4]shape{
	makeShape(leafHeader, refSize, leafSize),
	makeShape(leafHeader, 2*refSize, leafSize),
	makeShape(innerHeader, 20, innerSize),
	makeShape(innerHeader, 28, innerSize),
}

// shape returns the shape of the nodes at height h. Leaves have height 0.
func (t *Tree) shape(h int) *shape {
	if h == 0 {
		return &shapes[t.form&1]
	}
	return &shapes[2|t.form&1]
}

func (s *shape) bytes(count int) int   { return max(s.header+count*s.entrySize, minNode) }
func (s *shape) capacity(size int) int { return (size - s.header) / s.entrySize }

func (n *node) word(off int) *uint32 { return (*uint32)(unsafe.Add(unsafe.Pointer(n), off)) }
func (n *node) long(off int) *uint64 { return (*uint64)(unsafe.Add(unsafe.Pointer(n), off)) }

// The accessors of a leaf.

func (n *node) ref(f Form, i int) arena.Ref { return arena.Ref(*n.word(leafHeader + refSize*i<<f)) }

func (t *Tree) item(n *node, i int) Item {
	if t.form == Plain {
		return Item{arena.Ref(*n.word(leafHeader + refSize*i)), 1}
	}
	return Item{arena.Ref(*n.word(leafHeader + 2*refSize*i)), *n.word(leafHeader + 2*refSize*i + refSize)}
}

func (t *Tree) setItem(n *node, i int, it Item) {
	if t.form == Plain {
		*n.word(leafHeader + refSize*i) = uint32(it.Ref)
		return
	}
	*n.word(leafHeader + 2*refSize*i) = uint32(it.Ref)
	*n.word(leafHeader + 2*refSize*i + refSize) = it.Weight
}

// The accessors of an inner node.

// columns returns the byte offset of the first column with 4-byte elements, which is the column of children.
func (n *node) columns(f Form) int             { return innerHeader + 8*int(n.capacity)<<f }
func (n *node) hint(i int) *uint64             { return n.long(innerHeader + 8*i) }
func (n *node) weight(i int) *uint64           { return n.long(innerHeader + 8*(int(n.capacity)+i)) }
func (n *node) child(f Form, i int) *arena.Ref { return (*arena.Ref)(n.word(n.columns(f) + refSize*i)) }

func (n *node) first(f Form, i int) *arena.Ref {
	return (*arena.Ref)(n.word(n.columns(f) + refSize*(int(n.capacity)+i)))
}

func (n *node) items(f Form, i int) *uint32 {
	return n.word(n.columns(f) + refSize*(2*int(n.capacity)+i))
}

func (t *Tree) entry(n *node, i int) entry {
	e := entry{hint: *n.hint(i), child: *n.child(t.form, i), first: *n.first(t.form, i), items: *n.items(t.form, i)}
	e.weight = uint64(e.items)
	if t.form == Weighted {
		e.weight = *n.weight(i)
	}
	return e
}

func (t *Tree) setEntry(n *node, i int, e entry) {
	*n.hint(i) = e.hint
	*n.child(t.form, i) = e.child
	*n.first(t.form, i) = e.first
	*n.items(t.form, i) = e.items
	if t.form == Weighted {
		*n.weight(i) = e.weight
	}
}

// addTotals adds to the item count and the weight of entry i.
func (t *Tree) addTotals(n *node, i int, items uint32, weight uint64) {
	*n.items(t.form, i) += items
	if t.form == Weighted {
		*n.weight(i) += weight
	}
}

// move copies k entries from index si of src to index di of dst. Both nodes have height h and may be the same.
func (t *Tree) move(h int, dst *node, di int, src *node, si, k int) {
	if k == 0 {
		return
	}
	if h == 0 {
		f := t.form
		copyWords(dst.word(leafHeader+refSize*di<<f), src.word(leafHeader+refSize*si<<f), k<<f)
		return
	}
	copyLongs(dst.hint(di), src.hint(si), k)
	if t.form == Weighted {
		copyLongs(dst.weight(di), src.weight(si), k)
	}
	d, s := dst.word(dst.columns(t.form)), src.word(src.columns(t.form))
	for range 3 {
		copyWords((*uint32)(unsafe.Add(unsafe.Pointer(d), refSize*di)),
			(*uint32)(unsafe.Add(unsafe.Pointer(s), refSize*si)), k)
		d = (*uint32)(unsafe.Add(unsafe.Pointer(d), refSize*int(dst.capacity)))
		s = (*uint32)(unsafe.Add(unsafe.Pointer(s), refSize*int(src.capacity)))
	}
}

func copyWords(dst, src *uint32, n int) { copy(unsafe.Slice(dst, n), unsafe.Slice(src, n)) }
func copyLongs(dst, src *uint64, n int) { copy(unsafe.Slice(dst, n), unsafe.Slice(src, n)) }

// insertEntries opens a gap of k entries at index i of node n, which has height h.
func (t *Tree) insertEntries(h int, n *node, i, k int) {
	t.move(h, n, i+k, n, i, int(n.n)-i)
	n.n += uint16(k)
}

// removeEntries removes k entries at index i of node n, which has height h.
func (t *Tree) removeEntries(h int, n *node, i, k int) {
	t.move(h, n, i, n, i+k, int(n.n)-i-k)
	n.n -= uint16(k)
}

// sum returns the total item count and weight of the k entries starting at index i of a node of height h.
func (t *Tree) sum(h int, n *node, i, k int) (items uint32, weight uint64) {
	if h == 0 {
		if t.form == Plain {
			return uint32(k), uint64(k)
		}
		for ; k > 0; k-- {
			weight += uint64(t.item(n, i).Weight)
			i++
			items++
		}
		return items, weight
	}
	for j := i; j < i+k; j++ {
		items += *n.items(t.form, j)
	}
	if t.form == Plain {
		return items, uint64(items)
	}
	for j := i; j < i+k; j++ {
		weight += *n.weight(j)
	}
	return items, weight
}

// firstItem returns the first item of a node of height h, and its hint.
func (t *Tree) firstItem(a *arena.Arena, h int, n *node, hint Hint) (arena.Ref, uint64) {
	if h == 0 {
		r := n.ref(t.form, 0)
		return r, hint.of(a, r)
	}
	return *n.first(t.form, 0), *n.hint(0)
}
