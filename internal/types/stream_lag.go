package types

import "math"

// A consumer group counts the entries that it has read, in order to compute its lag: the number of entries added minus
// the number read. If an entry is deleted before the group has read it, the group never counts that entry, so the lag
// would be too high. That case is detected by comparing the group's last delivered ID with the stream's greatest
// deleted ID. The counter is then treated as unknown. It becomes known again when the group reads an entry whose
// position can be determined (see Position), such as the stream's last entry.

// Position returns the number of entries ever added whose IDs are at most id, or -1 if the number cannot be determined.
func (s Stream) Position(id StreamID) int64 {
	root, zeroID := s.root(), StreamID{}
	switch {
	case root.Added == 0:
		return 0
	case root.Length == 0 && !root.Last.Less(id):
		return int64(root.Added)
	case id != zeroID && id.Less(root.MaxDeleted):
		return -1
	case id == root.Last:
		return int64(root.Added)
	case root.Last.Less(id), root.MaxDeleted != zeroID && !root.MaxDeleted.Less(root.First):
		return -1
	case id.Less(root.First):
		return int64(root.Added - root.Length)
	case id == root.First:
		return int64(root.Added-root.Length) + 1
	}
	return -1
}

// hasTombstones reports whether an entry with an ID of at least minID was deleted.
func (s Stream) hasTombstones(minID StreamID) bool {
	root, zeroID := s.root(), StreamID{}
	return root.Length != 0 && root.MaxDeleted != zeroID && !root.MaxDeleted.Less(minID)
}

// Advance updates the last delivered ID and the entries-read counter after entry id was delivered to the group for the
// first time.
func (g Group) Advance(id StreamID) {
	b, root := g.block(), g.s.root()
	if b.entriesRead >= 0 && !b.lastID.Less(root.First) && !g.s.hasTombstones(b.lastID) {
		b.entriesRead = min(b.entriesRead, math.MaxInt64-1) + 1
	} else if root.Added != 0 {
		b.entriesRead = g.s.Position(id)
	}
	b.lastID = id
}

// Skip sets the last delivered ID without delivering entries, and recomputes the entries-read counter. That may take
// time in proportion to the entries after id.
func (g Group) Skip(id StreamID) {
	root, read := g.s.root(), g.s.Position(id)
	switch next, _ := id.Next(); {
	case root.Last.Less(id): // entries may yet be added before id
		read = -1
	case read < 0 && id != root.Last && !id.Less(root.First) && !g.s.hasTombstones(next):
		read = int64(root.Added)
		it := g.s.Range(next, root.Last, false)
		for it.Next() {
			read--
		}
	}
	g.SetLast(id, read)
}

// Lag returns the number of entries that the group has not read yet. ok is false if the number cannot be determined. If
// countTrimmed is true, the result includes entries that were trimmed before the group read them, as in Valkey.
func (g Group) Lag(countTrimmed bool) (n int64, ok bool) {
	b, root := g.block(), g.s.root()
	switch {
	case root.Added == 0, root.Length == 0 && !countTrimmed:
		return 0, true
	case !countTrimmed && b.lastID.Less(root.First) && root.MaxDeleted.Less(root.First):
		return int64(root.Length), true
	case b.entriesRead >= 0 && !g.s.hasTombstones(b.lastID):
		return int64(root.Added) - b.entriesRead, true
	}
	read := g.s.Position(b.lastID)
	return int64(root.Added) - read, read >= 0
}
