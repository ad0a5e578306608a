package arena

import (
	"fmt"
	"sync/atomic"
)

// A command cannot stop halfway when an arena is full, so the arena's owner checks beforehand that the command's data
// fits. Most commands add so little data that the check is needed only when the arena is nearly full. The sizes below
// are in units of 64 KiB, and a run is a sequence of adjacent units.

const (
	nearUnits  = 160 // OnNearlyFull is called when CanAlloc has less than 10 MiB left to grant
	spareUnits = 96  // CanAlloc keeps this much free, so that commands that add no data can still run
	// CanAllocFromReserve keeps deletionUnits free, because even a deletion may allocate. One command may use half of
	// that for new slabs.
	deletionUnits = 32

	// CanAlloc keeps 1/reserveDivisor of the arena free as a reserve. The reserve is for a replica, or a server that
	// reloads its dataset, since neither can refuse data. Such a server distributes the same keys over its stripes
	// differently, so one of its arenas may need more space than any arena did on the server that accepted the data.
	reserveDivisor = 16
)

// CanAlloc reports whether size more bytes fit, in one block or many, in addition to a command's usual overhead.
func (a *Arena) CanAlloc(size int) bool {
	n := unitsNeeded(size) + spareUnits
	if a.findRun(n) != 0 || a.canExtend(n) {
		a.minSlabFree = 0
		return true
	}
	// No free run is large enough, but the data may fit in existing slabs. Assume that it fits if more than a quarter
	// of the slab space is free, or if more than twice size has been freed in slabs since they were at their fullest.
	held := int64(a.end()-1) << unitShift
	slabFree := held - a.used
	if a.minSlabFree == 0 || slabFree < a.minSlabFree {
		a.minSlabFree = slabFree
	}
	slabsHaveSpace := slabFree > held/4 || slabFree-a.minSlabFree > 2*int64(size)
	return size < unitSize && slabsHaveSpace && a.hasRun((spareUnits+deletionUnits)/2)
}

// CanAllocFromReserve is like CanAlloc but may use the reserve. It is for commands that add no data, and for data that
// cannot be refused.
func (a *Arena) CanAllocFromReserve(size int) bool {
	return a.hasRun(unitsNeeded(size) + deletionUnits)
}

// unitsNeeded returns the number of units that size bytes take from the range. If large blocks are on the heap, a large
// size may still include a block that is just too small for that.
func unitsNeeded(size int) uint32 {
	if largeBlocksOnHeap {
		size = min(size, minHeapBlock)
	}
	return unitsOf(size)
}

// MaxAllocated returns an upper bound on the size of any allocation so far, in bytes.
func (a *Arena) MaxAllocated() int { return max(maxSmall, a.maxAllocated) }

// NearlyFull reports whether the arena has reached the threshold for OnNearlyFull.
func (a *Arena) NearlyFull() bool { return !a.canExtend(nearUnits) }

// canExtend reports whether n more units fit at the end of the range, without using the reserve.
func (a *Arena) canExtend(n uint32) bool {
	to := a.end() + n
	quota := a.limit
	if a.quota != nil {
		quota = uint32(min(a.quota.Load()>>unitShift, int64(a.limit)))
	}
	return to <= quota-quota/reserveDivisor && a.commit(to)
}

// SetQuota makes CanAlloc and NearlyFull treat the arena as if it had at most size bytes. The rest of it adds to the
// reserve. Arenas may share size, and any goroutine may change it later.
func (a *Arena) SetQuota(size *atomic.Int64) { a.quota = size }

func (a *Arena) hasRun(n uint32) bool { return a.findRun(n) != 0 || a.commit(a.end()+n) }

// end returns the first unit of the free space at the end of the range.
func (a *Arena) end() uint32 {
	top := uint32(len(a.units))
	if last := &a.units[top-1]; last.kind == unitFree {
		top -= last.n
	}
	return top
}

// commit makes the first numUnits units accessible. It returns false if the range is too small or the operating system
// refuses.
func (a *Arena) commit(numUnits uint32) bool {
	if numUnits <= a.committed {
		return true
	}
	if numUnits > a.limit {
		return false
	}
	numUnits = min((numUnits+commitUnits-1)/commitUnits*commitUnits, a.limit)
	if a.mem.commit(int64(a.committed)<<unitShift, int64(numUnits)<<unitShift) != nil {
		return false
	}
	atomic.StoreUint32(&a.committed, numUnits) // Peek reads it without the lock
	return true
}

// fail reports that n more units cannot be allocated. It does not return.
func (a *Arena) fail(n uint32) {
	reason := fmt.Sprintf("cannot allocate %.1f MiB in a stripe that holds %d MiB of data and is limited to %d MiB",
		float64(n)/16, a.used>>20, a.limit>>4)
	if uint32(len(a.units))+n <= a.limit {
		reason = fmt.Sprintf("out of system memory for a stripe that holds %d MiB of data", a.used>>20)
	}
	if a.OnFull != nil {
		a.OnFull(reason)
	}
	panic("arena: " + reason)
}
