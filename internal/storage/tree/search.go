package tree

import (
	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
)

// prefetchItems is the number of items from which searches prefetch. In a tree this large, the items are unlikely to be
// in the CPU cache.
const prefetchItems = 1 << 15

// Find looks up the item for which cmp returns 0. hint is the order-preserving prefix of the search key (see Hint). If
// there is no such item, ok is false and the cursor marks where the item belongs. Such a cursor may only be passed to
// InsertBefore.
func (t *Tree) Find(a *arena.Arena, hint uint64, cmp Compare) (c Cursor, ok bool) {
	c = t.seek(a, hint, cmp, true)
	if t.root == 0 || c.index[0] == 0 {
		return c, false
	}
	if cmp(a, nodeAt(a, c.nodes[0]).ref(t.form, int(c.index[0])-1)) != 0 {
		return c, false
	}
	c.index[0]--
	return c, true
}

// SeekGE returns a cursor on the first item that is greater than or equal to the search key of cmp, or at the end.
func (t *Tree) SeekGE(a *arena.Arena, hint uint64, cmp Compare) Cursor {
	c := t.seek(a, hint, cmp, false)
	t.normalize(a, &c)
	return c
}

// SeekGT returns a cursor on the first item that is greater than the search key of cmp, or at the end.
func (t *Tree) SeekGT(a *arena.Arena, hint uint64, cmp Compare) Cursor {
	c := t.seek(a, hint, cmp, true)
	t.normalize(a, &c)
	return c
}

// seek returns a cursor after the items that are less than the search key, and also after equal items if skipEqual is
// set. The cursor may be past the end of a leaf; see normalize.
func (t *Tree) seek(a *arena.Arena, hint uint64, cmp Compare, skipEqual bool) (c Cursor) {
	if t.root == 0 {
		return c
	}
	threshold := 1 // items for which cmp returns at least this value are skipped
	if skipEqual {
		threshold = 0
	}
	r := t.root
	for h := int(t.depth); h > 0; h-- {
		n := nodeAt(a, r)
		i := t.childFor(a, n, hint, cmp, threshold)
		c.nodes[h], c.index[h] = r, uint8(i)
		r = *n.child(t.form, i)
	}
	n := nodeAt(a, r)
	lo, hi := 0, int(n.n)
	for ahead := t.items >= prefetchItems; lo < hi; {
		mid := int(uint(lo+hi) >> 1)
		if ahead && arena.CanPeek && hi-lo > 2 {
			// Prefetch the next item for both outcomes of the comparison.
			prefetch.Line(a.Peek(n.ref(t.form, int(uint(lo+mid)>>1)), 0))
			prefetch.Line(a.Peek(n.ref(t.form, int(uint(mid+1+hi)>>1)), 0))
		}
		if cmp(a, n.ref(t.form, mid)) >= threshold {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	c.nodes[0], c.index[0] = r, uint8(lo)
	return c
}

// childFor returns the child to descend into: the last child whose first item sorts before the position sought, or else
// child 0. threshold is as in seek.
func (t *Tree) childFor(a *arena.Arena, n *node, hint uint64, cmp Compare, threshold int) int {
	lo, hi := 1, int(n.n) // child 0 is the default and needs no comparison
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		h := *n.hint(mid)
		if h < hint || (h == hint && cmp(a, *n.first(t.form, mid)) >= threshold) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo - 1
}
