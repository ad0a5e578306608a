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

// A name can change its partition while it exists (see partitionOverride), so a scan that followed the tables could
// miss it. Scans therefore visit every name where its plain hash would put it. They skip an overridden name in the
// table that holds it, and find it through Space.overrideOrder instead.

// scanPosition orders cursors and hashes as a scan does: by partition, and then by the reversed low bits.
type scanPosition uint64

func positionIn(partition int, cursorOrHash uint64) scanPosition {
	return scanPosition(partition)<<32 | scanPosition(bits.Reverse32(uint32(cursorOrHash)))
}

// positionOf returns the position of a name whose plain hash is h.
func (s *Space) positionOf(h uint64) scanPosition { return positionIn(s.partitionOf(h), h) }

// orderOverride adds a plain hash to Space.overrideOrder or removes it, according to Space.overrides.
func (s *Space) orderOverride(h uint64) {
	i, listed := slices.BinarySearchFunc(s.overrideOrder, h, func(a, b uint64) int {
		return cmp.Or(cmp.Compare(s.positionOf(a), s.positionOf(b)), cmp.Compare(a, b))
	})
	switch _, overridden := s.overrides[h]; {
	case overridden && !listed:
		s.overrideOrder = slices.Insert(s.overrideOrder, i, h)
	case listed && !overridden:
		s.overrideOrder = slices.Delete(s.overrideOrder, i, i+1)
	}
}

// overridesBetween returns the plain hashes of the overridden names with a position in [from, to).
func (s *Space) overridesBetween(from, to scanPosition) []uint64 {
	compare := func(h uint64, p scanPosition) int { return cmp.Compare(s.positionOf(h), p) }
	start, _ := slices.BinarySearchFunc(s.overrideOrder, from, compare)
	n, _ := slices.BinarySearchFunc(s.overrideOrder[start:], to, compare)
	return s.overrideOrder[start : start+n]
}

// lockOverridden locks the stripe of the overridden name whose plain hash is h, and returns its Key.
func (s *Space) lockOverridden(w *Worker, h uint64) Key {
	k := Key{s.overrides[h].name, s.applyOverride(h)}
	w.LockStripe(s.StripeOf(k))
	return k
}

// maxScanSkips is the number of overridden names that a call of Scan may examine without visiting them. It is so high
// that a small database still takes only one call.
const maxScanSkips = 2 * maxOptionalOverrides

// scanWithOverrides is Scan for a keyspace that has overrides, and so one partition per stripe.
func (db *DB) scanWithOverrides(w *Worker, cursor uint64, count int, visit func(e entry.Entry)) uint64 {
	if invariants.Enabled {
		w.mustCoverDB(db)
	}
	partitionBits := db.s.partitionBits()
	page := table.Page{Cursor: cursor >> partitionBits, Reserved: partitionBits}
	for i, skips := int(cursor&db.s.mask), 0; i < len(db.partitions); {
		page.Remaining, page.Full = count, false
		visited, skipped := db.scanBucket(w, i, &page, visit)
		count, skips = count-visited, skips+skipped
		if skips >= maxScanSkips {
			count = 0
		}
		switch {
		case page.Full && count <= 0:
			return page.Cursor<<partitionBits | uint64(i)
		case !page.Full && page.Cursor == 0:
			i++
		}
	}
	return 0
}

// scanBucket visits keys from the range of positions that one bucket of partition i covers, and advances page. It sets
// page.Full if it stops before the end of that range.
func (db *DB) scanBucket(w *Worker, i int, page *table.Page, visit func(e entry.Entry)) (visited, skipped int) {
	s, a, start := db.s, db.s.stripe(i).a, *page
	w.LockStripe(i)
	w.refs = db.partitions[i].keys.Page(a, page, s.hash, w.refs[:0])
	from, to := positionIn(i, start.Cursor), positionIn(i, page.Cursor)
	if !page.Full && page.Cursor == 0 {
		to = positionIn(i+1, 0)
	}
	overridden := s.overridesBetween(from, to)
	if n, cursor := firstOverrides(overridden, start); n < len(overridden) {
		overridden, to = overridden[:n], positionIn(i, cursor)
		page.Cursor, page.Full = cursor, true
	}
	for _, r := range w.refs {
		e := entry.At(a, r)
		if h := maphash.Bytes(s.seed, e.Key()); s.partitionOf(h) == i && s.positionOf(h) < to {
			visit(e)
			visited++
		}
	}
	examined := len(w.refs) + len(overridden)
	w.Unlock()
	for _, h := range overridden {
		if e, _ := db.find(s.lockOverridden(w, h)); !e.IsNil() {
			visit(e)
			visited++
		}
		w.Unlock()
	}
	return visited, examined - visited
}

// firstOverrides returns how many of the overridden names in the range of a bucket to examine at once, and the cursor
// before the rest. The range of a small table can contain any number of them, so it takes only the first, together with
// those that no cursor can separate from it.
func firstOverrides(hashes []uint64, page table.Page) (n int, cursor uint64) {
	if page.Remaining <= 0 {
		return 0, page.Cursor
	}
	mask := uint64(1)<<(table.CursorBits-page.Reserved) - 1
	for i, h := range hashes {
		if h&mask != hashes[0]&mask {
			return i, h & mask
		}
	}
	return len(hashes), 0
}
