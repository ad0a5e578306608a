package arena

import (
	"sync/atomic"
	"unsafe"
)

// Peek returns the address of byte off of block r, from which up to 64 bytes may be read without the owner's lock. It
// returns nil if these bytes are not all committed. The bytes may be arbitrary, so Peek is only useful for prefetching.
// The result may be dereferenced only if CanPeek is true.
func (a *Arena) Peek(r Ref, off uintptr) unsafe.Pointer {
	at := uintptr(r)*granule + off
	if at+64 > uintptr(atomic.LoadUint32(&a.committed))<<unitShift {
		return nil
	}
	return unsafe.Add(a.base, at)
}
