package arena

import (
	"fmt"
	"sync/atomic"
)

// A command cannot stop halfway because an arena is full, so the owner checks beforehand that the command's data fits.
// Most commands add so little data that the check is needed only when the arena is nearly full.

const (
	nearUnits  = 160 // OnNearlyFull is called when CanAlloc has less than 10 MiB left to grant
	spareUnits = 96  // CanAlloc leaves this much for commands that add no data
	// CanAllocFromReserve leaves lastUnits for deletions. One command may use half of that for new slabs.
	lastUnits = 32

	// CanAlloc holds back 1/reserveDivisor of the arena for servers that cannot refuse data: replicas, and servers that
	// reload their data set. These distribute the keys over the shards differently.
	reserveDivisor = 16
)

// CanAlloc reports whether size more bytes fit, in one block or many, in addition to a command's usual overhead.
func (a *Arena) CanAlloc(size int) bool {
	if useOffArena && size >= minOffArena {
		size = 0
	}
	n := unitsOf(size) + spareUnits
	if a.findRun(n) != 0 || a.canExtend(n) {
		a.minSlabFree = 0
		return true
	}
	// No free run is left, but the data may fit in existing slabs: either they have much free space, or enough has been
	// freed in them since the arena filled up.
	held := int64(a.end()-1) << unitShift
	slabFree := held - a.used
	if a.minSlabFree == 0 || slabFree < a.minSlabFree {
		a.minSlabFree = slabFree
	}
	slabsHaveSpace := slabFree > held/4 || slabFree-a.minSlabFree > 2*int64(size)
	return size < unitSize && slabsHaveSpace && a.hasRun((spareUnits+lastUnits)/2)
}

// CanAllocFromReserve is like CanAlloc but may use the reserve. It is for commands that add no data, and for data that
// cannot be refused.
func (a *Arena) CanAllocFromReserve(size int) bool {
	if useOffArena && size >= minOffArena {
		size = 0
	}
	return a.hasRun(unitsOf(size) + lastUnits)
}

// MaxAllocated returns an upper bound on the size of any allocation so far, in bytes.
func (a *Arena) MaxAllocated() int { return max(maxSmall, a.maxAllocated) }

// NearlyFull reports whether the arena has reached the threshold for OnNearlyFull.
func (a *Arena) NearlyFull() bool { return !a.canExtend(nearUnits) }

// canExtend reports whether n more units fit at the end of the range, without using the reserve.
func (a *Arena) canExtend(n uint32) bool {
	to := a.end() + n
	return to <= a.limit-a.limit/reserveDivisor && a.commit(to)
}

func (a *Arena) hasRun(n uint32) bool { return a.findRun(n) != 0 || a.commit(a.end()+n) }

// end returns the first unit of the free space at the end of the range.
func (a *Arena) end() uint32 {
	top := uint32(len(a.units))
	if last := &a.units[top-1]; last.kind == unitFree {
		top -= last.n
	}
	return top
}

// commit makes the units below to accessible. It returns false if the range is too small or the operating system
// refuses.
func (a *Arena) commit(to uint32) bool {
	if to <= a.committed {
		return true
	}
	if to > a.limit {
		return false
	}
	to = min((to+commitUnits-1)/commitUnits*commitUnits, a.limit)
	if a.mem.commit(int64(a.committed)<<unitShift, int64(to)<<unitShift) != nil {
		return false
	}
	atomic.StoreUint32(&a.committed, to) // Peek reads it without the lock
	return true
}

// fail reports that n more units cannot be allocated. It does not return.
func (a *Arena) fail(n uint32) {
	reason := fmt.Sprintf("cannot allocate %.1f MiB in a shard that holds %d MiB of data and is limited to %d MiB",
		float64(n)/16, a.used>>20, a.limit>>4)
	if uint32(len(a.units))+n <= a.limit {
		reason = fmt.Sprintf("out of system memory for a shard that holds %d MiB of data", a.used>>20)
	}
	if a.OnFull != nil {
		a.OnFull(reason)
	}
	panic("arena: " + reason)
}
