package types

import (
	"math"

	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// StreamTrim holds the options of XTRIM. Trimming removes entries starting with the oldest.
type StreamTrim struct {
	ByID   bool
	MinID  StreamID // if ByID is true, remove the entries with lower IDs
	MaxLen uint64   // if ByID is false, remove entries until this many remain
	Approx bool     // remove only whole packs (stream nodes); ignored unless Refs is KeepRefs
	Limit  int64    // maximum number of entries to remove; 0 means no limit
	Refs   RefPolicy
}

// Trim removes entries and returns the number removed. Unless t.Refs is KeepRefs, it also returns the ID of the last
// removed entry.
func (s Stream) Trim(t StreamTrim) (removed int64, last StreamID) {
	root := s.root()
	maxReadID := streampack.MaxID
	if t.Refs == RequireAcked {
		maxReadID = s.readByAll()
	}
	c := root.packs.First(s.a)
	for !root.packs.AtEnd(s.a, &c) && (t.ByID || root.Length > t.MaxLen) {
		r := root.packs.Ref(s.a, &c)
		live, master := nodeAt(s.a, r, masterSize).liveEntries(), *masterAt(s.a, r)
		if (t.Limit != 0 && removed+live > t.Limit) || maxReadID.Less(master) {
			break
		}
		covered := root.Length-uint64(live) >= t.MaxLen
		if t.ByID {
			covered = s.endsBefore(&c, t.MinID)
		}
		if !covered && t.Approx && t.Refs == KeepRefs {
			break
		}
		trimmed := live
		if !covered || t.Refs != KeepRefs {
			trimmed = s.trimPack(&c, t, &last)
		}
		removed += trimmed
		root.Length -= uint64(trimmed)
		if trimmed == live { // only deleted entries remain; remove the pack, because Redis would refuse to load it
			r = root.packs.Ref(s.a, &c)
			root.packs.Delete(s.a, &c, masterHint)
			s.dropPack(r)
		} else {
			root.packs.Next(s.a, &c)
		}
		if !covered {
			break
		}
	}
	if removed > 0 {
		s.nodes().expandEnds()
		s.updateFirst()
	}
	return removed, last
}

// endsBefore reports whether every entry of the pack at c has a lower ID than id.
func (s Stream) endsBefore(c *tree.Cursor, id StreamID) bool {
	packs := &s.root().packs
	if next := *c; packs.Next(s.a, &next) && !id.Less(*masterAt(s.a, packs.Ref(s.a, &next))) {
		return true // without decompressing the pack
	}
	r := packs.Ref(s.a, c)
	last := streampack.EntriesBack(packAt(s.a, r), *masterAt(s.a, r))
	return last.Next() && last.ID.Less(id)
}

// trimPack marks entries at the start of the pack at c as deleted, as far as t requires, and returns their number. It
// does not update the stream's length. Unless t.Refs is KeepRefs, it sets *lastID to the ID of the last deleted entry.
func (s Stream) trimPack(c *tree.Cursor, t StreamTrim, lastID *StreamID) (removed int64) {
	root := s.root()
	limit, minID := int64(math.MaxInt64), t.MinID
	if !t.ByID {
		limit, minID = int64(root.Length-t.MaxLen), streampack.MaxID
	}
	var canDelete func(id StreamID) bool
	if t.Refs != KeepRefs {
		canDelete = func(id StreamID) bool {
			allowed := s.PrepareDelete(id, t.Refs)
			if allowed {
				*lastID = id
			}
			return allowed
		}
	}
	s.deleteIn(c, func(pack []byte, master StreamID) {
		_, removed = streampack.Trim(pack, master, limit, minID, canDelete)
	})
	return removed
}
