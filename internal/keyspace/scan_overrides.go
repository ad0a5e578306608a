package keyspace

import (
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// This file implements SCAN for a keyspace with partition overrides; read partition_override.go first.
//
// SCAN must return every key that exists for the whole scan. It walks the partitions in order, but an override can move
// a name from a partition that is still ahead to one that is already done:
//
//	SCAN ...           has finished the partitions 0 to 4; "live" is in partition 9, which its hash selects
//	RENAME tmp live    the large value of "tmp" stays in partition 3, so "live" is now stored there
//	SCAN ...           does not find "live" in the table of partition 9
//
// A scan therefore visits each name at the position that its plain hash (the hash without any override) gives it,
// wherever it is stored. It merges two sources: the table of the partition, without the names that an override has
// put there, and Space.overrideOrder, which lists the overridden names by position. In the example, the scan finds
// "live" in that list when it passes through partition 9.

// A scanPosition says how far into a scan a cursor or a hash is. The high half is the partition. The low half is the
// cursor or hash with its bits reversed, because a table is scanned in reverse binary order, as in Redis.
type scanPosition uint64

func positionIn(partition int, cursorOrHash uint64) scanPosition {
	return scanPosition(partition)<<32 | scanPosition(bits.Reverse32(uint32(cursorOrHash)))
}

// positionOf returns the position of a name whose plain hash is h.
func (s *Space) positionOf(h uint64) scanPosition { return positionIn(s.partitionOf(h), h) }

// updateOverrideOrder must be called after the override for the plain hash h has been set or removed. It makes the same
// change in Space.overrideOrder.
func (s *Space) updateOverrideOrder(h uint64) {
	i, listed := slices.BinarySearchFunc(s.overrideOrder, h, func(a, b uint64) int {
		return cmp.Or(cmp.Compare(s.positionOf(a), s.positionOf(b)), cmp.Compare(a, b))
	})
	_, overridden := s.overrides[h]
	switch {
	case overridden && !listed:
		s.overrideOrder = slices.Insert(s.overrideOrder, i, h)
	case listed && !overridden:
		s.overrideOrder = slices.Delete(s.overrideOrder, i, i+1)
	}
}

// overridesBetween returns the plain hashes of the overridden names with a position in [from, to), in scan order.
func (s *Space) overridesBetween(from, to scanPosition) []uint64 {
	compare := func(h uint64, p scanPosition) int { return cmp.Compare(s.positionOf(h), p) }
	start, _ := slices.BinarySearchFunc(s.overrideOrder, from, compare)
	n, _ := slices.BinarySearchFunc(s.overrideOrder[start:], to, compare)
	return s.overrideOrder[start : start+n]
}

// lockOverridden locks the stripe that stores the overridden name whose plain hash is h, and returns its Key.
func (s *Space) lockOverridden(w *Worker, h uint64) Key {
	k := Key{s.overrides[h].name, s.applyOverride(h)}
	w.LockStripe(s.StripeOf(k))
	return k
}

// maxScanSkips bounds the work of one call of Scan. Overrides are shared by all databases and outlive their keys, so a
// call can examine many names without finding a key. It returns early after this many. The limit is high enough that a
// small database is still scanned in one call.
const maxScanSkips = 2 * maxOptionalOverrides

// scanWithOverrides is Scan for a keyspace that has overrides. That is never a cluster node's, so each stripe has one
// partition, and both have the same index.
func (db *DB) scanWithOverrides(w *Worker, cursor uint64, count int, visit func(e entry.Entry)) uint64 {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	partitionBits := db.s.partitionBits()
	partition := int(cursor & db.s.mask)
	page := table.Page{Cursor: cursor >> partitionBits, Reserved: partitionBits + db.s.ReservedCursorBits()}
	skips := 0
	for partition < len(db.partitions) {
		page.Remaining, page.Full = count, false
		visited, skipped := db.scanBucket(w, partition, &page, visit)
		count -= visited
		skips += skipped
		if skips >= maxScanSkips {
			count = 0
		}
		// With a count of 0, the loop goes on up to the next name, so that a scan with no more names ends at once.
		switch {
		case page.Full && count <= 0:
			return page.Cursor<<partitionBits | uint64(partition)
		case !page.Full && page.Cursor == 0:
			partition++
		}
	}
	return 0
}

// scanBucket visits the keys whose positions lie between page.Cursor and the end of a bucket in the partition's
// table, and advances page. It sets page.Full if it stops before that end. It returns the number of keys that it has
// visited, and the number of other names that it has examined.
func (db *DB) scanBucket(
	w *Worker, partition int, page *table.Page, visit func(e entry.Entry),
) (visited, skipped int) {
	s, a, start := db.s, db.s.stripe(partition).a, *page
	w.LockStripe(partition)

	// The table decides on the range of positions [from, to). Overridden names in it may shorten it.
	w.refs = db.partitions[partition].keys.Page(a, page, s.hash, w.refs[:0])
	from, to := positionIn(partition, start.Cursor), positionIn(partition, page.Cursor)
	if !page.Full && page.Cursor == 0 { // that was the last bucket
		to = positionIn(partition+1, 0)
	}
	overridden := s.overridesBetween(from, to)
	if n, next := limitOverrides(overridden, start); n < len(overridden) {
		overridden, to = overridden[:n], positionIn(partition, next)
		page.Cursor, page.Full = next, true
	}

	for _, r := range w.refs {
		e := entry.At(a, r)
		h := maphash.Bytes(s.seed, e.Key())
		isOverridden := s.partitionOf(h) != partition
		if !isOverridden && s.positionOf(h) < to {
			visit(e)
			visited++
		}
	}
	examined := len(w.refs) + len(overridden)
	w.Unlock()

	for _, h := range overridden {
		k := s.lockOverridden(w, h)
		if e, _ := db.find(k); !e.IsNil() {
			visit(e)
			visited++
		}
		w.Unlock()
	}
	return visited, examined - visited
}

// limitOverrides returns how many of the overridden names in a bucket's range scanBucket examines in one call. If that
// is not all of them, next is the cursor at which the rest begins. hashes are their plain hashes, in scan order.
//
// A small table has few buckets, so one bucket's range can contain any number of such names. To respect COUNT, a call
// normally takes just one. But a cursor holds only the low bits of a hash, and cannot point between two names whose
// hashes agree in those bits. Such names are taken together.
func limitOverrides(hashes []uint64, page table.Page) (n int, next uint64) {
	if page.Remaining <= 0 {
		return 0, page.Cursor
	}
	cursorMask := uint64(1)<<(table.CursorBits-page.Reserved) - 1
	for i, h := range hashes {
		if h&cursorMask != hashes[0]&cursorMask {
			return i, h & cursorMask
		}
	}
	return len(hashes), 0
}
