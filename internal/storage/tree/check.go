package tree

import (
	"fmt"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// Check verifies the tree's invariants and returns the first violation. compare orders two items, and is nil if the
// items have no keys. Check is for tests.
func (t *Tree) Check(a *arena.Arena, compare func(x, y arena.Ref) int, hint Hint) error {
	if t.root == 0 {
		if t.items != 0 || t.weight != 0 || t.depth != 0 || t.granules != 0 {
			return fmt.Errorf("empty, but %+v", *t)
		}
		return nil
	}
	k := check{t: t, a: a, hint: hint}
	e, err := k.node(t.root, int(t.depth), true, true)
	if err != nil {
		return err
	}
	if e.items != t.items || e.weight != t.weight || k.granules != t.granules {
		return fmt.Errorf("%d items of weight %d in %d granules, but the root is %+v",
			e.items, e.weight, k.granules, *t)
	}
	if compare == nil {
		return nil
	}
	last := arena.Ref(0)
	t.Walk(a, func(it Item) bool {
		if last != 0 && (compare(last, it.Ref) > 0 || hint.of(a, last) > hint.of(a, it.Ref)) {
			err = fmt.Errorf("item %#x is before item %#x, against their order", uint32(last), uint32(it.Ref))
		}
		last = it.Ref
		return err == nil
	})
	return err
}

type check struct {
	t        *Tree
	a        *arena.Arena
	hint     Hint
	granules uint32
}

// node checks the subtree r of height h and returns the entry that its parent must have. isFirst and isLast report
// whether r is the first or last node of its height.
func (k *check) node(r arena.Ref, h int, isFirst, isLast bool) (entry, error) {
	t, n := k.t, nodeAt(k.a, r)
	s, size := t.shape(h), k.a.Size(r)
	k.granules += uint32(size) >> granuleShift
	minEntries := s.min
	switch {
	case isFirst && isLast:
		minEntries = 1 + min(h, 1) // the root needs one item if it is a leaf, and otherwise two children
	case isFirst || isLast:
		minEntries = 1
	}
	switch {
	case int(n.n) < minEntries || int(n.n) > s.max || n.n > n.capacity || int(n.capacity) > s.capacity(size):
		return entry{}, fmt.Errorf("node %#x of height %d: %d entries, capacity %d, %d bytes, at edges %v %v",
			uint32(r), h, n.n, n.capacity, size, isFirst, isLast)
	// A node must fill three quarters of its block. Up to one entry plus 8 bytes at the end of the block may be
	// unusable, and do not count.
	case 4*(s.header+int(n.n)*s.entrySize) < 3*(size-s.entrySize-8) && size > 2*minNode:
		return entry{}, fmt.Errorf("node %#x of height %d: %d entries in %d bytes", uint32(r), h, n.n, size)
	}
	if h > 0 {
		for i := range int(n.n) {
			e := t.entry(n, i)
			below, err := k.node(e.child, h-1, isFirst && i == 0, isLast && i == int(n.n)-1)
			if err != nil {
				return entry{}, err
			}
			if e != below {
				return entry{}, fmt.Errorf("node %#x of height %d, entry %d: %+v, but the subtree has %+v",
					uint32(r), h, i, e, below)
			}
		}
	}
	return t.summary(k.a, r, n, h, k.hint), nil
}

// verify checks, in invariants builds, that each entry on the path to c matches its subtree.
func (t *Tree) verify(a *arena.Arena, c *Cursor, hint Hint) {
	if !invariants.Enabled || t.root == 0 {
		return
	}
	if c.nodes[t.depth] != t.root {
		panic("BUG: tree: a cursor does not begin at the root")
	}
	for h := range int(t.depth) {
		r := c.nodes[h]
		have := t.entry(nodeAt(a, c.nodes[h+1]), int(c.index[h+1]))
		want := t.summary(a, r, nodeAt(a, r), h, hint)
		if have != want {
			panic(fmt.Sprintf("BUG: tree: entry %+v for a node of height %d that is %+v", have, h, want))
		}
	}
}
