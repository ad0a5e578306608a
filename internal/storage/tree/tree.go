package tree

import (
	"unsafe"

	"vermilion/internal/storage/arena"
)

// Form selects whether a tree stores a weight for each item, such as the number of elements in a block of a list.
type Form uint8

// The forms of trees.
const (
	Plain    Form = iota // stores only a ref per item; every item has weight 1
	Weighted             // stores a ref and a weight per item
)

// Item is an element of a tree. In a plain tree, Weight is ignored on insertion and is always 1.
type Item struct {
	Ref    arena.Ref
	Weight uint32
}

// Compare compares a search key with the key of item r. It returns a negative number if the search key is smaller, 0 if
// they are equal, and a positive number if it is greater. A func literal that captures the search key does not
// allocate.
type Compare func(a *arena.Arena, r arena.Ref) int

// Hint returns an order-preserving 64-bit abbreviation of the key of item r. An item's hint must not change while it is
// in the tree, except through Replace. Trees whose items have no key use a nil Hint.
type Hint func(a *arena.Arena, r arena.Ref) uint64

func (h Hint) of(a *arena.Arena, r arena.Ref) uint64 {
	if h == nil {
		return 0
	}
	return h(a, r)
}

// Tree is the header of a counted B+tree. It has 24 bytes and no Go pointers, so it can be stored in an arena or in a
// Go struct. The zero value is an empty plain tree. All methods must be passed the same arena.
type Tree struct {
	root     arena.Ref
	items    uint32
	weight   uint64
	granules uint32 // total size of the nodes, in units of 8 bytes
	depth    uint8  // levels of inner nodes
	form     Form
}

// New returns an empty tree.
func New(f Form) Tree { return Tree{form: f} }

// Form returns the form that was passed to New.
func (t *Tree) Form() Form { return t.form }

// Len returns the number of items.
func (t *Tree) Len() int { return int(t.items) }

// Weight returns the total weight of the items, which equals Len in a plain tree.
func (t *Tree) Weight() uint64 { return t.weight }

// Bytes returns the arena memory used by the nodes, excluding the Tree header and the items.
func (t *Tree) Bytes() int { return int(t.granules) << granuleShift }

// Walk calls f with each item in order until f returns false, and reports whether it visited all items. The tree must
// not change during the walk.
func (t *Tree) Walk(a *arena.Arena, f func(Item) bool) bool {
	return t.root == 0 || t.walk(a, t.root, int(t.depth), f)
}

func (t *Tree) walk(a *arena.Arena, r arena.Ref, h int, f func(Item) bool) bool {
	n := nodeAt(a, r)
	for i := range int(n.n) {
		if h == 0 {
			if !f(t.item(n, i)) {
				return false
			}
		} else if !t.walk(a, *n.child(t.form, i), h-1, f) {
			return false
		}
	}
	return true
}

// alloc allocates an empty node of height h with a capacity of at least count entries.
func (t *Tree) alloc(a *arena.Arena, h, count int) (arena.Ref, *node) {
	s := t.shape(h)
	size := arena.RoundUp(s.bytes(count))
	r := a.Alloc(size)
	n := nodeAt(a, r)
	*n = node{capacity: uint16(min(s.capacity(size), s.max+1))}
	t.granules += uint32(size) >> granuleShift
	return r, n
}

func (t *Tree) release(a *arena.Arena, r arena.Ref) {
	t.granules -= uint32(a.Size(r)) >> granuleShift
	a.Free(r)
}

// resize moves a node to a block with a capacity of at least count entries.
func (t *Tree) resize(a *arena.Arena, r arena.Ref, h, count int) arena.Ref {
	old := nodeAt(a, r)
	to, n := t.alloc(a, h, count)
	t.move(h, n, 0, old, 0, int(old.n))
	n.n = old.n
	t.release(a, r)
	return to
}

// shrink moves a node that uses less than three quarters of its block to a smaller block. It returns the node's ref.
func (t *Tree) shrink(a *arena.Arena, r arena.Ref, h int) arena.Ref {
	n := nodeAt(a, r)
	s := t.shape(h)
	if 4*s.bytes(int(n.n)) < 3*s.bytes(int(n.capacity)) && s.bytes(int(n.capacity)) > minNode {
		return t.resize(a, r, h, int(n.n))
	}
	return r
}

func nodeAt(a *arena.Arena, r arena.Ref) *node { return (*node)(unsafe.Pointer(a.Ptr(r))) }
