package arena

import (
	"unsafe"

	"vermilion/internal/base/offheap"
)

// Large values can be received from a connection without copying. The connection pins a new block and reads the request
// directly into it. The part of the request before the value goes into the padding that precedes every huge block (a
// block above 64 KiB):
//
//	      | block
//	SET k | the value ................ | EX 10
//
// If the value is then passed to Store, Store adopts the block: it returns the block itself instead of a copy.
// Otherwise the block is freed when it is unpinned.

// Receive allocates and pins a receive buffer of prefixLen+size bytes, of which the last size bytes are in a new block.
// The block does not count toward Used until Store adopts it. The pin is nil if there is not enough space, prefixLen
// exceeds the padding, or size is 64 KiB or less.
func (a *Arena) Receive(prefixLen, size int) (buf []byte, pin *Pin) {
	if prefixLen > hugePadding || size <= maxSmall || (largeBlocksOnHeap && size >= minHeapBlock) || !a.CanAlloc(size) {
		return nil, nil
	}
	r := a.Alloc(size)
	pin = a.addPin(r)
	pin.receiving, pin.uncounted = true, a.Size(r)
	pin.freed.Store(true)
	a.Charge(-pin.uncounted)
	return unsafe.Slice((*byte)(unsafe.Add(a.Ptr(r), -prefixLen)), prefixLen+size), pin
}

// IsReceiving reports whether r is still pinned as a receive buffer. If so, the bytes after the value hold the rest of
// the request, and must not be overwritten.
func (a *Arena) IsReceiving(r Ref) bool { return a.IsPinned(r) && a.pins[r].receiving }

// Store returns a block that starts with the bytes of p, which must not be empty. It adopts the block if p was received
// into one, and otherwise copies p with offheap.Move.
func (a *Arena) Store(p []byte) Ref {
	if len(a.pins) != 0 {
		at := unsafe.Pointer(unsafe.SliceData(p))
		if pin := a.pins[a.blockOf(at)]; pin != nil && pin.uncounted != 0 && a.Ptr(pin.r) == at {
			pin.chargeBlock()
			pin.freed.Store(false)
			return pin.r
		}
	}
	r := a.Alloc(len(p))
	offheap.Move(a.View(r, len(p)), p)
	return r
}

// chargeBlock adds the size of a Receive block to Used.
func (pin *Pin) chargeBlock() {
	pin.a.Charge(pin.uncounted)
	pin.uncounted = 0
}
