package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/tree"
)

// freeList frees about n listpacks of a list and reports whether all listpacks are freed. It does not free root, the
// list's top-level block.
func freeList(a *arena.Arena, root arena.Ref, n int) (done bool) {
	t := syncedTree(a, root)
	return t == nil || t.FreeStep(a, n, func(it tree.Item) { freeNode(a, it.Ref, 0) })
}

// listFreeEffort returns the number of listpacks in a list.
func listFreeEffort(a *arena.Arena, root arena.Ref) int {
	if t := syncedTree(a, root); t != nil {
		return t.Len()
	}
	return 1
}

func newListCopy(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
	if syncedTree(srcArena, root) == nil {
		return copyNode(dstArena, srcArena, root, 0)
	}
	r, _ := newListTree(dstArena)
	return r
}

func copyList(c *IncrementalCopy) (done bool) {
	src := syncedTree(c.srcArena, c.src.Root)
	return src == nil || c.copyItems(src, syncedTree(c.dstArena, c.dst.Root), nil, func(r arena.Ref) arena.Ref {
		return copyNode(c.dstArena, c.srcArena, r, 0)
	})
}

// TempList is a list under construction that no key owns yet. The caller must call Take or Free.
type TempList struct {
	List
	tempEntry
}

// NewTempList returns an empty list in arena a.
func NewTempList(a *arena.Arena) TempList {
	t := newTempEntry(a, entry.List, entry.QuickList, NewList(a))
	return TempList{ListOf(a, t.holder), t}
}
