package keyspace

import (
	"hash/crc32"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/arena"
)

// Loan is a string that can be read without the lock of its shard, and stays as it was when it was lent.
type Loan struct {
	Bytes []byte

	shard int
	block *arena.Loan
	sum   uint32 // of Bytes; with the tag invariants
}

// LendFrom is the length in bytes beyond which it is worth while to lend a string instead of copying it.
const LendFrom = 64 << 10

// Lend lends p, a view of something in a shard that the worker has locked, so that it stays as it is until GiveBack. It
// says no if p is none, or can't be lent.
func (w *Worker) Lend(p []byte) (l Loan, ok bool) {
	for i, sh := range w.s.shards {
		if !w.holds(sh) {
			continue
		}
		if view, block := sh.a.Lend(p); block != nil {
			l = Loan{Bytes: view, shard: i, block: block}
			if invariants.Enabled {
				l.sum = crc32.ChecksumIEEE(view)
			}
			return l, true
		}
	}
	return l, false
}

// GiveBack ends a loan. The worker must be inside the gate, and hold no shard.
func (w *Worker) GiveBack(l Loan) {
	if invariants.Enabled && crc32.ChecksumIEEE(l.Bytes) != l.sum {
		panic("BUG: keyspace: a string was changed while it was lent")
	}
	w.LockShard(l.shard)
	l.block.Return()
	w.Unlock()
}

// Kept is how many bytes the loan keeps in memory that the keyspace needs no more. Loans of the same string share them.
func (l *Loan) Kept() int {
	if n := l.block.Keepers(); n != 0 {
		return len(l.Bytes) / n
	}
	return 0
}
