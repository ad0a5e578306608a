package arena

import (
	"fmt"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// Ref identifies a block in an arena by its offset in granules, which are normally 8 bytes. 0 is the nil ref.
type Ref uint32

const (
	pageSize    = 4096
	noBlock     = 0xFFFF // terminates a slab's free list
	commitUnits = 64     // address space is committed in steps of 4 MiB
	// once a size class has this many slabs, its new slabs are likely to fill up and are pre-faulted
	manySlabs = 32
)

type unitKind uint8

const (
	unitUnused unitKind = iota // interior unit of a free run or a huge block
	unitSlab                   // first unit of a slab
	unitBody                   // later unit of a slab; unit.n is the distance to the slab's first unit
	// first unit of a huge block (above 64 KiB); unit.n is its size in units, and unit.bump its size in pages
	unitHuge
	unitFree // first or last unit of a free run; unit.n is its size in units
)

// unit is the metadata for 64 KiB of the arena's address range. A run is a sequence of adjacent units.
type unit struct {
	kind  unitKind
	class uint8
	live  uint16 // allocated blocks
	free  uint16 // head of the slab's free list, as a granule offset, or noBlock

	evacuating bool   // defragmentation is emptying the slab, so it is not in the nonFull list
	resident   bool   // the whole slab was resident when it was created
	bump       uint32 // granule offset of the first block that has never been allocated
	n          uint32
	next       uint32 // next and prev link this unit into a list of non-full slabs or of free runs; 0 ends the list
	prev       uint32
}

// Arena is a slab allocator over a reserved address range. It is not safe for concurrent use.
type Arena struct {
	// Attached holds arbitrary data for the arena's owner. The arena does not use it.
	Attached any
	// OnNearlyFull is called when so little space is left that CanAlloc may return false. It runs under the lock that
	// guards the arena. OnFull is called when an allocation fails, and must not return. Both may be nil.
	OnNearlyFull func()
	OnFull       func(reason string)

	base unsafe.Pointer
	used int64

	charged      int64              // bytes accounted with Charge
	retired      int64              // see Retired
	numDirty     uint32             // number of dirty units
	numFresh     uint32             // see TakeFreshBytes
	maxAllocated int                // see MaxAllocated
	units        []unit             // indexed by unit number, up to the highest unit in use
	nonFull      [numClasses]uint32 // per class, the head of the list of slabs with free blocks
	slabs        [numClasses]uint32 // per class, the number of slabs
	bins         [numBins]uint32
	binned       uint32 // total number of units in the free runs, which bins lists by length

	dirty      []uint64 // bitmap of the dirty units: free but still resident
	minDirty   uint32   // minimum of numDirty since the last call of IdleBytes
	numReused  uint32   // dirty units reused since the last call of IdleBytes
	peakReused uint32   // decaying maximum of numReused
	purgeAt    uint32   // unit at which Purge resumes
	evacuating []uint32 // slabs chosen by BeginDefrag, some of which may have been freed since

	// minSlabFree is the lowest number of free bytes in slabs that CanAlloc has seen since the arena ran out of free
	// runs. It is 0 while there are free runs.
	minSlabFree int64
	limit       uint32        // size of the address range, in units
	quota       *atomic.Int64 // see SetQuota; nil if there is none
	committed   uint32        // number of accessible units
	mem         memory
	heapBlocks  map[Ref][]byte // large blocks that are separate Go slices; see heapblock.go
	pins        map[Ref]*Pin
	pinCount    atomic.Int64 // total reference count of all pins
	check       checker
}

// New reserves address space for an arena of size bytes, which must not exceed MaxSize unless Widen was called. It
// returns the operating system's error if the reservation fails.
func New(size int64) (*Arena, error) {
	a := &Arena{}
	if size > maxArenaSize() {
		return nil, fmt.Errorf("arena size %d exceeds the maximum", size)
	}
	if err := a.mem.reserve(size); err != nil {
		return nil, fmt.Errorf("reserve address space for an arena: %w", err)
	}
	a.base = a.mem.base()
	addLiveArenas(1)
	a.limit = uint32(min(size, a.mem.size()) >> unitShift)
	a.units = make([]unit, 1, 64) // unit 0 is never allocated, so that Ref 0 can be the nil ref
	return a, nil
}

// Release returns the whole address range to the operating system. The arena and all views into it become invalid.
func (a *Arena) Release() error {
	if a.base != nil {
		addLiveArenas(-1)
	}
	totalHeapBlockBytes.Add(-a.heapBlockBytes())
	a.base = nil
	a.units = nil
	a.heapBlocks = nil
	return a.mem.release()
}

// Used returns the total size of the allocated blocks, as rounded by RoundUp, plus the bytes added with Charge.
func (a *Arena) Used() int64 { return a.used + a.charged }

// Charge adds n bytes to Used, for memory that the owner's values hold outside the arena. It does not reduce the
// arena's capacity.
func (a *Arena) Charge(n int) { a.charged += int64(n) }

// Retired returns the part of Used that the owner has deleted, and that stays allocated only until a reader has
// finished with it. It consists of the freed blocks that are still pinned, and the bytes added with Retire.
func (a *Arena) Retired() int64 { return a.retired }

// Retire adds n bytes to Retired. The owner calls it again with -n when it frees them.
func (a *Arena) Retire(n int) { a.retired += int64(n) }

// Live returns the part of Used that is not retired.
func (a *Arena) Live() int64 { return a.Used() - a.retired }

// Mapped returns an upper bound on the arena's resident memory: the size of all slabs, huge blocks and unpurged free
// units.
func (a *Arena) Mapped() int64 {
	return (int64(len(a.units))-1-int64(a.binned)+int64(a.numDirty))<<unitShift + a.heapBlockBytes()
}

// Ptr returns the address of a block.
func (a *Arena) Ptr(r Ref) unsafe.Pointer {
	if invariants.Enabled {
		a.check.live(r)
	}
	if largeBlocksOnHeap && a.isHeapBlock(r) {
		return a.heapBlockPtr(r)
	}
	return unsafe.Add(a.base, uintptr(r)*granule)
}

// Bytes returns a view of the first n bytes of a block. The view's capacity is the size of the block.
func (a *Arena) Bytes(r Ref, n int) []byte {
	return unsafe.Slice((*byte)(a.Ptr(r)), a.Size(r))[:n]
}

// View is like Bytes, but cheaper because the capacity is n.
func (a *Arena) View(r Ref, n int) []byte { return unsafe.Slice((*byte)(a.Ptr(r)), n) }

// Populate pre-faults the pages of b, if the operating system supports that. It needs no lock.
func Populate(b []byte) {
	offset := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % pageSize) // offset of the first whole page
	populatePages(b[min(offset, len(b)):])
}

