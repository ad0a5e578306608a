package types

// A consumer group counts the entries that it has read, in order to compute its lag: the number of entries still to be
// delivered. Deleting an entry from the middle of the stream invalidates the counter, which is detected by comparing
// with the greatest deleted ID. The counter then stays unknown until the group reaches an ID whose position can be
// computed.

// Position returns the number of entries ever added up to and including id, or -1 if the number cannot be determined.
func (s Stream) Position(id StreamID) int64 {
	i, none := s.root(), StreamID{}
	switch {
	case i.Added == 0:
		return 0
	case i.Length == 0 && !i.Last.Less(id):
		return int64(i.Added)
	case id != none && id.Less(i.MaxDeleted):
		return -1
	case id == i.Last:
		return int64(i.Added)
	case i.Last.Less(id), i.MaxDeleted != none && !i.MaxDeleted.Less(i.First):
		return -1
	case id.Less(i.First):
		return int64(i.Added - i.Length)
	case id == i.First:
		return int64(i.Added-i.Length) + 1
	}
	return -1
}

// hasTombstones reports whether an entry with an ID of at least from was deleted.
func (s Stream) hasTombstones(from StreamID) bool {
	i, none := s.root(), StreamID{}
	return i.Length != 0 && i.MaxDeleted != none && !i.MaxDeleted.Less(from)
}

// Advance updates the last delivered ID and the entries-read counter after entry id was delivered to the group for the
// first time.
func (g Group) Advance(id StreamID) {
	b, root := g.block(), g.s.root()
	if b.read >= 0 && !b.last.Less(root.First) && !g.s.hasTombstones(b.last) {
		b.read++
	} else if root.Added != 0 {
		b.read = g.s.Position(id)
	}
	b.last = id
}

// Lag returns the number of entries that the group has not read yet. ok is false if the number cannot be determined. If
// trimmed is true, the result includes entries that were trimmed before the group read them, as in Valkey.
func (g Group) Lag(trimmed bool) (n int64, ok bool) {
	b, i := g.block(), g.s.root()
	switch {
	case i.Added == 0, i.Length == 0 && !trimmed:
		return 0, true
	case !trimmed && b.last.Less(i.First) && i.MaxDeleted.Less(i.First):
		return int64(i.Length), true
	case b.read >= 0 && !g.s.hasTombstones(b.last):
		return int64(i.Added) - b.read, true
	}
	read := g.s.Position(b.last)
	return int64(i.Added) - read, read >= 0
}
