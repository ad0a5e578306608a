package tree

import (
	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
)

const minusOne = ^uint32(0)

// Delete removes the item at c and moves c to the next item, or to the end. It neither reads nor frees the item's
// block, which may already be freed.
func (t *Tree) Delete(a *arena.Arena, c *Cursor, hint Hint) {
	n, i := nodeAt(a, c.nodes[0]), int(c.index[0])
	t.add(a, c, minusOne, -uint64(t.item(n, i).Weight))
	t.removeEntries(0, n, i, 1)
	switch {
	case n.n == 0:
		next := t.Index(a, c)
		t.prune(a, c, hint)
		*c = t.AtIndex(a, next)
	case int(n.n) < t.shape(0).min && !t.onEdge(a, c, 0):
		if i == 0 {
			t.updateFirst(a, c, 0, hint)
		}
		next := t.Index(a, c)
		t.rebalance(a, next, hint)
		t.rebalance(a, next-1, hint)
		*c = t.AtIndex(a, next)
	default:
		if i == 0 {
			t.updateFirst(a, c, 0, hint)
		}
		if r := t.shrink(a, c.nodes[0], 0); r != c.nodes[0] {
			t.link(a, c, 0, r)
		}
		t.normalize(a, c)
	}
	t.verify(a, c, hint)
}

// onEdge reports whether the cursor's node at height h is the first or last node of that height. Such nodes may be
// underfull, so that pushes and pops at the ends of the tree cause no merges.
func (t *Tree) onEdge(a *arena.Arena, c *Cursor, h int) bool {
	first, last := true, true
	for h++; h <= int(t.depth); h++ {
		first = first && c.index[h] == 0
		last = last && int(c.index[h]) == int(nodeAt(a, c.nodes[h]).n)-1
	}
	return first || last
}

// prune removes the cursor's empty leaf and any ancestors that become empty.
func (t *Tree) prune(a *arena.Arena, c *Cursor, hint Hint) {
	for h := 0; ; h++ {
		t.release(a, c.nodes[h])
		if h == int(t.depth) {
			t.root, t.depth = 0, 0
			return
		}
		n, i := nodeAt(a, c.nodes[h+1]), int(c.index[h+1])
		t.removeEntries(h+1, n, i, 1)
		if n.n == 0 {
			continue
		}
		if i == 0 {
			t.updateFirst(a, c, h+1, hint)
		}
		t.link(a, c, h+1, t.shrink(a, c.nodes[h+1], h+1))
		t.collapse(a, hint)
		return
	}
}

// collapse removes the root as long as it has one child, or two children that can be merged. The first and last node of
// each level may be underfull, so rebalance never merges them. Without collapse, these nodes would keep a tree tall
// after all items between them have been deleted.
func (t *Tree) collapse(a *arena.Arena, hint Hint) {
	for t.depth > 0 {
		h := int(t.depth) - 1
		switch n := nodeAt(a, t.root); n.n {
		case 1:
			child := *n.child(t.form, 0)
			t.release(a, t.root)
			t.root = child
			t.depth--
		case 2:
			if int(nodeAt(a, *n.child(t.form, 0)).n)+int(nodeAt(a, *n.child(t.form, 1)).n) > t.shape(h).merge {
				return
			}
			var c Cursor
			c.nodes[h+1] = t.root
			t.join(a, &c, h, hint)
		default:
			return
		}
	}
}

// rebalance fixes underfull nodes on the path to item i. It works top-down, so that each node has a sibling to merge
// with: if an underfull node has no sibling, its parent is underfull too and is fixed first. The loop terminates
// because each round either removes a node or leaves two nodes sufficiently full.
func (t *Tree) rebalance(a *arena.Arena, i int, hint Hint) {
	for {
		t.collapse(a, hint)
		c := t.AtIndex(a, i)
		h := int(t.depth) - 1
		for h >= 0 && (int(nodeAt(a, c.nodes[h]).n) >= t.shape(h).min || t.onEdge(a, &c, h)) {
			h--
		}
		if h < 0 {
			return
		}
		t.join(a, &c, h, hint)
	}
}

// join merges the cursor's node at height h with a sibling, or else redistributes their entries. It invalidates the
// cursor below height h+1.
func (t *Tree) join(a *arena.Arena, c *Cursor, h int, hint Hint) {
	parent := nodeAt(a, c.nodes[h+1])
	j := max(int(c.index[h+1])-1, 0)
	l, r := t.entry(parent, j), t.entry(parent, j+1)
	left, right := nodeAt(a, l.child), nodeAt(a, r.child)
	total := int(left.n) + int(right.n)
	if total > t.shape(h).merge {
		t.redistribute(a, parent, j, h, hint)
		return
	}
	if total > int(left.capacity) {
		l.child = t.resize(a, l.child, h, total)
		left = nodeAt(a, l.child)
	}
	t.move(h, left, int(left.n), right, 0, int(right.n))
	left.n = uint16(total)
	t.release(a, r.child)
	l.items += r.items
	l.weight += r.weight
	t.setEntry(parent, j, l)
	t.removeEntries(h+1, parent, j+1, 1)
	t.link(a, c, h+1, t.shrink(a, c.nodes[h+1], h+1))
}

