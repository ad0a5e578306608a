package tree

import "vermilion/internal/storage/arena"

// Insert inserts an item in key order, after any items with an equal key, and returns a cursor on it. cmp compares the
// new item's key with other items.
func (t *Tree) Insert(a *arena.Arena, it Item, cmp Compare, hint Hint) Cursor {
	c := t.seek(a, hint.of(a, it.Ref), cmp, true)
	t.insert(a, &c, it, hint)
	return c
}

// InsertBefore inserts an item before c, which may be at the end, and moves c to the new item.
func (t *Tree) InsertBefore(a *arena.Arena, c *Cursor, it Item, hint Hint) { t.insert(a, c, it, hint) }

// InsertAfter inserts an item after the item at c and moves c to the new item.
func (t *Tree) InsertAfter(a *arena.Arena, c *Cursor, it Item, hint Hint) {
	c.index[0]++
	t.insert(a, c, it, hint)
}

// Append inserts an item after all others.
func (t *Tree) Append(a *arena.Arena, it Item, hint Hint) {
	c := t.End(a)
	t.insert(a, &c, it, hint)
}

// Prepend inserts an item before all others.
func (t *Tree) Prepend(a *arena.Arena, it Item, hint Hint) {
	c := t.First(a)
	t.insert(a, &c, it, hint)
}

func (t *Tree) insert(a *arena.Arena, c *Cursor, it Item, hint Hint) {
	if t.root == 0 {
		*c = Cursor{}
		t.root, _ = t.alloc(a, 0, 1)
		c.nodes[0] = t.root
	}
	if t.form == Plain {
		it.Weight = 1
	}
	n := t.reserve(a, c, 0)
	i := int(c.index[0])
	t.insertEntries(0, n, i, 1)
	t.setItem(n, i, it)
	t.add(a, c, 1, uint64(it.Weight))
	if i == 0 {
		t.updateFirst(a, c, 0, hint)
	}
	if int(n.n) > t.shape(0).max {
		t.split(a, c, hint)
	}
	t.verify(a, c, hint)
}

// reserve returns the cursor's node at height h, after moving it to a larger block if it is full.
func (t *Tree) reserve(a *arena.Arena, c *Cursor, h int) *node {
	r := c.nodes[h]
	n := nodeAt(a, r)
	if n.n < n.capacity {
		return n
	}
	t.link(a, c, h, t.resize(a, r, h, int(n.n)+1))
	return nodeAt(a, c.nodes[h])
}

// link records that the cursor's node at height h is now block r.
func (t *Tree) link(a *arena.Arena, c *Cursor, h int, r arena.Ref) {
	c.nodes[h] = r
	if h == int(t.depth) {
		t.root = r
	} else {
		*nodeAt(a, c.nodes[h+1]).child(t.form, int(c.index[h+1])) = r
	}
}

// add adjusts the item counts and weights of all ancestors of the cursor's leaf. Negative deltas are in two's
// complement.
func (t *Tree) add(a *arena.Arena, c *Cursor, items uint32, weight uint64) {
	t.items += items
	t.weight += weight
	for h := 1; h <= int(t.depth); h++ {
		t.addTotals(nodeAt(a, c.nodes[h]), int(c.index[h]), items, weight)
	}
}

// updateFirst updates the ancestors after the first item of the cursor's node at height h has changed.
func (t *Tree) updateFirst(a *arena.Arena, c *Cursor, h int, hint Hint) {
	if h == int(t.depth) {
		return
	}
	first, key := t.firstItem(a, h, nodeAt(a, c.nodes[h]), hint)
	for h++; h <= int(t.depth); h++ {
		n, i := nodeAt(a, c.nodes[h]), int(c.index[h])
		*n.first(t.form, i), *n.hint(i) = first, key
		if i != 0 {
			return
		}
	}
}

// split splits the cursor's overfull leaf, and then any ancestors that become overfull. If the new item is the first or
// last of the tree, it gets its own node and the old node stays full, because further insertions are likely at the same
// end.
func (t *Tree) split(a *arena.Arena, c *Cursor, hint Hint) {
	i := t.Index(a, c)
	for h := 0; ; h++ {
		left := nodeAt(a, c.nodes[h])
		if int(left.n) <= t.shape(h).max {
			break
		}
		numKept := int(left.n) / 2
		switch i {
		case int(t.items) - 1:
			numKept = int(left.n) - 1
		case 0:
			numKept = 1
		}
		right := t.splitNode(a, c, h, numKept, hint)
		if h == int(t.depth) {
			t.addRoot(a, c, hint)
		}
		parent, j := t.reserve(a, c, h+1), int(c.index[h+1])
		t.addTotals(parent, j, -right.items, -right.weight)
		t.insertEntries(h+1, parent, j+1, 1)
		t.setEntry(parent, j+1, right)
	}
	*c = t.AtIndex(a, i)
}

// splitNode leaves the first numKept entries in the cursor's node at height h and moves the others to a new node. It
// returns the parent's entry for the new node.
func (t *Tree) splitNode(a *arena.Arena, c *Cursor, h, numKept int, hint Hint) entry {
	left := nodeAt(a, c.nodes[h])
	k := int(left.n) - numKept
	r, right := t.alloc(a, h, k)
	t.move(h, right, 0, left, numKept, k)
	left.n, right.n = uint16(numKept), uint16(k)
	t.link(a, c, h, t.shrink(a, c.nodes[h], h))
	e := entry{child: r}
	e.items, e.weight = t.sum(h, right, 0, k)
	e.first, e.hint = t.firstItem(a, h, right, hint)
	return e
}

// addRoot puts a new inner node above the root.
func (t *Tree) addRoot(a *arena.Arena, c *Cursor, hint Hint) {
	h := int(t.depth)
	e := entry{child: t.root, items: t.items, weight: t.weight}
	e.first, e.hint = t.firstItem(a, h, nodeAt(a, t.root), hint)
	r, n := t.alloc(a, h+1, 2)
	t.insertEntries(h+1, n, 0, 1)
	t.setEntry(n, 0, e)
	t.root = r
	t.depth++
	c.nodes[h+1], c.index[h+1] = r, 0
}

// Replace replaces the ref of the item at c with r, which must sort to the same position. The weight is unchanged.
// Replace must also be called after an item's key has changed in place, to update the key prefixes (hints) in inner
// nodes.
func (t *Tree) Replace(a *arena.Arena, c *Cursor, r arena.Ref, hint Hint) {
	n, i := nodeAt(a, c.nodes[0]), int(c.index[0])
	it := t.item(n, i)
	it.Ref = r
	t.setItem(n, i, it)
	if i == 0 {
		t.updateFirst(a, c, 0, hint)
	}
	t.verify(a, c, hint)
}

// SetWeight changes the weight of the item at c. The tree must be weighted.
func (t *Tree) SetWeight(a *arena.Arena, c *Cursor, weight uint32) {
	n, i := nodeAt(a, c.nodes[0]), int(c.index[0])
	it := t.item(n, i)
	t.add(a, c, 0, uint64(weight)-uint64(it.Weight))
	it.Weight = weight
	t.setItem(n, i, it)
}
