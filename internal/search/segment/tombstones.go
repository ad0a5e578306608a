package segment

import "slices"

// Delete sets the tombstone of a live document.
func (s *Segment) Delete(doc uint16) {
	s.mutableDeleted().Add(doc)
	s.LiveDocs--
	s.LiveLength -= int(s.Length(doc))
	s.deletedDocSize += s.docSize(doc)
}

// mutableDeleted returns the tombstone bitset for writing. It copies the bitset first if a View shares it
// (copy-on-write).
func (s *Segment) mutableDeleted() Bitset {
	size := (s.Len() + 63) / 64
	if s.deletedShared || len(s.deleted) < size {
		deleted := make(Bitset, size)
		copy(deleted, s.deleted)
		s.deleted, s.deletedShared = deleted, false
	}
	return s.deleted
}

// IsDeleted reports whether a document is currently deleted.
func (s *Segment) IsDeleted(doc uint16) bool {
	return int(doc>>6) < len(s.deleted) && s.deleted.Has(doc)
}

// DeletedFraction estimates the fraction of the segment's memory that belongs to deleted documents. It returns the
// larger of their fraction by count and their fraction by size.
func (s *Segment) DeletedFraction() float64 {
	if s.LiveDocs == s.Len() {
		return 0
	}
	byCount := float64(s.Len()-s.LiveDocs) / float64(s.Len())
	return max(byCount, float64(s.deletedDocSize)/float64(max(s.totalDocSize, 1)))
}

// ApplyDeletions carries over the deletions that happened during a flush or merge. s is the resulting segment, source
// is one of its inputs, and view is the snapshot of source that the flush or merge has read.
func (s *Segment) ApplyDeletions(source *Segment, view *View) {
	newlyDeleted := slices.Clone(source.deleted)
	newlyDeleted.AndNot(view.Deleted)
	for doc := range newlyDeleted.All {
		newDoc, _ := s.Find(source.ID(doc))
		s.Delete(newDoc)
	}
}

// BeginRestore marks all documents of a segment loaded from disk as deleted. Until EndRestore, the caller may undelete
// documents and overwrite their Column.Nodes.
func (s *Segment) BeginRestore() {
	s.deleted = NewBitset(s.Len())
	s.deleted.Fill(s.Len())
	s.LiveDocs = 0
	s.LiveLength = 0
	s.deletedDocSize = s.totalDocSize
	s.restoring = true
}

// Undelete clears the tombstone of a deleted document during a restore.
func (s *Segment) Undelete(doc uint16) {
	s.mutableDeleted().Remove(doc)
	s.LiveDocs++
	s.LiveLength += int(s.Length(doc))
	s.deletedDocSize -= s.docSize(doc)
}

// EndRestore ends the restore, if one is in progress. Deletions are final from now on.
func (s *Segment) EndRestore() { s.restoring = false }
