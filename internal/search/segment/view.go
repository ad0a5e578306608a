package segment

import "slices"

// View is a point-in-time snapshot of a segment. It can be read without a lock while the segment changes.
type View struct {
	*Segment
	MaxDoc  int    // number of documents, including deleted documents
	Deleted Bitset // tombstones; nil if there are none; may cover fewer than MaxDoc documents
}

// View returns a snapshot of the segment. It must not be called concurrently with any method that modifies the segment.
func (s *Segment) View() View {
	s.deletedShared = true
	v := View{Segment: s, MaxDoc: s.Len()}
	if s.LiveDocs < v.MaxDoc {
		v.Deleted = s.deleted
	}
	if s.open || s.restoring {
		clone := *s
		clone.Columns, clone.sortKeys = slices.Clone(s.Columns), slices.Clone(s.sortKeys)
		clone.stored = slices.Clone(s.stored)
		if s.restoring { // a restore from disk overwrites the vector node IDs in place, so the view needs its own copy
			for i := range s.Columns {
				clone.Columns[i].Nodes = slices.Clone(s.Columns[i].Nodes)
			}
		}
		v.Segment = &clone
	}
	return v
}

// IsDeleted reports whether a document was deleted when the view was taken.
func (v *View) IsDeleted(doc uint16) bool { return int(doc>>6) < len(v.Deleted) && v.Deleted.Has(doc) }

// CountLive returns the number of live documents in a posting list of the segment.
func (v *View) CountLive(l *PostingList) int {
	n := len(l.Docs)
	if l.Dense != nil {
		return n - l.Dense.countCommon(v.Deleted)
	}
	if v.Deleted != nil {
		for _, doc := range l.Docs {
			if v.IsDeleted(doc) {
				n--
			}
		}
	}
	return n
}

// Reader returns a reader at the start of l, a posting list of the segment.
func (v *View) Reader(l PostingList) PostingsReader {
	return PostingsReader{PostingList: l, Infos: v.infoTable.Infos}
}

// SetInfos sets the PostingInfo table for posting lists that were built from a write buffer. v must be a view of an
// open segment. Such a view has a private copy of the Segment, so other views are not affected.
func (v *View) SetInfos(infos []PostingInfo) { v.infoTable.Infos = infos }
