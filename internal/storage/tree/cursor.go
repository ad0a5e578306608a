package tree

import "vermilion/internal/storage/arena"

// Cursor is a position in a tree: on an item, or at the end, after the last item. It stores the path from the root, so
// any change to the tree invalidates it. The exception is a cursor that is passed to the modifying method, which
// updates it.
type Cursor struct {
	nodes [maxHeight]arena.Ref // path by height; index 0 is the leaf
	index [maxHeight]uint8     // entry index within each node
}

// AtEnd reports whether c is at the end rather than on an item.
func (t *Tree) AtEnd(a *arena.Arena, c *Cursor) bool {
	return t.root == 0 || int(c.index[0]) == int(nodeAt(a, c.nodes[0]).n)
}

// Item returns the item at c.
func (t *Tree) Item(a *arena.Arena, c *Cursor) Item {
	return t.item(nodeAt(a, c.nodes[0]), int(c.index[0]))
}

// Ref returns the ref of the item at c.
func (t *Tree) Ref(a *arena.Arena, c *Cursor) arena.Ref {
	return nodeAt(a, c.nodes[0]).ref(t.form, int(c.index[0]))
}

// First returns a cursor on the first item.
func (t *Tree) First(a *arena.Arena) (c Cursor) {
	if t.root != 0 {
		t.leftmost(a, &c, int(t.depth), t.root)
	}
	return c
}

// Last returns a cursor on the last item.
func (t *Tree) Last(a *arena.Arena) Cursor {
	c := t.End(a)
	if t.root != 0 {
		c.index[0]--
	}
	return c
}

// End returns a cursor after the last item.
func (t *Tree) End(a *arena.Arena) (c Cursor) {
	if t.root != 0 {
		t.rightmost(a, &c, int(t.depth), t.root)
		c.index[0]++
	}
	return c
}

// leftmost descends from node r of height h to the first item of its subtree.
func (t *Tree) leftmost(a *arena.Arena, c *Cursor, h int, r arena.Ref) {
	for ; ; h-- {
		c.nodes[h], c.index[h] = r, 0
		if h == 0 {
			return
		}
		r = *nodeAt(a, r).child(t.form, 0)
	}
}

// rightmost descends from node r of height h to the last item of its subtree.
func (t *Tree) rightmost(a *arena.Arena, c *Cursor, h int, r arena.Ref) {
	for ; ; h-- {
		n := nodeAt(a, r)
		c.nodes[h], c.index[h] = r, uint8(n.n-1)
		if h == 0 {
			return
		}
		r = *n.child(t.form, int(n.n)-1)
	}
}

// Next advances c and reports whether there is a next item. If not, c is at the end.
func (t *Tree) Next(a *arena.Arena, c *Cursor) bool {
	if t.AtEnd(a, c) {
		return false
	}
	c.index[0]++
	return t.normalize(a, c)
}

// normalize moves a cursor that is past the end of its leaf to the next leaf, if any. It reports whether the cursor is
// on an item.
func (t *Tree) normalize(a *arena.Arena, c *Cursor) bool {
	if t.root == 0 {
		return false
	}
	if int(c.index[0]) < int(nodeAt(a, c.nodes[0]).n) {
		return true
	}
	for h := 1; h <= int(t.depth); h++ {
		n := nodeAt(a, c.nodes[h])
		if i := int(c.index[h]) + 1; i < int(n.n) {
			c.index[h] = uint8(i)
			t.leftmost(a, c, h-1, *n.child(t.form, i))
			return true
		}
	}
	return false
}

// Prev moves c to the previous item and reports whether there is one. If not, c is unchanged. c may be at the end.
func (t *Tree) Prev(a *arena.Arena, c *Cursor) bool {
	if t.root == 0 {
		return false
	}
	if c.index[0] > 0 {
		c.index[0]--
		return true
	}
	for h := 1; h <= int(t.depth); h++ {
		if c.index[h] > 0 {
			c.index[h]--
			t.rightmost(a, c, h-1, *nodeAt(a, c.nodes[h]).child(t.form, int(c.index[h])))
			return true
		}
	}
	return false
}

// Rank returns the total weight of the items before c.
func (t *Tree) Rank(a *arena.Arena, c *Cursor) uint64 {
	if t.form == Plain {
		return uint64(t.Index(a, c))
	}
	if t.root == 0 {
		return 0
	}
	rank := uint64(0)
	for h := range int(t.depth) + 1 {
		_, w := t.sum(h, nodeAt(a, c.nodes[h]), 0, int(c.index[h]))
		rank += w
	}
	return rank
}

// Index returns the number of items before c.
func (t *Tree) Index(a *arena.Arena, c *Cursor) int {
	if t.root == 0 {
		return 0
	}
	index := uint32(c.index[0])
	for h := 1; h <= int(t.depth); h++ {
		n := nodeAt(a, c.nodes[h])
		for i := range int(c.index[h]) {
			index += *n.items(t.form, i)
		}
	}
	return int(index)
}

// AtIndex returns a cursor on the item with zero-based index i, or at the end if i >= Len.
func (t *Tree) AtIndex(a *arena.Arena, i int) (c Cursor) {
	if i >= int(t.items) {
		return t.End(a)
	}
	r, left := t.root, uint32(i)
	for h := int(t.depth); h > 0; h-- {
		n := nodeAt(a, r)
		j := 0
		for left >= *n.items(t.form, j) {
			left -= *n.items(t.form, j)
			j++
		}
		c.nodes[h], c.index[h] = r, uint8(j)
		r = *n.child(t.form, j)
	}
	c.nodes[0], c.index[0] = r, uint8(left)
	return c
}

// At returns a cursor on the item that contains position rank. Positions count from 0, and each item occupies as many
// positions as its weight. For example, with weights 3 and 2, the second item contains positions 3 and 4. At also
// returns the offset of rank within the item, which is 0 in an unweighted tree. If rank >= t.Weight(), the cursor is at
// the end.
func (t *Tree) At(a *arena.Arena, rank uint64) (c Cursor, offset uint32) {
	if rank >= t.weight {
		return t.End(a), 0
	}
	if t.form == Plain {
		return t.AtIndex(a, int(rank)), 0
	}
	r := t.root
	for h := int(t.depth); h > 0; h-- {
		n := nodeAt(a, r)
		i := 0
		for rank >= *n.weight(i) {
			rank -= *n.weight(i)
			i++
		}
		c.nodes[h], c.index[h] = r, uint8(i)
		r = *n.child(t.form, i)
	}
	n := nodeAt(a, r)
	i := 0
	for w := uint64(t.item(n, 0).Weight); rank >= w; w = uint64(t.item(n, i).Weight) {
		rank -= w
		i++
	}
	c.nodes[0], c.index[0] = r, uint8(i)
	return c, uint32(rank)
}
