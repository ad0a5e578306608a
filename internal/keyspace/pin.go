package keyspace

import (
	"hash/crc32"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// PinnedBuffer is a string that can be read without the lock of its shard, and stays as it was when it was lent.
type PinnedBuffer struct {
	Bytes []byte

	shard int
	block *arena.Pin
	sum   uint32 // of Bytes, with the tag invariants; 0: they may change
}

// PinThreshold is the length in bytes beyond which it is worth while to lend a string instead of copying it.
const PinThreshold = 64 << 10

// Pin lends p, a view of something in a shard that the worker has locked, so that it stays as it is until Unpin. It
// says no if p is none, or can't be lent.
func (w *Worker) Pin(p []byte) (l PinnedBuffer, ok bool) {
	for i, sh := range w.s.shards {
		if !w.holds(sh) {
			continue
		}
		if view, block := sh.a.Pin(p); block != nil {
			l = PinnedBuffer{Bytes: view, shard: i, block: block}
			if invariants.Enabled {
				l.sum = crc32.ChecksumIEEE(view)
			}
			return l, true
		}
	}
	return l, false
}

// PinForReceive lends room for front bytes and for size more, at the beginning of which a string for the key k is about
// to arrive. DB.SetString does not copy a string that lies there. The worker must be inside the gate, and hold no
// shard.
func (w *Worker) PinForReceive(k Key, front, size int) (l PinnedBuffer, ok bool) {
	l.shard = w.s.ShardOf(k)
	w.LockShard(l.shard)
	defer w.Unlock()
	l.Bytes, l.block = w.s.shards[l.shard].a.Receive(front, size)
	return l, l.block != nil
}

// Unpin ends a loan. The worker must be inside the gate, and hold no shard.
func (w *Worker) Unpin(l PinnedBuffer) {
	if invariants.Enabled && l.sum != 0 && crc32.ChecksumIEEE(l.Bytes) != l.sum {
		panic("BUG: keyspace: a string was changed while it was lent")
	}
	w.LockShard(l.shard)
	l.block.Unpin()
	w.Unlock()
}

// RetainedBytes is how many bytes the loan keeps in memory that the keyspace needs no more. Loans of the same string
// share them.
func (l *PinnedBuffer) RetainedBytes() int {
	if n := l.block.Retainers(); n != 0 {
		return len(l.Bytes) / n
	}
	return 0
}