// redistribute evens out the entries of children j and j+1, which have height h.
func (t *Tree) redistribute(a *arena.Arena, parent *node, j, h int, hint Hint) {
	l, r := t.entry(parent, j), t.entry(parent, j+1)
	left, right := nodeAt(a, l.child), nodeAt(a, r.child)
	nl, nr := int(left.n), int(right.n)
	want := (nl + nr) / 2
	var items uint32
	var weight uint64
	if k := want - nl; k > 0 {
		if want > int(left.capacity) {
			l.child = t.resize(a, l.child, h, want)
			left = nodeAt(a, l.child)
		}
		items, weight = t.sum(h, right, 0, k)
		t.move(h, left, nl, right, 0, k)
		left.n += uint16(k)
		t.removeEntries(h, right, 0, k)
		r.child = t.shrink(a, r.child, h)
	} else {
		k = -k
		if nr+k > int(right.capacity) {
			r.child = t.resize(a, r.child, h, nr+k)
			right = nodeAt(a, r.child)
		}
		items, weight = t.sum(h, left, want, k)
		items, weight = -items, -weight
		t.insertEntries(h, right, 0, k)
		t.move(h, right, 0, left, want, k)
		left.n = uint16(want)
		l.child = t.shrink(a, l.child, h)
	}
	l.items, l.weight = l.items+items, l.weight+weight
	r.items, r.weight = r.items-items, r.weight-weight
	r.first, r.hint = t.firstItem(a, h, nodeAt(a, r.child), hint)
	t.setEntry(parent, j, l)
	t.setEntry(parent, j+1, r)
}

// DeleteRange removes count items, starting at index start. If onRemove is not nil, it is called with each item and may
// free the item's block. Subtrees inside the range are removed whole, so without onRemove the cost is O(log n) plus one
// step per removed node.
func (t *Tree) DeleteRange(a *arena.Arena, start, count int, hint Hint, onRemove func(Item)) {
	switch {
	case count == 0:
		return
	case count == int(t.items):
		t.Clear(a, onRemove)
		return
	}
	weight := t.cut(a, t.root, int(t.depth), start, start+count, hint, onRemove)
	t.items -= uint32(count)
	t.weight -= weight
	t.root = t.shrink(a, t.root, int(t.depth))
	if start > 0 {
		t.rebalance(a, start-1, hint)
	}
	if start < int(t.items) {
		t.rebalance(a, start, hint)
	}
}

// cut removes the items with indexes [from, to) from the subtree r of height h, and returns their total weight. The
// range must not cover the whole subtree.
func (t *Tree) cut(a *arena.Arena, r arena.Ref, h, from, to int, hint Hint, onRemove func(Item)) (weight uint64) {
	n := nodeAt(a, r)
	if h == 0 {
		_, weight = t.sum(0, n, from, to-from)
		t.visitRemoved(a, n, from, to, onRemove)
		t.removeEntries(0, n, from, to-from)
		return weight
	}
	removed, first := 0, 0 // number of children to remove, and index of the first
	for i, base := 0, 0; i < int(n.n) && base < to; i++ {
		e := t.entry(n, i)
		end := base + int(e.items)
		lo, hi := max(from, base), min(to, end)
		switch {
		case lo >= hi:
		case hi-lo == int(e.items):
			t.freeSubtree(a, e.child, h-1, onRemove)
			weight += e.weight
			removed++
			if removed == 1 {
				first = i
			}
		default:
			w := t.cut(a, e.child, h-1, lo-base, hi-base, hint, onRemove)
			e.items, e.weight = e.items-uint32(hi-lo), e.weight-w
			e.child = t.shrink(a, e.child, h-1)
			e.first, e.hint = t.firstItem(a, h-1, nodeAt(a, e.child), hint)
			t.setEntry(n, i, e)
			weight += w
		}
		base = end
	}
	t.removeEntries(h, n, first, removed)
	return weight
}

// visitRemoved calls onRemove with the items [from, to) of leaf n. It prefetches their blocks, because the blocks are
// rarely in the CPU cache and onRemove usually frees them, which writes to them.
func (t *Tree) visitRemoved(a *arena.Arena, n *node, from, to int, onRemove func(Item)) {
	const ahead = 6
	if onRemove == nil {
		return
	}
	for i := from; i < to; i++ {
		if i+ahead < to {
			prefetch.ForWrite(a.Ptr(t.item(n, i+ahead).Ref))
		}
		onRemove(t.item(n, i))
	}
}
