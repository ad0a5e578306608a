package arena

import (
	"cmp"
	"slices"
)

// This file supports active defragmentation. When the sizes of the stored values change over time, size classes that
// were once in demand are left with sparsely used slabs. BeginDefrag stops allocating from the emptiest slabs. The
// arena's owner then evacuates them by moving their remaining blocks elsewhere, which frees the slabs.

// FragmentedBytes returns the size of the free but resident blocks in slabs. Only allocations of the same size class
// can reuse this memory.
func (a *Arena) FragmentedBytes() (n int64) {
	for c := range a.nonFull {
		for ui := a.nonFull[c]; ui != 0; ui = a.units[ui].next {
			n += int64(a.units[ui].idleBlocks()) * int64(classes[c].size)
		}
	}
	return n
}

// idleBlocks returns the number of free but resident blocks in a slab.
func (u *unit) idleBlocks() int {
	if u.resident {
		return int(classes[u.class].blocks - u.live)
	}
	return int(u.bump/uint32(classes[u.class].granules)) - int(u.live)
}

// BeginDefrag selects slabs for evacuation, emptiest first. A slab is selected if its blocks fit in the free space of
// the remaining slabs, or if they would need much less resident memory in a new slab. ShouldMove returns true for the
// blocks of the selected slabs until EndDefrag.
func (a *Arena) BeginDefrag() {
	var slabs []uint32
	for c := range a.nonFull {
		blocks, free := int(classes[c].blocks), 0
		slabs = slabs[:0]
		for ui := a.nonFull[c]; ui != 0; ui = a.units[ui].next {
			slabs = append(slabs, ui)
			free += blocks - int(a.units[ui].live)
		}
		slices.SortFunc(slabs, func(x, y uint32) int { return cmp.Compare(a.units[x].live, a.units[y].live) })
		for _, ui := range slabs {
			free -= blocks
			if free < 0 { // the other slabs cannot absorb the blocks of this one
				if u := &a.units[ui]; u.idleBlocks() < max(1, blocks/8) {
					break
				}
				free += blocks // assume that the blocks move to a new slab
			}
			a.unlinkNonFull(c, ui)
			a.units[ui].evacuating = true
			a.evacuating = append(a.evacuating, ui)
		}
	}
}

// ShouldMove reports whether block r is in a slab that is being evacuated.
func (a *Arena) ShouldMove(r Ref) bool {
	if len(a.evacuating) == 0 || (largeBlocksOnHeap && a.isHeapBlock(r)) {
		return false
	}
	u := &a.units[unitOf(r)]
	if u.kind == unitBody {
		u = &a.units[unitOf(r)-u.n]
	}
	return u.evacuating
}

// EndDefrag ends a defragmentation pass. Selected slabs that still have blocks become available for allocation again.
func (a *Arena) EndDefrag() {
	for _, ui := range a.evacuating {
		if ui < uint32(len(a.units)) && a.units[ui].evacuating {
			a.units[ui].evacuating = false
			a.linkNonFull(int(a.units[ui].class), ui)
		}
	}
	a.evacuating = nil
}
