package arena

import "math/bits"

// A freed unit (64 KiB of the arena) stays resident until Purge; such a unit is called dirty, as in jemalloc. Purging
// is deferred because returning memory to the operating system costs more than all other work of freeing a block, and
// much freed memory is soon reused. A bitmap tracks the dirty units. A run of adjacent free units may mix dirty and
// clean ones, so runs are coalesced and split without consulting the bitmap.

// markDirty marks the n free units starting at u as dirty.
func (a *Arena) markDirty(u, n uint32) {
	for end := u + n; u < end; u++ {
		for int(u>>6) >= len(a.dirty) {
			a.dirty = append(a.dirty, 0)
		}
		a.dirty[u>>6] |= 1 << (u & 63)
	}
	a.numDirty += n
}

// isDirty reports whether unit u is free but still resident.
func (a *Arena) isDirty(u uint32) bool {
	return int(u>>6) < len(a.dirty) && a.dirty[u>>6]>>(u&63)&1 != 0
}

// clearDirty clears the dirty bits of the n units starting at u, and reports whether any was set.
func (a *Arena) clearDirty(u, n uint32) (found bool) {
	a.numFresh += n
	if a.numDirty == 0 {
		return false
	}
	for end := u + n; u < end; u++ {
		if a.isDirty(u) {
			a.dirty[u>>6] &^= 1 << (u & 63)
			a.numDirty--
			a.numFresh--
			a.numReused++
			found = true
		}
	}
	a.minDirty = min(a.minDirty, a.numDirty)
	return found
}

// DirtyBytes returns the amount of memory that is free but still resident.
func (a *Arena) DirtyBytes() int64 { return int64(a.numDirty) << unitShift }

// TakeFreshBytes returns the size of the units allocated since the last call that were not dirty. Resident memory grows
// by up to that amount.
func (a *Arena) TakeFreshBytes() int64 {
	n := a.numFresh
	a.numFresh = 0
	return int64(n) << unitShift
}

// IdleBytes returns the amount of dirty memory that is worth purging. That is the memory that has stayed dirty since
// the last call, less the amount that the workload is likely to reuse before the next call. The estimate of that amount
// is the recent peak of reuse between two calls. IdleBytes also frees the empty slab that each size class retains.
func (a *Arena) IdleBytes() int {
	for c, ui := range a.nonFull {
		if ui != 0 && a.units[ui].live == 0 {
			a.freeSlab(c, ui)
		}
	}
	a.peakReused = max(a.numReused, a.peakReused-(a.peakReused+3)/4)
	n := a.minDirty - min(a.minDirty, a.peakReused)
	a.minDirty, a.numReused = a.numDirty, 0
	return int(n) << unitShift
}

// nextDirty returns the first dirty unit at or after u, if there is one.
func (a *Arena) nextDirty(u uint32) (_ uint32, found bool) {
	for i, skip := int(u>>6), u&63; i < len(a.dirty); i, skip = i+1, 0 {
		if w := a.dirty[i] >> skip << skip; w != 0 {
			return uint32(i<<6 + bits.TrailingZeros64(w)), true
		}
	}
	return 0, false
}

// Purge returns about size bytes of dirty memory to the operating system, and reports whether more remains.
func (a *Arena) Purge(size int) (more bool) {
	for left := uint32(size+unitSize-1) >> unitShift; left > 0 && a.numDirty > 0; {
		u, found := a.nextDirty(a.purgeAt)
		if !found {
			a.purgeAt = 0
			continue
		}
		n := uint32(1)
		for n < left && a.isDirty(u+n) {
			n++
		}
		a.mem.discard(int64(u)<<unitShift, int64(n)<<unitShift)
		a.clearDirty(u, n)
		a.numReused -= n
		a.purgeAt = u + n
		left -= n
	}
	if a.numDirty == 0 {
		a.trimEnd()
	}
	return a.numDirty > 0
}

// trimEnd drops the free run at the end of the used range, if there is one.
func (a *Arena) trimEnd() {
	top := uint32(len(a.units))
	if end := &a.units[top-1]; end.kind == unitFree {
		u := top - end.n
		a.unlinkRun(u)
		a.units = a.units[:u]
	}
	a.purgeAt = 0
}

// DiscardStep returns about size bytes to the operating system, whether allocated or not, and reports whether more
// remains. It is used to empty an arena whose data is no longer needed in small steps, because Release would block for
// a long time on a large arena.
func (a *Arena) DiscardStep(size int) (more bool) {
	n := min(a.committed, uint32(size+unitSize-1)>>unitShift)
	a.committed -= n
	a.mem.discard(int64(a.committed)<<unitShift, int64(n)<<unitShift)
	return a.committed > 0
}
