package arena

import (
	"sync/atomic"
	"unsafe"
)

// Where the range is a slice of Go's heap it is small, and one large value could fill it. So a large block is a slice
// of its own there. It is named as if it lay behind the range. Elsewhere setsAside is a constant false, and the
// compiler leaves all of this out.

// asideFrom is the size in bytes from which on a block is set aside: a small part of the range.
const asideFrom = 4 << 20

// heapAside is how many bytes are set aside in all arenas.
var heapAside atomic.Int64

func (a *Arena) allocAside(size int) Ref {
	if a.aside == nil {
		a.aside = map[Ref][]byte{}
	}
	u := a.limit
	for a.aside[refOf(u)] != nil {
		u++
	}
	r := refOf(u)
	b := make([]byte, RoundUp(size))
	a.aside[r] = b
	a.countAside(len(b))
	return r
}

func (a *Arena) freeAside(r Ref) {
	a.countAside(-len(a.aside[r]))
	delete(a.aside, r)
}

func (a *Arena) countAside(n int) {
	a.used += int64(n)
	heapAside.Add(int64(n))
}

// isAside says whether a block was set aside; ask only where setsAside is true.
func (a *Arena) isAside(r Ref) bool { return unitOf(r) >= a.limit }

func (a *Arena) ptrAside(r Ref) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(a.aside[r])) }

// asideOf is the block in which an address lies, if that was set aside, or else 0.
func (a *Arena) asideOf(p unsafe.Pointer) Ref {
	for r, b := range a.aside {
		if uintptr(p)-uintptr(unsafe.Pointer(unsafe.SliceData(b))) < uintptr(len(b)) {
			return r
		}
	}
	return 0
}

// asideBytes is the number of bytes that are set aside.
func (a *Arena) asideBytes() (n int64) {
	for _, b := range a.aside {
		n += int64(len(b))
	}
	return n
}
