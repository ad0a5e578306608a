package table

import (
	"math/bits"
	"slices"

	"vermilion/internal/storage/arena"
)

// Page is the state of one call of a command such as SCAN. It covers up to p.Remaining entries starting at p.Cursor, in
// bit-reversed hash order. A page can end in the middle of a bucket, so it is never much larger than the client
// requested:
//
//	for more := true; more; more = p.More() {
//		refs = t.Page(a, &p, hash, refs[:0])
//		...
//	}
type Page struct {
	// position of the next entry; 0 at the start of a scan; after a call, 0 ends the scan unless Full is set
	Cursor    uint64
	Remaining int  // number of entries that still fit in the page
	Full      bool // the page has ended before the entry at Cursor, which did not fit

	// Reserved is the number of bits, out of CursorBits, that the caller needs for its own use in the client's cursor.
	Reserved uint8
}

// CursorBits is the width of the cursors that clients get. Many programs parse a cursor as a signed 32-bit integer,
// which works with Redis because its cursors are bucket numbers and therefore small. A cursor exceeds this width only
// if the table's bucket numbers need more bits than Page.Reserved leaves, or if the caller adds more than it reserves.
const CursorBits = 31

// More reports whether the page needs another call of Table.Page.
func (p *Page) More() bool { return !p.Full && p.Cursor != 0 }

// BatchSize is a capacity for the result of Table.Page with which the cache misses of reading the entries overlap well.
const BatchSize = 128

// Page appends the entries from p.Cursor on to dst, which must be empty, and advances p. It stops when the page is
// full, or after a bucket if dst may lack the capacity for another. The table may change between calls, as with Walk. A
// cursor cannot point between entries whose hashes agree in all the bits that it can hold, so such entries are returned
// together, even if they exceed the page size. Page prefetches the entries.
func (t *Table) Page(a *arena.Arena, p *Page, hash Hash, dst []arena.Ref) []arena.Ref {
	if t.size == 0 {
		p.Cursor = 0
		return dst
	}
	for room := min(cap(dst), BatchSize); ; {
		i, mask := t.cursorBucket(p.Cursor)
		if p.Remaining > 2*Slots {
			t.prefetchAhead(a, i)
		}
		had := len(dst)
		dst = appendChain(a, t.bucket(a, i), dst)
		if i != uint32(p.Cursor) || len(dst)-had > p.Remaining {
			PrefetchEntries(a, dst[had:])
			dst = dst[:had+len(p.trim(a, hash, dst[had:]))]
		}
		if !p.Full {
			p.Remaining -= len(dst) - had
			p.Cursor = nextCursor(p.Cursor, mask)
		}
		if !p.More() || len(dst)+2*Slots > room {
			PrefetchEntries(a, dst)
			return dst
		}
	}
}

// Select reduces all entries of a collection to those that belong to the page, and advances p. It serves collections
// that are not in a table at the moment: their cursors remain valid when they move into one. Only hash interprets the
// refs.
func (p *Page) Select(a *arena.Arena, hash Hash, refs []arena.Ref) []arena.Ref {
	refs = p.trim(a, hash, refs)
	if !p.Full {
		p.Cursor = 0
	}
	return refs
}

// trim reduces the entries of a bucket to those that belong to the page. It sets p.Full if more entries follow.
func (p *Page) trim(a *arena.Arena, hash Hash, refs []arena.Ref) []arena.Ref {
	var buf [4 * Slots]uint64
	sorted := buf[:0] // reversed hash << 32 | ref
	for _, r := range refs {
		if at := bits.Reverse32(uint32(hash(a, r))); at >= bits.Reverse32(uint32(p.Cursor)) {
			sorted = append(sorted, uint64(at)<<32|uint64(r))
		}
	}
	if n := max(p.Remaining, 0); n < len(sorted) {
		slices.Sort(sorted)
		for n < len(sorted) && !p.endBefore(sorted, n) {
			n++
		}
		sorted = sorted[:n]
	}
	refs = refs[:0]
	for _, r := range sorted {
		refs = append(refs, arena.Ref(r))
	}
	return refs
}

// endBefore tries to end the page before sorted[n], and returns false if no cursor can point there. The new cursor is
// the shortest prefix of that entry's reversed hash that separates it from the previous entry.
func (p *Page) endBefore(sorted []uint64, n int) bool {
	if n > 0 { // if n is 0, p.Cursor already points before sorted[0]
		width := bits.LeadingZeros64(sorted[n-1]^sorted[n]) + 1
		if width > CursorBits-int(p.Reserved) {
			return false
		}
		p.Cursor = bits.Reverse64(sorted[n]) & (1<<width - 1)
	}
	p.Full = true
	return true
}
