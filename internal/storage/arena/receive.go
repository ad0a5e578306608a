package arena

import "unsafe"

// Large values can be received from a connection without copying. The connection pins a new block and reads the request
// directly into it. The bytes before the value go into the padding in front of the huge block:
//
//	      | block
//	SET k | the value ................ | EX 10
//
// If the value is then passed to Store, Store adopts the block. Otherwise the block is freed when it is unpinned.

// Receive allocates and pins a receive buffer of front+size bytes, of which the last size bytes are in a new block. The
// block does not count toward Used until Store adopts it. The pin is nil if there is not enough space, front exceeds
// the padding, or size is 64 KiB or less.
func (a *Arena) Receive(front, size int) (buf []byte, pin *Pin) {
	if front > hugePadding || size <= maxSmall || useOffArena && size >= minOffArena || !a.CanAlloc(size) {
		return nil, nil
	}
	r := a.Alloc(size)
	pin = a.addPin(r)
	pin.receiving, pin.uncounted = true, a.Size(r)
	pin.freed.Store(true)
	a.Charge(-pin.uncounted)
	return unsafe.Slice((*byte)(unsafe.Add(a.Ptr(r), -front)), front+size), pin
}

// IsReceiving reports whether r is still pinned as a receive buffer. If so, the connection also uses the bytes after
// the value.
func (a *Arena) IsReceiving(r Ref) bool { return a.IsPinned(r) && a.pins[r].receiving }

// Store returns a block that starts with the bytes of p, which must not be empty. It adopts the block if p was received
// into one, and otherwise copies p.
func (a *Arena) Store(p []byte) Ref {
	if len(a.pins) != 0 {
		at := unsafe.Pointer(unsafe.SliceData(p))
		if pin := a.pins[a.blockOf(at)]; pin != nil && pin.uncounted != 0 && a.Ptr(pin.r) == at {
			pin.count()
			pin.freed.Store(false)
			return pin.r
		}
	}
	r := a.Alloc(len(p))
	copy(a.View(r, len(p)), p)
	return r
}

// count adds the size of a Receive block to Used.
func (pin *Pin) count() {
	pin.a.Charge(pin.uncounted)
	pin.uncounted = 0
}
