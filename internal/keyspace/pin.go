package keyspace

import (
	"hash/crc32"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// PinnedBuffer is a string in an arena that can be read without the stripe's lock. It stays unchanged until it is
// unpinned.
type PinnedBuffer struct {
	Bytes []byte

	stripe int
	block  *arena.Pin
	sum    uint32 // checksum for detecting changes to Bytes in the invariants build; 0 if Bytes may be written
}

// PinThreshold is the length in bytes above which pinning a string is cheaper than copying it.
const PinThreshold = arena.PinThreshold

// Pin keeps the bytes of p in memory until Unpin is called. They stay unchanged only if their data type copies a pinned
// block before it writes; see package types. Pin succeeds if p is longer than PinThreshold and points into an arena
// whose stripe the worker has locked.
func (w *Worker) Pin(p []byte) (pin PinnedBuffer, ok bool) {
	if len(p) <= PinThreshold {
		return pin, false
	}
	for i, st := range w.s.stripes {
		if !w.holds(st) {
			continue
		}
		if view, block := st.a.Pin(p); block != nil {
			pin = PinnedBuffer{Bytes: view, stripe: i, block: block}
			if invariants.Enabled {
				pin.sum = crc32.ChecksumIEEE(view)
			}
			return pin, true
		}
	}
	return pin, false
}

// PinForReceive allocates and pins a buffer of valueOffset+size bytes in k's stripe. The caller reads a command from
// the network into the buffer, with the command's value starting at valueOffset. DB.SetString can then store that value
// without copying it. w must be inside the gate and hold no stripe locks.
func (w *Worker) PinForReceive(k Key, valueOffset, size int) (pin PinnedBuffer, ok bool) {
	pin.stripe = w.s.StripeOf(k)
	w.LockStripe(pin.stripe)
	defer w.Unlock()
	pin.Bytes, pin.block = w.s.stripes[pin.stripe].a.Receive(valueOffset, size)
	return pin, pin.block != nil
}

// Unpin releases a pinned buffer. w must be inside the gate and hold no stripe locks.
func (w *Worker) Unpin(pin PinnedBuffer) {
	if invariants.Enabled && pin.sum != 0 && crc32.ChecksumIEEE(pin.Bytes) != pin.sum {
		panic("BUG: keyspace: a string was changed while it was pinned")
	}
	w.LockStripe(pin.stripe)
	pin.block.Unpin()
	w.Unlock()
}

// RetainedBytes returns the pin's share of its value if the key has been changed or deleted, and otherwise 0. The value
// is divided equally among its pins. A short range of a string keeps the whole string in memory.
func (pin *PinnedBuffer) RetainedBytes() int {
	if n := pin.block.Retainers(); n != 0 {
		return pin.block.RetiredSize() / n
	}
	return 0
}
