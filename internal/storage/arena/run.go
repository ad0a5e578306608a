package arena

import (
	"fmt"
	"math/bits"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// This file manages runs, which are sequences of adjacent 64 KiB units, and the huge blocks (above 64 KiB) that occupy
// them. Free runs are kept in bins: one for each length up to 63, and one for all longer runs. The first and last unit
// of a run store its length (boundary tags), so that a freed neighbor can be coalesced with it.
const numBins = 64

// hugePadding is the number of unused bytes in front of a huge block. It keeps large values from being page-aligned.
// AMD Zen 3 and Zen 4 copy nine times slower if the page offset of the destination is 1 to 31 bytes above that of the
// source. The kernel would hit this case when it copies a page-aligned value into a socket buffer, directly after a
// short reply header such as "$500000\r\n".
const hugePadding = 512

// unitsOf returns the number of units for a huge block of size bytes.
func unitsOf(size int) uint32 { return uint32((hugePadding + size + unitSize - 1) >> unitShift) }

// pagesOf returns the number of pages for a huge block of size bytes.
func pagesOf(size int) uint32 { return uint32((hugePadding + size + pageSize - 1) / pageSize) }

// hugeSize returns the usable size in bytes of a huge block with the given number of pages.
func hugeSize(pages uint32) int { return int(pages)*pageSize - hugePadding }

// hugeRef returns the ref of the huge block whose run starts at unit u.
func hugeRef(u uint32) Ref { return refOf(u) + Ref(hugePadding/granule) }

func binOf(n uint32) uint32 { return min(n, numBins) - 1 }

// allocRun allocates n adjacent units from the first free run that is long enough, or else from the end of the range.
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

// findRun returns the first unit of a free run of at least n units, or 0.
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

// takeAt allocates the n units starting at u, extending the used range if needed. It returns false if any of them is in
// use.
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

// takeRun allocates the first n units of the free run at u. The remainder stays free.
func (a *Arena) takeRun(u, n uint32) {
	total := a.units[u].n
	a.unlinkRun(u)
	a.units[u], a.units[u+total-1] = unit{}, unit{}
	if total > n {
		a.linkRun(u+n, total-n)
	}
}

// extend adds n units to the end of the used range.
func (a *Arena) extend(n uint32) {
	if !a.canExtend(n+nearUnits) && a.OnNearlyFull != nil {
		a.OnNearlyFull()
	}
	if !a.commit(uint32(len(a.units)) + n) {
		a.fail(n)
	}
	for range n {
		a.units = append(a.units, unit{})
	}
}

// freeRun frees the n units starting at u and coalesces them with free neighbors. They stay resident until Purge.
func (a *Arena) freeRun(u, n uint32) {
	a.markDirty(u, n)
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

// allocHuge implements Alloc for blocks that are too large for a slab.
func (a *Arena) allocHuge(size int) Ref {
	a.maxAllocated = max(a.maxAllocated, size)
	if largeBlocksOnHeap && size >= minHeapBlock {
		r := a.allocHeapBlock(size)
		if invariants.Enabled {
			a.check.alloc(r, a.Size(r))
		}
		return r
	}
	n := unitsOf(size)
	u := a.allocRun(n)
	pages := pagesOf(size)
	a.prepareHugePages(u, n, pages)
	a.units[u] = unit{kind: unitHuge, n: n, bump: pages}
	a.used += int64(hugeSize(pages))
	r := hugeRef(u)
	if invariants.Enabled {
		a.check.alloc(r, hugeSize(pages))
	}
	return r
}

// prepareHugePages prepares the n units starting at u for a huge block that uses their first numPages pages. These
// pages stay resident if they already are. The unused pages after them are returned to the operating system, unless
// they amount to at most an eighth of the block. So small a saving is not worthwhile, because purging a page costs as
// much as writing it.
func (a *Arena) prepareHugePages(u, n, numPages uint32) {
	used := int64(numPages) * pageSize
	rest := int64(n)<<unitShift - used
	if a.clearDirty(u, n) && rest > used/8 {
		a.mem.discard(int64(u)<<unitShift+used, rest)
	}
}

// resizeHuge tries to grow or shrink a huge block in place, and reports whether it succeeded.
func (a *Arena) resizeHuge(r Ref, size int) bool {
	if (largeBlocksOnHeap && (size >= minHeapBlock || a.isHeapBlock(r))) || a.IsPinned(r) {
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
		a.prepareHugePages(u+have, need-have, pages-have<<unitShift/pageSize)
	case need < have:
		a.freeRun(u+need, have-need)
	}
	if old := a.units[u].bump; pages < old {
		from := int64(u)<<unitShift + int64(pages)*pageSize
		a.mem.discard(from, min(int64(old-pages)*pageSize, int64(u+need)<<unitShift-from))
	}
	a.used += (int64(pages) - int64(a.units[u].bump)) * pageSize
	a.units[u].n = need
	a.units[u].bump = pages
	a.maxAllocated = max(a.maxAllocated, size)
	if invariants.Enabled {
		a.check.resize(r, hugeSize(pages))
	}
	return true
}

func (a *Arena) countDirty() (n uint32) {
	for _, w := range a.dirty {
		n += uint32(bits.OnesCount64(w))
	}
	return n
}

// Check verifies the arena's metadata and returns the first inconsistency. It is for tests.
func (a *Arena) Check() error {
	used := int64(0)
	numDirty := uint32(0)
	binned := uint32(0)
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
			if carved := u.bump / uint32(cl.granules); carved != uint32(u.live)+free {
				return fmt.Errorf("unit %d: %d blocks carved, %d in use, %d free", i, carved, u.live, free)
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
				if a.isDirty(i) {
					numDirty++
				}
			}
		default:
			return fmt.Errorf("unit %d: unexpected kind %d", i, u.kind)
		}
	}
	if all := a.countDirty(); all != numDirty || all != a.numDirty {
		return fmt.Errorf("%d units are dirty, %d of them in free runs, but numDirty is %d", all, numDirty, a.numDirty)
	}
	if binned != a.binned {
		return fmt.Errorf("%d units are free, but binned is %d", binned, a.binned)
	}
	used += a.heapBlockBytes()
	if used != a.used {
		return fmt.Errorf("used is %d, the blocks add up to %d", a.used, used)
	}
	return nil
}
