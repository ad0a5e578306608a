package keyspace

import "math/rand/v2"

// A scan position depends on the hash seeds of the process and on the number of stripes. Where clients move between
// servers without knowing it, a cursor therefore names the copy of the data that it belongs to:
//
//	position << bits | tag
//
// A cursor with another tag is stale. There are two kinds of tag, which differ in their lowest bit:
//
//   - A term tag is even. No two leaders of a group have the same term, so a few bits tell each from its predecessors,
//     and the whole cursor fits in table.CursorBits.
//   - A random tag is odd. It is for servers that no counter tells apart, and has to be wide. With a position of
//     table.CursorBits bits, a double still holds the cursor exactly.
type cursorTag struct {
	value uint64
	bits  uint8 // 0 if cursors have no tag
}

const (
	termTagBits   = 8
	randomTagBits = 21
)

// RenewCursorTag makes all earlier cursors stale, with a random tag. Cursors have no tag before the first call. The
// gate must be held exclusively.
func (s *Space) RenewCursorTag() {
	s.cursorTag = cursorTag{rand.Uint64N(1<<randomTagBits) | 1, randomTagBits}
}

// TagCursorsWithTerm is like RenewCursorTag, for the leader of a Raft term. The cursors of the 127 terms before and
// after it are stale, as are all that have a random tag.
func (s *Space) TagCursorsWithTerm(term uint64) {
	s.cursorTag = cursorTag{term << 1 % (1 << termTagBits), termTagBits}
}

// ReservedCursorBits returns the value of table.Page.Reserved that leaves room for the tag.
func (s *Space) ReservedCursorBits() uint8 {
	if s.cursorTag.bits == termTagBits {
		return termTagBits
	}
	return 0 // a random tag would leave too little for the position
}

// RestartStaleScans sets whether a stale cursor restarts its scan, which may always repeat elements, or is refused.
// Only one server at a time may restart scans, or a client that spreads its reads over several would never finish. The
// gate must be held exclusively.
func (s *Space) RestartStaleScans(restart bool) { s.restartsScans = restart }

// EncodeCursor returns the cursor that a client gets for a position in a database or a collection.
func (s *Space) EncodeCursor(position uint64) uint64 {
	if position == 0 {
		return 0
	}
	return position<<s.cursorTag.bits | s.cursorTag.value
}

// DecodeCursor reverses EncodeCursor. ok is false if the cursor is stale and must be refused.
func (s *Space) DecodeCursor(cursor uint64) (position uint64, ok bool) {
	if tag := s.cursorTag; cursor != 0 && cursor&(1<<tag.bits-1) != tag.value {
		return 0, s.restartsScans
	}
	return cursor >> s.cursorTag.bits, true
}
