package arena

import (
	"fmt"
	"math/bits"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// Free runs of units are kept in bins: one for each length up to 63, the last one for all that is longer. The
// first and the last unit of a run record its length, so that a neighbour finds it when it becomes free.
const numBins = 64

// hugeLead is how many bytes of its run a huge block leaves unused in front. AMD's Zen 3 and 4 copy nine times slower
// if the destination lies 1 to 31 bytes further into its page than the source. That is what the kernel does with a
// value at the start of a page, which a reply has behind a header such as "$500000\r\n".
const hugeLead = 512

// unitsOf is the number of units that hold a huge block of size bytes.
func unitsOf(size int) uint32 { return uint32((hugeLead + size + unitSize - 1) >> unitShift) }

// pagesOf is the number of pages that hold a huge block of size bytes.
func pagesOf(size int) uint32 { return uint32((hugeLead + size + pageSize - 1) / pageSize) }

// hugeSize is the size in bytes of a huge block that has so many pages.
func hugeSize(pages uint32) int { return int(pages)*pageSize - hugeLead }

// hugeRef is the huge block whose run begins with unit u.
func hugeRef(u uint32) Ref { return refOf(u) + Ref(hugeLead/granule) }

func binOf(n uint32) uint32 { return min(n, numBins) - 1 }

// allocRun takes n adjacent units: the first run that is long enough, else new ones at the end of the range.
func (a *Arena) allocRun(n uint32) uint32 {
	u := a.findRun(n)
	if u != 0 {
		a.takeRun(u, n)
	} else {
		u = a.end()
		a.takeAt(u, n)
	}
	return u
}

// findRun is a free run of at least n units, or 0.
func (a *Arena) findRun(n uint32) uint32 {
	for b := binOf(n); b < numBins; b++ {
		for u := a.bins[b]; u != 0; u = a.units[u].next {
			if a.units[u].n >= n {
				return u
			}
		}
	}
	return 0
}

// takeAt takes n units at u if they are free, or if no unit from u on is in use.
func (a *Arena) takeAt(u, n uint32) bool {
	top, free := uint32(len(a.units)), uint32(0)
	if u < top {
		if a.units[u].kind != unitFree {
			return false
		}
		free = a.units[u].n
	}
	switch {
	case free >= n:
		a.takeRun(u, n)
	case u+free < top:
		return false
	default:
		if free > 0 {
			a.takeRun(u, free)
		}
		a.extend(n - free)
	}
	return true
}

// takeRun unlinks the free run at u and gives back what is beyond n units.
func (a *Arena) takeRun(u, n uint32) {
	total := a.units[u].n
	a.unlinkRun(u)
	a.units[u], a.units[u+total-1] = unit{}, unit{}
	if total > n {
		a.linkRun(u+n, total-n)
	}
}

func (a *Arena) extend(n uint32) {
	if !a.reaches(n+nearUnits) && a.Near != nil {
		a.Near()
	}
	if !a.open(uint32(len(a.units)) + n) {
		a.fail(n)
	}
	for range n {
		a.units = append(a.units, unit{})
	}
}

// freeRun makes n units at u free and joins them with free neighbours. Their memory stays until Purge.
func (a *Arena) freeRun(u, n uint32) {
	a.mark(u, n)
	for i := u; i < u+n; i++ {
		a.units[i] = unit{}
	}
	if a.units[u-1].kind == unitFree {
		m := a.units[u-1].n
		u -= m
		n += m
		a.unlinkRun(u)
		a.units[u+m-1] = unit{}
	}
	if end := u + n; end < uint32(len(a.units)) && a.units[end].kind == unitFree {
		m := a.units[end].n
		a.unlinkRun(end)
		a.units[end] = unit{}
		n += m
	}
	a.linkRun(u, n)
}

func (a *Arena) linkRun(u, n uint32) {
	b := binOf(n)
	head := a.bins[b]
	a.units[u+n-1] = unit{kind: unitFree, n: n}
	a.units[u] = unit{kind: unitFree, n: n, next: head}
	if head != 0 {
		a.units[head].prev = u
	}
	a.bins[b] = u
	a.binned += n
}

func (a *Arena) unlinkRun(ui uint32) {
	u := &a.units[ui]
	a.binned -= u.n
	if u.prev != 0 {
		a.units[u.prev].next = u.next
	} else {
		a.bins[binOf(u.n)] = u.next
	}
	if u.next != 0 {
		a.units[u.next].prev = u.prev
	}
}

func (a *Arena) allocHuge(size int) Ref {
	a.largest = max(a.largest, size)
	if setsAside && size >= asideFrom {
		r := a.allocAside(size)
		if invariants.Enabled {
			a.check.alloc(r, a.Size(r))
		}
		return r
	}
	n := unitsOf(size)
	u := a.allocRun(n)
	pages := pagesOf(size)
	a.claim(u, n, pages)
	a.units[u] = unit{kind: unitHuge, n: n, bump: pages}
	a.used += int64(hugeSize(pages))
	r := hugeRef(u)
	if invariants.Enabled {
		a.check.alloc(r, hugeSize(pages))
	}
	return r
}

// claim takes n units at u, which were free, for a huge block or for more of it, which uses the first pages of them.
// These pages keep their memory, if they have any. The memory of the other pages, which is not counted as used, goes
// back to the system unless it is little beside the block: giving it back takes as long as writing it.
func (a *Arena) claim(u, n, pages uint32) {
	used := int64(pages) * pageSize
	rest := int64(n)<<unitShift - used
	if a.unmark(u, n) && rest > used/8 {
		a.mem.discard(int64(u)<<unitShift+used, rest)
	}
}

// growHuge enlarges or shrinks a huge block in place when the units behind it allow.
func (a *Arena) growHuge(r Ref, size int) bool {
	if setsAside && (size >= asideFrom || a.isAside(r)) || a.Lent(r) {
		return false
	}
	u := unitOf(r)
	have := a.units[u].n
	need := unitsOf(size)
	pages := pagesOf(size)
	switch {
	case need > have:
		if !a.takeAt(u+have, need-have) {
			return false
		}
		a.claim(u+have, need-have, pages-have<<unitShift/pageSize)
	case need < have:
		a.freeRun(u+need, have-need)
	}
	if old := a.units[u].bump; pages < old {
		from := int64(u)<<unitShift + int64(pages)*pageSize
		a.mem.discard(from, min(int64(old-pages)*pageSize, int64(u+need)<<unitShift-from))
	}
	a.used += (int64(pages) - int64(a.units[u].bump)) * pageSize
	a.units[u].n, a.units[u].bump, a.largest = need, pages, max(a.largest, size)
	if invariants.Enabled {
		a.check.resize(r, hugeSize(pages))
	}
	return true
}

func (a *Arena) countMarks() (n uint32) {
	for _, w := range a.marks {
		n += uint32(bits.OnesCount64(w))
	}
	return n
}

// Check walks the arena's books and reports the first contradiction. It is for tests.
func (a *Arena) Check() error {
	used, marked, binned := int64(0), uint32(0), uint32(0)
	for i := uint32(1); i < uint32(len(a.units)); {
		u := &a.units[i]
		switch u.kind {
		case unitSlab:
			cl := &classes[u.class]
			used += int64(u.live) * int64(cl.size)
			free := uint32(0)
			for off := u.free; off != noBlock; free++ {
				p := unsafe.Add(a.base, uintptr(i)<<unitShift+uintptr(off)*granule)
				off = *(*uint16)(p)
				if free > uint32(cl.blocks) {
					return fmt.Errorf("unit %d: the list of free blocks is a loop", i)
				}
			}
			if given := u.bump / uint32(cl.granules); given != uint32(u.live)+free {
				return fmt.Errorf("unit %d: %d blocks given out, %d in use, %d free", i, given, u.live, free)
			}
			i += uint32(cl.units)
		case unitHuge:
			used += int64(hugeSize(u.bump))
			i += u.n
		case unitFree:
			if a.units[i+u.n-1].n != u.n {
				return fmt.Errorf("unit %d: free run of %d units has another length at its end", i, u.n)
			}
			binned += u.n
			for end := i + u.n; i < end; i++ {
				if a.isMarked(i) {
					marked++
				}
			}
		default:
			return fmt.Errorf("unit %d: unexpected kind %d", i, u.kind)
		}
	}
	if all := a.countMarks(); all != marked || all != a.marked {
		return fmt.Errorf("%d units are marked as free with memory, %d of them in free runs, counted are %d", all, marked, a.marked)
	}
	if binned != a.binned {
		return fmt.Errorf("%d units are free, counted are %d", binned, a.binned)
	}
	used += a.asideBytes()
	if used != a.used {
		return fmt.Errorf("used is %d, the blocks add up to %d", a.used, used)
	}
	return nil
}
