package arena

import (
	"fmt"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// Ref names a block of an arena; 0 names none.
type Ref uint32

const (
	pageSize    = 4096
	noBlock     = 0xFFFF // end of a slab's list of free blocks
	commitUnits = 64     // the range is made accessible in steps of 4 MiB
	manySlabs   = 32     // with so many slabs of a class the next one gets all its pages at once: a small part of all
)

type unitKind uint8

const (
	unitUnused unitKind = iota // inside a free run or a huge block
	unitSlab                   // first unit of a slab
	unitBody                   // further unit of a slab; n = distance to the first
	unitHuge                   // first unit of a huge block; n = units, bump = pages
	unitFree                   // first or last unit of a free run; n = units
)

// unit is the record of one 64 KiB of the range.
type unit struct {
	kind  unitKind
	class uint8
	live  uint16 // blocks in use
	free  uint16 // granule offset of the first free block in the slab, noBlock at the end

	leaving bool   // the slab is being vacated and not among those with room
	touched bool   // all of the slab had memory when it was made
	bump    uint32 // granule offset up to which blocks were ever given out
	n       uint32
	next    uint32 // neighbours in the class's list of slabs with room, or in a bin of free runs; 0 = none
	prev    uint32
}

// Arena gives out blocks. It is not safe for concurrent use.
type Arena struct {
	// Attached is what the owner wants to find through the arena, which does not look at it.
	Attached any
	// Near is called under the owner's lock when there is so little room that HasRoom may say no. Full is called when
	// there is none for a block, and does not return. They may be nil.
	Near func()
	Full func(reason string)

	base unsafe.Pointer
	used int64

	elsewhere int64              // bytes; see Charge
	largest   int                // see Largest
	units     []unit             // up to top
	roomy     [numClasses]uint32 // per class: the first slab with room
	slabs     [numClasses]uint32 // per class: slabs
	bins      [numBins]uint32
	binned    uint32 // units in all bins

	marks   []uint64 // bit u: unit u is free and has its memory still
	marked  uint32   // bits that are set
	spare   uint32   // the least of marked since the last call of Spare
	reused  uint32   // units whose memory was used again since then
	busy    uint32   // as many as were used again between two calls of late
	purgeAt uint32   // unit from which Purge goes on
	leaving []uint32 // slabs that Vacate has chosen, some of them free again; see Settle

	loose     int64  // the least that was free in slabs since HasRoom has found no room elsewhere; 0: it has found some
	limit     uint32 // units in the range
	committed uint32 // units that may be touched
	mem       memory
	aside     map[Ref][]byte // see setsAside
	lent      map[Ref]*Loan
	loans     atomic.Int64 // readers of blocks in lent
	check     checker
}

// New reserves the range of an arena of size bytes, MaxSize at most unless Widen was called. The error names the
// system's reason when there is not so much address space left.
func New(size int64) (*Arena, error) {
	a := &Arena{}
	if size > largest() {
		return nil, fmt.Errorf("an arena can't have %d bytes", size)
	}
	if err := a.mem.reserve(size); err != nil {
		return nil, fmt.Errorf("reserve address space for an arena: %w", err)
	}
	a.base = a.mem.base()
	count(1)
	a.limit = uint32(min(size, a.mem.size()) >> unitShift)
	a.units = make([]unit, 1, 64) // unit 0 is never given out, so that Ref 0 is free to mean none
	return a, nil
}

// Release gives the whole range back to the system. The arena and every view into it are dead afterwards.
func (a *Arena) Release() error {
	if a.base != nil {
		count(-1)
	}
	heapAside.Add(-a.asideBytes())
	a.base, a.units, a.aside = nil, nil, nil
	return a.mem.release()
}

// Used is the number of bytes in blocks, as rounded by RoundUp.
func (a *Arena) Used() int64 { return a.used + a.elsewhere }

// Charge counts n more bytes as used, which the owner's values have elsewhere. They are no room that the arena lacks.
func (a *Arena) Charge(n int) { a.elsewhere += int64(n) }

// Mapped is the number of bytes of units that are in slabs and huge blocks or wait for Purge: an upper bound of the
// memory that the arena has of the system.
func (a *Arena) Mapped() int64 {
	return (int64(len(a.units))-1-int64(a.binned)+int64(a.marked))<<unitShift + a.asideBytes()
}

// Ptr is the address of a block.
func (a *Arena) Ptr(r Ref) unsafe.Pointer {
	if invariants.Enabled {
		a.check.live(r)
	}
	if setsAside && a.isAside(r) {
		return a.ptrAside(r)
	}
	return unsafe.Add(a.base, uintptr(r)*granule)
}

// Bytes is a view of the first n bytes of a block, with the rest of the block as capacity.
func (a *Arena) Bytes(r Ref, n int) []byte {
	return unsafe.Slice((*byte)(a.Ptr(r)), a.Size(r))[:n]
}

// View is Bytes without capacity beyond n: cheaper, for reading.
func (a *Arena) View(r Ref, n int) []byte { return unsafe.Slice((*byte)(a.Ptr(r)), n) }

// Populate readies a part of a block that will be written to soon, where the system can do that. It needs no lock.
func Populate(b []byte) {
	ahead := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % pageSize) // of the first whole page
	populatePages(b[min(ahead, len(b)):])
}

