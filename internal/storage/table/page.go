package table

import (
	"math/bits"
	"slices"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
)

// Page is what one call of a command like SCAN visits of a table: Room entries from Cursor on, in the order of the
// reversed bits of their hashes. It ends between two entries, not between two buckets, so it is never much larger than
// what the client has asked for:
//
//	for more := true; more; more = p.More() {
//		refs = t.Page(a, &p, hash, refs[:0])
//		...
//	}
type Page struct {
	Cursor uint64 // where the next visit goes on; 0 starts a walk, and ends it if the page is not full
	Room   int    // the number of entries that the page takes yet
	Full   bool   // there is no room for the entry at Cursor

	// Reserved is the number of bits, out of CursorBits, that the caller needs for its own part of a client's cursor.
	Reserved uint8
}

// CursorBits is the width of the cursors that clients get. Many programs parse a cursor as a signed 32-bit integer,
// which works with Redis because its cursors are bucket numbers. A cursor is wider only if a bucket number is.
const CursorBits = 31

// More says whether there is more to visit for this page, once a part was visited.
func (p *Page) More() bool { return !p.Full && p.Cursor != 0 }

// Page sets dst, which must be empty, to the entries of one bucket from p.Cursor on, as far as there is room for them,
// and moves p on. Between two calls the table may change in any way, as with Walk. Entries of a bucket whose hashes
// agree in all bits that the cursor may use stay together, even beyond the page's room.
func (t *Table) Page(a *arena.Arena, p *Page, hash Hash, dst []arena.Ref) []arena.Ref {
	if t.size == 0 {
		p.Cursor = 0
		return dst
	}
	i, mask := t.stretch(p.Cursor)
	dst = appendChain(a, t.bucket(a, i), dst)
	if i != uint32(p.Cursor) || len(dst) > p.Room {
		dst = p.cut(a, hash, dst)
		if p.Full {
			return dst
		}
	}
	p.Room -= len(dst)
	p.Cursor = after(p.Cursor, mask)
	return dst
}

// cut reduces the entries of a bucket to those that belong to the page. If some come after it, the page is full.
func (p *Page) cut(a *arena.Arena, hash Hash, refs []arena.Ref) []arena.Ref {
	if arena.CanPeek {
		for _, r := range refs { // hash reads all entries: their misses overlap
			prefetch.Line(a.Peek(r, 0))
		}
	}
	var few [4 * Slots]uint64
	placed := few[:0] // reversed hash << 32 | ref
	for _, r := range refs {
		if at := bits.Reverse32(uint32(hash(a, r))); at >= bits.Reverse32(uint32(p.Cursor)) {
			placed = append(placed, uint64(at)<<32|uint64(r))
		}
	}
	if n := max(p.Room, 0); n < len(placed) {
		slices.Sort(placed)
		for n < len(placed) && !p.endBefore(placed, n) {
			n++
		}
		placed = placed[:n]
	}
	refs = refs[:0]
	for _, r := range placed {
		refs = append(refs, arena.Ref(r))
	}
	return refs
}

// endBefore ends the page before entry n of the sorted entries of cut, and reports whether a cursor can point there.
// The cursor is the shortest prefix of that entry's reversed hash that separates it from the previous entry.
func (p *Page) endBefore(placed []uint64, n int) bool {
	if n > 0 { // otherwise the cursor is there already
		width := bits.LeadingZeros64(placed[n-1]^placed[n]) + 1
		if width > CursorBits-int(p.Reserved) {
			return false
		}
		p.Cursor = bits.Reverse64(placed[n]) & (1<<width - 1)
	}
	p.Full = true
	return true
}
