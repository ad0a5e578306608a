package arena

import (
	"sync/atomic"
	"unsafe"
)

// When the address range is a Go slice (see memory_heap.go), it is small enough for one large value to fill it. Large
// blocks are therefore allocated off-arena, as separate slices, and get refs beyond the end of the range. In all other
// builds useOffArena is the constant false, and the compiler removes this code.

// minOffArena is the size in bytes from which a block is allocated off-arena.
const minOffArena = 4 << 20

// totalOffArena is the size in bytes of the off-arena blocks of all arenas.
var totalOffArena atomic.Int64

func (a *Arena) allocOffArena(size int) Ref {
	if a.offArena == nil {
		a.offArena = map[Ref][]byte{}
	}
	u := a.limit
	for a.offArena[refOf(u)] != nil {
		u++
	}
	r := refOf(u)
	b := make([]byte, RoundUp(size))
	a.offArena[r] = b
	a.countOffArena(len(b))
	return r
}

func (a *Arena) freeOffArena(r Ref) {
	a.countOffArena(-len(a.offArena[r]))
	delete(a.offArena, r)
}

func (a *Arena) countOffArena(n int) {
	a.used += int64(n)
	totalOffArena.Add(int64(n))
}

// isOffArena reports whether r is an off-arena block. It is only meaningful if useOffArena is true.
func (a *Arena) isOffArena(r Ref) bool { return unitOf(r) >= a.limit }

func (a *Arena) offArenaPtr(r Ref) unsafe.Pointer {
	return unsafe.Pointer(unsafe.SliceData(a.offArena[r]))
}

// offArenaBlockOf returns the off-arena block that contains address p, or 0.
func (a *Arena) offArenaBlockOf(p unsafe.Pointer) Ref {
	for r, b := range a.offArena {
		if uintptr(p)-uintptr(unsafe.Pointer(unsafe.SliceData(b))) < uintptr(len(b)) {
			return r
		}
	}
	return 0
}

// offArenaBytes returns the total size of the arena's off-arena blocks.
func (a *Arena) offArenaBytes() (n int64) {
	for _, b := range a.offArena {
		n += int64(len(b))
	}
	return n
}