// Size is the number of bytes of a block, at least what was asked for.
func (a *Arena) Size(r Ref) int {
	if setsAside && a.isAside(r) {
		return len(a.aside[r])
	}
	u := &a.units[unitOf(r)]
	switch u.kind {
	case unitHuge:
		return hugeSize(u.bump)
	case unitSlab, unitBody:
		return int(classes[u.class].size)
	default:
		panic(fmt.Sprintf("BUG: arena: size of ref %#x, which is no block", uint32(r)))
	}
}

// Alloc returns a block of at least size bytes (size > 0), whose content is undefined. If there is no room for it, the
// process ends (Full), or a panic says so.
func (a *Arena) Alloc(size int) Ref {
	if size > maxSmall {
		return a.allocHuge(size)
	}
	c := classOf(size)
	ui := a.roomy[c]
	if ui == 0 {
		ui = a.newSlab(c)
	}
	u := &a.units[ui]
	cl := &classes[c]
	var off uint32
	r := refOf(ui)
	if u.free != noBlock {
		off = uint32(u.free)
		p := unsafe.Add(a.base, uintptr(r+Ref(off))*granule)
		u.free = *(*uint16)(p)
		if invariants.Enabled {
			a.check.unpoison(r+Ref(off), p, int(cl.size))
		}
	} else {
		off = u.bump
		u.bump += uint32(cl.granules)
	}
	u.live++
	if u.live == cl.blocks {
		a.unlinkRoomy(c, ui)
	}
	a.used += int64(cl.size)
	r += Ref(off)
	if invariants.Enabled {
		a.check.alloc(r, int(cl.size))
	}
	return r
}

// Free takes a block back. Views of it are dead, unless it is lent: see Lend.
func (a *Arena) Free(r Ref) {
	if len(a.lent) != 0 && a.freeLater(r) {
		return
	}
	if invariants.Enabled {
		a.check.free(r, a.Ptr(r))
	}
	if setsAside && a.isAside(r) {
		a.freeAside(r)
		return
	}
	ui := unitOf(r)
	u := &a.units[ui]
	switch u.kind {
	case unitBody:
		ui -= u.n
		u = &a.units[ui]
	case unitSlab:
	case unitHuge:
		a.used -= int64(hugeSize(u.bump))
		a.freeRun(ui, u.n)
		return
	default:
		panic(fmt.Sprintf("BUG: arena: free of ref %#x, which is no block", uint32(r)))
	}
	c := int(u.class)
	*(*uint16)(unsafe.Add(a.base, uintptr(r)*granule)) = u.free
	u.free = uint16(r - refOf(ui))
	a.used -= int64(classes[c].size)
	if u.live == classes[c].blocks {
		a.linkRoomy(c, ui)
	}
	u.live--
	if u.live == 0 && (u.leaving || u.next != 0 || u.prev != 0) { // the last slab of a class stays until Spare
		a.freeSlab(c, ui)
	}
}

// freeSlab takes an empty slab away from its class.
func (a *Arena) freeSlab(c int, ui uint32) {
	if !a.units[ui].leaving {
		a.unlinkRoomy(c, ui)
	}
	a.slabs[c]--
	a.freeRun(ui, uint32(classes[c].units))
}

// Realloc returns a block of at least size bytes that begins with the first keep bytes of r, which is freed
// when the block had to move. A block that is large enough stays if it is not more than twice too large.
func (a *Arena) Realloc(r Ref, keep, size int) Ref {
	have := a.Size(r)
	if size <= have && RoundUp(size) > have/2 {
		return r
	}
	if have > maxSmall && size > maxSmall && a.growHuge(r, size) {
		return r
	}
	if size <= have && !a.HasRest(size) { // nothing that becomes smaller may need what is left
		return r
	}
	n := a.Alloc(size)
	copy(a.View(n, min(keep, size)), a.View(r, min(keep, size)))
	a.Free(r)
	return n
}

func (a *Arena) newSlab(c int) uint32 {
	n := uint32(classes[c].units)
	ui := a.allocRun(n)
	had := a.unmark(ui, n)
	switch {
	case had && len(a.leaving) != 0: // what moves there is to need less memory than before
		a.mem.discard(int64(ui)<<unitShift, int64(n)<<unitShift)
		had = false
	case !had && a.slabs[c] >= manySlabs:
		populatePages(unsafe.Slice((*byte)(unsafe.Add(a.mem.base(), int64(ui)<<unitShift)), int64(n)<<unitShift))
	}
	a.slabs[c]++
	a.units[ui] = unit{kind: unitSlab, class: uint8(c), free: noBlock, touched: had}
	for i := uint32(1); i < n; i++ {
		a.units[ui+i] = unit{kind: unitBody, class: uint8(c), n: i}
	}
	a.linkRoomy(c, ui)
	return ui
}

func (a *Arena) linkRoomy(c int, ui uint32) {
	head := a.roomy[c]
	a.units[ui].next, a.units[ui].prev = head, 0
	if head != 0 {
		a.units[head].prev = ui
	}
	a.roomy[c] = ui
}

func (a *Arena) unlinkRoomy(c int, ui uint32) {
	u := &a.units[ui]
	if u.prev != 0 {
		a.units[u.prev].next = u.next
	} else {
		a.roomy[c] = u.next
	}
	if u.next != 0 {
		a.units[u.next].prev = u.prev
	}
	u.next, u.prev = 0, 0
}