// Size returns the size of a block in bytes, which is at least the requested size.
func (a *Arena) Size(r Ref) int {
	if largeBlocksOnHeap && a.isHeapBlock(r) {
		return len(a.heapBlocks[r])
	}
	u := &a.units[unitOf(r)]
	switch u.kind {
	case unitHuge:
		return hugeSize(u.bump)
	case unitSlab, unitBody:
		return int(classes[u.class].size)
	default:
		panic(fmt.Sprintf("BUG: arena: size of ref %#x, which is not a block", uint32(r)))
	}
}

// Alloc returns an uninitialized block of at least size bytes. size must be positive. If the arena is full, Alloc calls
// OnFull, or panics if OnFull is nil.
func (a *Arena) Alloc(size int) Ref {
	if size > maxSmall {
		return a.allocHuge(size)
	}
	c := classOf(size)
	ui := a.nonFull[c]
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
		a.unlinkNonFull(c, ui)
	}
	a.used += int64(cl.size)
	r += Ref(off)
	if invariants.Enabled {
		a.check.alloc(r, int(cl.size))
	}
	return r
}

// Free frees a block and invalidates all views of it. A pinned block is freed when its last pin is released.
func (a *Arena) Free(r Ref) {
	if len(a.pins) != 0 && a.freeLater(r) {
		return
	}
	if invariants.Enabled {
		a.check.free(r, a.Ptr(r))
	}
	if largeBlocksOnHeap && a.isHeapBlock(r) {
		a.freeHeapBlock(r)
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
		panic(fmt.Sprintf("BUG: arena: free of ref %#x, which is not a block", uint32(r)))
	}
	c := int(u.class)
	*(*uint16)(unsafe.Add(a.base, uintptr(r)*granule)) = u.free
	u.free = uint16(r - refOf(ui))
	a.used -= int64(classes[c].size)
	if u.live == classes[c].blocks {
		a.linkNonFull(c, ui)
	}
	u.live--
	// Free an empty slab, unless it is the only non-full slab of its class. That slab is kept for the next allocation,
	// until IdleBytes frees it.
	if u.live == 0 && (u.evacuating || u.next != 0 || u.prev != 0) {
		a.freeSlab(c, ui)
	}
}

