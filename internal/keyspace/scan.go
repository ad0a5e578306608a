package keyspace

import (
	"math/bits"
	"slices"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// Scan visits count entries starting at cursor, or fewer at the end, and returns the next cursor, which is 0 at the
// end. count must be at least 1. visit is called under the stripe's lock and must not change anything.
//
// As with SCAN in Redis, every key that exists from the first call to the last is visited. The cursor is
//
//	cursor within the partition's table << log2(partitions) | partition
//
// Many clients parse the cursor as a 32-bit integer, so it is kept within table.CursorBits bits. It is wider only if a
// table has too many buckets for that, which in Redis already happens with fewer keys. Because of the limited width,
// neighboring entries can have the same cursor. Scan cannot stop between such entries, so it may visit more than count
// entries. If there are partition overrides, it may visit one more, or fewer; see scan_overrides.go.
func (db *DB) Scan(w *Worker, cursor uint64, count int, visit func(e entry.Entry)) uint64 {
	if len(db.s.overrides) != 0 {
		return db.scanWithOverrides(w, cursor, count, visit)
	}
	partitionBits := db.s.partitionBits()
	i := int(cursor & db.s.mask)
	page := table.Page{
		Cursor: cursor >> partitionBits, Remaining: count, Reserved: partitionBits + db.s.ReservedCursorBits(),
	}
	for {
		prev := i
		i = db.lockNextNonEmpty(w, i)
		if i == len(db.partitions) {
			return 0
		}
		if i != prev {
			page.Cursor = 0
		}
		a := db.s.stripe(i).a
		w.refs = db.partitions[i].keys.Page(a, &page, db.s.hash, slices.Grow(w.refs[:0], table.BatchSize))
		for _, r := range w.refs {
			visit(entry.At(a, r))
		}
		w.Unlock()
		if page.Full {
			return page.Cursor<<partitionBits | uint64(i)
		}
		if page.Cursor == 0 {
			i += len(db.s.stripes)
		}
	}
}

// partitionBits returns the number of cursor bits that hold the partition.
func (s *Space) partitionBits() uint8 { return uint8(bits.Len64(s.mask)) }

// ScanSlots is like Scan, for the hash slots in [slot, lastSlot] in ascending order. cursor is the position within the
// first slot, or 0 for its start. ScanSlots returns the slot and cursor at which to continue; at the end, the returned
// slot is greater than lastSlot. The cursor is narrow enough that the caller can combine it with a slot number in
// table.CursorBits bits.
func (db *DB) ScanSlots(
	w *Worker, slot, lastSlot int, cursor uint64, count int, visit func(e entry.Entry),
) (int, uint64) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	page := table.Page{Cursor: cursor, Remaining: count, Reserved: db.s.partitionBits()}
	for ; slot <= lastSlot; slot++ {
		w.LockSlot(slot)
		keys, a := &db.partitions[slot].keys, db.s.stripe(slot).a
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

// lockNextNonEmpty returns the first non-empty partition at or after i, and locks its stripe. If there is none, it
// returns len(db.partitions) and locks nothing. Partitions are visited stripe by stripe, so the successor of i is i
// plus the number of stripes. This order lets one lock acquisition skip the many empty partitions of a cluster node.
func (db *DB) lockNextNonEmpty(w *Worker, i int) int {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	stripes := len(db.s.stripes)
	// The first stripe is locked even if it is empty, which makes the reply wait for the deletions that it reveals.
	for stripe := i & (stripes - 1); stripe < stripes; stripe = i {
		w.LockStripe(stripe)
		i = db.nextNonEmpty(i, keyTable)
		if i < len(db.partitions) {
			return i
		}
		w.Unlock()
		for i = stripe + 1; i < stripes && db.counts[i].published.Load() == 0; {
			i++
		}
	}
	return len(db.partitions)
}

// Each visits all entries, a few buckets per lock acquisition, until visit returns false. Entries that are added or
// deleted meanwhile may be missed; all others are visited at least once.
func (db *DB) Each(w *Worker, visit func(e entry.Entry) bool) {
	for i, cursor := 0, uint64(0); ; {
		prev := i
		i = db.lockNextNonEmpty(w, i)
		if i == len(db.partitions) {
			return
		}
		if i != prev {
			cursor = 0
		}
		keys, a := &db.partitions[i].keys, db.s.stripe(i).a
		w.refs, cursor = keys.Walk(a, cursor, w.refs[:0])
		for cursor != 0 && len(w.refs) < table.BatchSize {
			w.refs, cursor = keys.Walk(a, cursor, w.refs)
		}
		table.PrefetchEntries(a, w.refs)
		for _, r := range w.refs {
			if !visit(entry.At(a, r)) {
				w.Unlock()
				return
			}
		}
		w.Unlock()
		if cursor == 0 {
			i += len(db.s.stripes)
		}
	}
}

// RandomKey appends the name of a random key to dst. ok is false if there are no keys. RandomKey skips expired keys,
// and deletes them if this server is responsible for expiry.
func (db *DB) RandomKey(w *Worker, dst []byte) (name []byte, ok bool) {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	for tries := 0; ; tries++ {
		i, found := db.lockRandomPartition(w)
		if !found {
			return dst, false
		}
		a := db.s.stripe(i).a
		r := db.partitions[i].keys.Random(a, w.Rng)
		e := entry.At(a, r)
		absent, stays := db.Expired(w, e), false
		name = append(dst, e.Key()...)
		if absent {
			k := db.s.Key(name[len(dst):])
			e, p := db.find(k)
			stays = !db.dropExpired(w, k, e, p)
		}
		w.Unlock()
		// A replica cannot delete expired keys. If all keys seem to be expired, return one anyway, as Redis does.
		if !absent || (stays && tries > 100) {
			return name, true
		}
	}
}

// lockRandomPartition selects a partition with a probability proportional to its size, and locks its stripe. It does
// not select a slot that is hidden because of a migration (see Space.Hidden). If there are no visible keys, ok is false
// and nothing is locked.
func (db *DB) lockRandomPartition(w *Worker) (index int, ok bool) {
	for keys := db.Len(); keys != 0; keys = db.Len() { // repeats only if keys are deleted concurrently
		stripe, n := db.stripeOfKey(w.Rng.IntN(keys))
		w.LockStripe(stripe)
		if n >= db.counts[stripe].tables[keyTable].entries {
			w.Unlock()
			continue
		}
		index = db.partitionOfEntry(stripe, keyTable, n)
		if !db.s.isHiddenSlot(index) {
			return index, true
		}
		w.Unlock()
		return db.lockRandomVisibleSlot(w)
	}
	return 0, false
}

// stripeOfKey returns the stripe that holds the nth key of the database, and the key's number within that stripe.
func (db *DB) stripeOfKey(n int) (stripe, rest int) {
	for ; stripe < len(db.counts)-1; stripe++ {
		keys := int(db.counts[stripe].published.Load())
		if n < keys {
			break
		}
		n -= keys
	}
	return stripe, n
}

// lockRandomVisibleSlot is like lockRandomPartition, but examines every slot. Unlike repeated random choices, that ends
// even if all keys are hidden.
func (db *DB) lockRandomVisibleSlot(w *Worker) (slot int, ok bool) {
	for keys := db.VisibleLen(w); keys != 0; keys = db.VisibleLen(w) { // repeats only if keys are deleted concurrently
		n := w.Rng.IntN(keys)
		for i := db.lockNextNonEmpty(w, 0); i < len(db.partitions); i = db.lockNextNonEmpty(w, i+len(db.s.stripes)) {
			n -= db.VisibleSlotLen(i)
			if n < 0 {
				return i, true
			}
			w.Unlock()
		}
	}
	return 0, false
}
