package keyspace

import (
	"math/bits"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// Scan visits count entries from cursor on, fewer only at the end of the walk, and returns the cursor for the next
// call: 0 if there are no more entries. count is at least 1. A cursor names a part and a place in its table:
//
//	place in the part's table << log2(parts) | part
//
// so Redis's guarantee for SCAN holds: what is there from the first call to the last is returned. The cursor fits in
// table.CursorBits unless a table's bucket numbers need more, which takes more keys than it does in Redis. For that, a
// call visits more than count entries if the bits that are left cannot separate the last ones. visit is called under
// the shard's lock and may not change anything.
func (db *DB) Scan(w *Worker, cursor uint64, count int, visit func(e entry.Entry)) uint64 {
	partitionBits := db.s.partitionBits()
	i, page := int(cursor&db.s.mask), table.Page{Cursor: cursor >> partitionBits, Remaining: count, Reserved: partitionBits}
	for {
		had := i
		i = db.lockNextNonEmpty(w, i)
		if i == len(db.partitions) {
			return 0
		}
		if i != had {
			page.Cursor = 0
		}
		a := db.s.shard(i).a
		w.refs = db.partitions[i].keys.Page(a, &page, db.s.hash, w.refs[:0])
		for _, r := range w.refs {
			visit(entry.At(a, r))
		}
		w.Unlock()
		if page.Full {
			return page.Cursor<<partitionBits | uint64(i)
		}
		if page.Cursor == 0 {
			i += len(db.s.shards)
		}
	}
}

// partitionBits is the number of bits that a part's number takes in a cursor.
func (s *Space) partitionBits() uint8 { return uint8(bits.Len64(s.mask)) }

// ScanSlots is Scan for the slots of a cluster from one to the last, in their order. It begins at a place in the first
// slot, 0 being its start, and returns where the next call goes on: behind last if there are no more entries. The
// place leaves room for the slot's number in a cursor.
func (db *DB) ScanSlots(w *Worker, slot, last int, cursor uint64, count int, visit func(e entry.Entry)) (int, uint64) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	page := table.Page{Cursor: cursor, Remaining: count, Reserved: db.s.partitionBits()}
	for ; slot <= last; slot++ {
		w.LockSlot(slot)
		keys, a := &db.partitions[slot].keys, db.s.shard(slot).a
		for more := keys.Len() != 0; more; more = page.More() {
			w.refs = keys.Page(a, &page, db.s.hash, w.refs[:0])
			for _, r := range w.refs {
				visit(entry.At(a, r))
			}
		}
		w.Unlock()
		if page.Full {
			return slot, page.Cursor
		}
		page.Cursor = 0
	}
	return slot, 0
}

// lockNextNonEmpty locks the shard of the first part from i on that has keys, and returns that part; len(db.parts) if
// there is none, and then nothing is locked. The parts of a shard come one after the other, so those without keys,
// which are most of a cluster node's, are passed over under one lock. The part that follows part i is i plus the number
// of shards.
func (db *DB) lockNextNonEmpty(w *Worker, i int) int {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	shards := len(db.s.shards)
	for shard := i & (shards - 1); shard < shards; shard++ {
		w.LockShard(shard)
		for ; i < len(db.partitions); i += shards {
			if db.partitions[i].keys.Len() > 0 {
				return i
			}
		}
		w.Unlock()
		i = shard + 1
	}
	return len(db.partitions)
}

// Each visits every entry, one bucket at a time under its shard's lock, and stops when visit returns false. Entries
// that come or go meanwhile may be missed, the others are visited at least once.
func (db *DB) Each(w *Worker, visit func(e entry.Entry) bool) {
	for i, cursor := 0, uint64(0); ; {
		had := i
		i = db.lockNextNonEmpty(w, i)
		if i == len(db.partitions) {
			return
		}
		if i != had {
			cursor = 0
		}
		a := db.s.shard(i).a
		w.refs, cursor = db.partitions[i].keys.Walk(a, cursor, w.refs[:0])
		for _, r := range w.refs {
			if !visit(entry.At(a, r)) {
				w.Unlock()
				return
			}
		}
		w.Unlock()
		if cursor == 0 {
			i += len(db.s.shards)
		}
	}
}

// RandomKey appends the name of a random key to dst; ok is false if there is none. Expired keys are passed over, and
// removed where this server may.
func (db *DB) RandomKey(w *Worker, dst []byte) (name []byte, ok bool) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	for tries := 0; ; tries++ {
		i, n := db.randomPartition(w)
		if n == 0 {
			return dst, false
		}
		w.LockShard(i & (len(db.s.shards) - 1))
		a := db.s.shard(i).a
		r := db.partitions[i].keys.Random(a, w.Rng)
		if r == 0 || db.s.isHiddenSlot(i) {
			w.Unlock()
			continue
		}
		e := entry.At(a, r)
		absent := db.Expired(w, e)
		name = append(dst, e.Key()...)
		if absent {
			k := db.s.Key(name[len(dst):])
			e, p := db.find(k)
			db.dropExpired(w, k, e, p)
		}
		w.Unlock()
		// A replica may not remove what has expired: when all keys are like that one of them is as good as any.
		if !absent || db.s.expiry == ExpireHide && tries > 100 {
			return name, true
		}
	}
}

// randomPartition is a part chosen with a chance proportional to its number of keys, and the number of keys of the
// database, without those of hidden slots.
func (db *DB) randomPartition(w *Worker) (index, keys int) {
	keys = db.VisibleLen(w)
	if keys == 0 {
		return 0, 0
	}
	n := w.Rng.IntN(keys)
	for i := db.lockNextNonEmpty(w, 0); i < len(db.partitions); i = db.lockNextNonEmpty(w, i+len(db.s.shards)) {
		have := db.VisibleSlotLen(i)
		w.Unlock()
		if n < have {
			return i, keys
		}
		n -= have
	}
	return w.Rng.IntN(len(db.partitions)), keys // keys went meanwhile
}
