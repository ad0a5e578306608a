package arena

import (
	"cmp"
	"slices"
)

// When sizes change over the years, each class is left with slabs of which a few blocks are in use. The arena's owner
// can have the emptiest slabs vacated: no block is given out there any more, and once the owner has moved the blocks
// that are left, the slab is free.

// Scattered is the number of bytes in free blocks of slabs, as far as these have memory: only blocks of the same size
// can use it.
func (a *Arena) Scattered() (n int64) {
	for c := range a.roomy {
		for ui := a.roomy[c]; ui != 0; ui = a.units[ui].next {
			n += int64(a.units[ui].idle()) * int64(classes[c].size)
		}
	}
	return n
}

// idle is how many blocks of a slab are free and have memory.
func (u *unit) idle() int {
	if u.touched {
		return int(classes[u.class].blocks - u.live)
	}
	return int(u.bump/uint32(classes[u.class].granules)) - int(u.live)
}

// Vacate begins to vacate as many slabs as the free blocks of the others can take the place of, and those whose blocks
// need much less memory in a new slab. Their blocks are Leaving until Settle.
func (a *Arena) Vacate() {
	var slabs []uint32
	for c := range a.roomy {
		blocks, room := int(classes[c].blocks), 0
		slabs = slabs[:0]
		for ui := a.roomy[c]; ui != 0; ui = a.units[ui].next {
			slabs = append(slabs, ui)
			room += blocks - int(a.units[ui].live)
		}
		slices.SortFunc(slabs, func(x, y uint32) int { return cmp.Compare(a.units[x].live, a.units[y].live) })
		for _, ui := range slabs {
			room -= blocks
			if room < 0 { // without its own free blocks, and without the ones that its blocks move to
				if u := &a.units[ui]; u.idle() < max(1, blocks/8) {
					break
				}
				room += blocks // a new slab's
			}
			a.unlinkRoomy(c, ui)
			a.units[ui].leaving = true
			a.leaving = append(a.leaving, ui)
		}
	}
}

// Leaving says that block r should move: it lies in a slab that is being vacated.
func (a *Arena) Leaving(r Ref) bool {
	if len(a.leaving) == 0 || setsAside && a.isAside(r) {
		return false
	}
	u := &a.units[unitOf(r)]
	if u.kind == unitBody {
		u = &a.units[unitOf(r)-u.n]
	}
	return u.leaving
}

// Settle ends what Vacate has begun: slabs that still have blocks stay.
func (a *Arena) Settle() {
	for _, ui := range a.leaving {
		if ui < uint32(len(a.units)) && a.units[ui].leaving {
			a.units[ui].leaving = false
			a.linkRoomy(int(a.units[ui].class), ui)
		}
	}
	a.leaving = nil
}