// freeSlab removes an empty slab from its class and frees its units.
func (a *Arena) freeSlab(c int, ui uint32) {
	if !a.units[ui].evacuating {
		a.unlinkNonFull(c, ui)
	}
	a.slabs[c]--
	a.freeRun(ui, uint32(classes[c].units))
}

// Realloc returns a block of at least size bytes that starts with the first keepLen bytes of r. If the block moves, r
// is freed. A block stays in place if it is large enough and less than twice as large as needed.
func (a *Arena) Realloc(r Ref, keepLen, size int) Ref {
	have := a.Size(r)
	if size <= have && RoundUp(size) > have/2 {
		return r
	}
	if have > maxSmall && size > maxSmall && a.resizeHuge(r, size) {
		return r
	}
	// Shrinking needs a new block. Keep the old block if the new one would use the space reserved for deletions.
	if size <= have && !a.CanAllocFromReserve(size) {
		return r
	}
	n := a.Alloc(size)
	copy(a.View(n, min(keepLen, size)), a.View(r, min(keepLen, size)))
	a.Free(r)
	return n
}

// newSlab creates a slab of size class c and returns its first unit.
func (a *Arena) newSlab(c int) uint32 {
	n := uint32(classes[c].units)
	ui := a.allocRun(n)
	resident := a.clearDirty(ui, n)
	switch {
	case resident && len(a.evacuating) != 0:
		// discard the old pages, because defragmentation is meant to reduce resident memory
		a.mem.discard(int64(ui)<<unitShift, int64(n)<<unitShift)
		resident = false
	case !resident && a.slabs[c] >= manySlabs:
		populatePages(unsafe.Slice((*byte)(unsafe.Add(a.mem.base(), int64(ui)<<unitShift)), int64(n)<<unitShift))
	}
	a.slabs[c]++
	a.units[ui] = unit{kind: unitSlab, class: uint8(c), free: noBlock, resident: resident}
	for i := uint32(1); i < n; i++ {
		a.units[ui+i] = unit{kind: unitBody, class: uint8(c), n: i}
	}
	a.linkNonFull(c, ui)
	return ui
}

func (a *Arena) linkNonFull(c int, ui uint32) {
	head := a.nonFull[c]
	a.units[ui].next, a.units[ui].prev = head, 0
	if head != 0 {
		a.units[head].prev = ui
	}
	a.nonFull[c] = ui
}

func (a *Arena) unlinkNonFull(c int, ui uint32) {
	u := &a.units[ui]
	if u.prev != 0 {
		a.units[u.prev].next = u.next
	} else {
		a.nonFull[c] = u.next
	}
	if u.next != 0 {
		a.units[u.next].prev = u.prev
	}
	u.next, u.prev = 0, 0
}
