package tree

import "vermilion/internal/storage/arena"

// Clear empties the tree. If onRemove is not nil, it is called with each item and may free the item's block.
func (t *Tree) Clear(a *arena.Arena, onRemove func(Item)) {
	if t.root != 0 {
		t.freeSubtree(a, t.root, int(t.depth), onRemove)
	}
	*t = Tree{form: t.form}
}

// freeSubtree frees the subtree r of height h.
func (t *Tree) freeSubtree(a *arena.Arena, r arena.Ref, h int, onRemove func(Item)) {
	n := nodeAt(a, r)
	switch {
	case h == 0:
		t.visitRemoved(a, n, 0, int(n.n), onRemove)
	case h > 1 || onRemove != nil:
		for i := range int(n.n) {
			t.freeSubtree(a, *n.child(t.form, i), h-1, onRemove)
		}
	default: // free the leaves without reading them
		for i := range int(n.n) {
			t.release(a, *n.child(t.form, i))
		}
	}
	t.release(a, r)
}

// FreeStep incrementally empties the tree from its end. It removes about n items and nodes, calls onRemove as Clear
// does, and reports whether the tree is empty. The tree stays valid between steps.
func (t *Tree) FreeStep(a *arena.Arena, n int, onRemove func(Item)) (done bool) {
	for n > 0 && t.root != 0 {
		c := t.End(a)
		leaf := nodeAt(a, c.nodes[0])
		k := int(leaf.n)
		if onRemove != nil {
			k = min(k, n)
		}
		from := int(leaf.n) - k
		items, weight := t.sum(0, leaf, from, k)
		t.visitRemoved(a, leaf, from, int(leaf.n), onRemove)
		t.add(a, &c, -items, -weight)
		leaf.n = uint16(from)
		if from == 0 {
			// the Hint can be nil, because removing a node's last entry does not change its first item
			t.prune(a, &c, nil)
			n--
		} else {
			t.link(a, &c, 0, t.shrink(a, c.nodes[0], 0))
		}
		if onRemove != nil {
			n -= k
		}
	}
	return t.root == 0
}
