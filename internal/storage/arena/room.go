package arena

import (
	"fmt"
	"sync/atomic"
)

// A command can't stop in the middle because an arena is full, so its owner asks before whether there is room for what
// the command brings. Most commands bring so little that they need not ask before the end of the range comes near.

const (
	nearUnits  = 160 // Near is called when less than 10 MiB remain that HasRoom may give away
	spareUnits = 96  // HasRoom leaves so much to commands that bring no data
	// HasRest leaves so much to deletions. A command may take half of that for slabs of the sizes that it needs.
	lastUnits = 32

	// HasRoom gives away all but one part in so many. That is for servers which can't refuse more: replicas, and those
	// that load their data again. They divide the keys over shards in another way.
	reservePart = 16
)

// HasRoom says whether size more bytes fit, in one block or in many, and beside them what a command may need.
func (a *Arena) HasRoom(size int) bool {
	if setsAside && size >= asideFrom {
		size = 0
	}
	n := unitsOf(size) + spareUnits
	if a.findRun(n) != 0 || a.reaches(n) {
		a.loose = 0
		return true
	}
	// There may be room in slabs that are in use: much of it, or as much as was freed since there was no other.
	held := int64(a.end()-1) << unitShift
	loose := held - a.used
	if a.loose == 0 || loose < a.loose {
		a.loose = loose
	}
	return size < unitSize && (loose > held/4 || loose-a.loose > 2*int64(size)) && a.hasRun((spareUnits+lastUnits)/2)
}

// HasRest is HasRoom for a command that brings no data, or for data that can't be refused.
func (a *Arena) HasRest(size int) bool {
	if setsAside && size >= asideFrom {
		size = 0
	}
	return a.hasRun(unitsOf(size) + lastUnits)
}

// Largest is a size in bytes that no block has ever exceeded.
func (a *Arena) Largest() int { return max(maxSmall, a.largest) }

// Ends says whether there is so little room that Near would be called.
func (a *Arena) Ends() bool { return !a.reaches(nearUnits) }

// reaches says whether HasRoom may give n more units away at the end of the range.
func (a *Arena) reaches(n uint32) bool {
	to := a.end() + n
	return to <= a.limit-a.limit/reservePart && a.open(to)
}

func (a *Arena) hasRun(n uint32) bool { return a.findRun(n) != 0 || a.open(a.end()+n) }

// end is the unit from which on all are free.
func (a *Arena) end() uint32 {
	top := uint32(len(a.units))
	if last := &a.units[top-1]; last.kind == unitFree {
		top -= last.n
	}
	return top
}

// open makes the units before to accessible and says whether the range, and the system, have so many.
func (a *Arena) open(to uint32) bool {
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
	atomic.StoreUint32(&a.committed, to) // for Peek
	return true
}

// fail ends the process, or panics, because n more units can't be had.
func (a *Arena) fail(n uint32) {
	reason := fmt.Sprintf("%.1f MiB do not fit into a shard that has %d MiB of data and can have %d",
		float64(n)/16, a.used>>20, a.limit>>4)
	if uint32(len(a.units))+n <= a.limit {
		reason = fmt.Sprintf("the system has no more memory for a shard that has %d MiB of data", a.used>>20)
	}
	if a.Full != nil {
		a.Full(reason)
	}
	panic("arena: " + reason)
}
