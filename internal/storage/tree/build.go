package tree

import "vermilion/internal/storage/arena"

// Build bulk-loads a tree from n items, which it obtains in sorted order by calling nextItem. It uses as few nodes as
// possible and distributes the entries evenly.
func Build(a *arena.Arena, f Form, n int, nextItem func() Item, hint Hint) Tree {
	t := New(f)
	if n == 0 {
		return t
	}
	height, capacity := 0, t.shape(0).max
	for capacity < n {
		height++
		capacity *= t.shape(1).max
	}
	e := t.build(a, height, capacity, n, nextItem, hint)
	t.root = e.child
	t.items = e.items
	t.weight = e.weight
	t.depth = uint8(height)
	return t
}

// build builds a subtree of height h with n items. capacity is the maximum for that height, and 0 < n <= capacity.
func (t *Tree) build(a *arena.Arena, h, capacity, n int, nextItem func() Item, hint Hint) entry {
	if h == 0 {
		r, leaf := t.alloc(a, 0, n)
		leaf.n = uint16(n)
		for i := range n {
			t.setItem(leaf, i, nextItem())
		}
		return t.summary(a, r, leaf, 0, hint)
	}
	capacity /= t.shape(h).max
	children := (n + capacity - 1) / capacity
	r, inner := t.alloc(a, h, children)
	for i := range children {
		share := n / (children - i)
		n -= share
		t.insertEntries(h, inner, i, 1)
		t.setEntry(inner, i, t.build(a, h-1, capacity, share, nextItem, hint))
	}
	return t.summary(a, r, inner, h, hint)
}

// summary returns the parent's entry for a node of height h.
func (t *Tree) summary(a *arena.Arena, r arena.Ref, n *node, h int, hint Hint) entry {
	e := entry{child: r}
	e.items, e.weight = t.sum(h, n, 0, int(n.n))
	e.first, e.hint = t.firstItem(a, h, n, hint)
	return e
}
