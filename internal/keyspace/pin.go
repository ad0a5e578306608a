package keyspace

import (
	"hash/crc32"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// PinnedBuffer is a string in an arena that can be read without the shard's lock. It stays unchanged until it is
// unpinned.
type PinnedBuffer struct {
	Bytes []byte

	shard int
	block *arena.Pin
	sum   uint32 // checksum of Bytes in the invariants build; 0 if they may change
}

// PinThreshold is the length in bytes above which pinning a string is cheaper than copying it.
const PinThreshold = 64 << 10

// Pin pins p until Unpin is called. ok is false unless p points into a block that can be pinned, in a shard that the
// worker has locked.
func (w *Worker) Pin(p []byte) (pin PinnedBuffer, ok bool) {
	for i, sh := range w.s.shards {
		if !w.holds(sh) {
			continue
		}
		if view, block := sh.a.Pin(p); block != nil {
			pin = PinnedBuffer{Bytes: view, shard: i, block: block}
			if invariants.Enabled {
				pin.sum = crc32.ChecksumIEEE(view)
			}
			return pin, true
		}
	}
	return pin, false
}

// PinForReceive allocates and pins a buffer of front+size bytes in k's shard, for receiving a command whose value
// starts at offset front. DB.SetString then stores the value without copying it. w must be inside the gate and hold no
// shard locks.
func (w *Worker) PinForReceive(k Key, front, size int) (pin PinnedBuffer, ok bool) {
	pin.shard = w.s.ShardOf(k)
	w.LockShard(pin.shard)
	defer w.Unlock()
	pin.Bytes, pin.block = w.s.shards[pin.shard].a.Receive(front, size)
	return pin, pin.block != nil
}

// Unpin releases a pinned buffer. w must be inside the gate and hold no shard locks.
func (w *Worker) Unpin(pin PinnedBuffer) {
	if invariants.Enabled && pin.sum != 0 && crc32.ChecksumIEEE(pin.Bytes) != pin.sum {
		panic("BUG: keyspace: a string was changed while it was pinned")
	}
	w.LockShard(pin.shard)
	pin.block.Unpin()
	w.Unlock()
}

// RetainedBytes returns the memory that is kept only because of the pin, after the key was changed or deleted. Several
// pins of the same string divide it evenly.
func (pin *PinnedBuffer) RetainedBytes() int {
	if n := pin.block.Retainers(); n != 0 {
		return len(pin.Bytes) / n
	}
	return 0
}
