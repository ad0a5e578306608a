package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/tree"
)

// frozenList reads the listpacks of a list that is frozen (held by a snapshot).
type frozenList struct{ frozenBlocks }

func newFrozenList(a *arena.Arena, root arena.Ref) *frozenList {
	t := syncedTree(a, root)
	if t == nil {
		panic("BUG: types: cannot freeze a list with a single listpack")
	}
	return &frozenList{newFrozenBlocks(a, t, 0)}
}

func (l *frozenList) read(f *Frozen, limit int, v Visitor) (done bool) {
	return l.readBlocks(f, limit, func(_, b []byte) int {
		v.Block(b)
		return listpack.NumElements(b)
	})
}

// listReadCost implements ReadCost for a list. It returns 0 for a list with a single listpack, which is read in one
// step, unless that listpack consists of one long element.
func listReadCost(a *arena.Arena, root arena.Ref) (sum int) {
	t := syncedTree(a, root)
	if t == nil {
		return len(soleLongElement(listBlock(a, root)))
	}
	if t.Len() > maxMeasuredElements {
		return hugeCost
	}
	t.Walk(a, func(it tree.Item) bool {
		sum += plainSize(a, it.Ref, 0)
		return true
	})
	return sum
}

// frozenOf returns the reader of the frozen list, or nil if no snapshot is reading the list.
func (l List) frozenOf() *frozenList {
	if f := frozenOf(l.a, l.e); f != nil {
		return f.reader.(*frozenList)
	}
	return nil
}

// preserveBlock saves the listpack at s for a running snapshot. It must be called before the listpack is modified,
// moved or freed.
func (l List) preserveBlock(s *listCursor) {
	if l.e.Frozen() {
		l.preserveRef(l.ref(s))
	}
}

// preserveEnd saves the listpack at one end of the list for a running snapshot. It is called only if the entry's frozen
// flag is set.
func (l List) preserveEnd(end ListEnd) {
	if f := l.frozenOf(); f != nil {
		f.preserve(l.a, rootOf(l.a, l.e.Root()).block(l.a, end))
	}
}

func (l List) preserveRef(r arena.Ref) {
	if f := l.frozenOf(); f != nil {
		f.preserve(l.a, r)
	}
}

// dropBlock disposes of block r, which has been removed from the list's tree of listpacks. If a snapshot has not read
// the block yet, the snapshot takes ownership of it. Otherwise the block is freed.
func (l List) dropBlock(r arena.Ref) {
	if l.e.Frozen() {
		if f := l.frozenOf(); f != nil {
			if f.takeOwnership(l.a, r) {
				return
			}
		}
	}
	freeNode(l.a, r, 0)
}

// preserveLastBlock saves r, the only remaining listpack, for a running snapshot. It must be called before the list's
// tree is freed. The snapshot then has copies or ownership of all the listpacks that it has not read, so the list is
// unfrozen.
func (l List) preserveLastBlock(r arena.Ref) {
	if !l.e.Frozen() {
		return
	}
	if f := frozenOf(l.a, l.e); f != nil {
		f.reader.(*frozenList).preserve(l.a, r)
		f.unregister()
		l.e.SetFrozen(false)
	}
}
