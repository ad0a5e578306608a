package index

import "vermilion/internal/search/segment"

// The open segment is sealed (closed to new documents and queued for a flush) when it reaches one of these limits, or
// segment.MaxDocs.
const (
	maxSearchedBufferDocs = 1 << 14 // number of documents; applies only once the segment has been searched
	maxBufferBytes        = 1 << 28 // estimated size in bytes; the limit keeps the segment's offsets within 32 bits
	maxBufferPositions    = 5 << 19 // term occurrences
	maxBufferGarbage      = 1 << 22 // bytes of deleted documents; applies only if most documents are deleted
)

// managedSegment is a segment together with the state that its index keeps about it. It is guarded by the index lock.
// The segment starts out open, is sealed when it stops receiving documents, and is then replaced by a flushed segment.
type managedSegment struct {
	segment.Segment
	buffer   *writeBuffer // nil for a flushed segment
	searched bool         // a snapshot was taken while the segment was open
	expunge  bool         // ExpungeDeletes has requested a rewrite
	usage    usage        // as last measured by Index.updateUsage
}

func newOpenSegment(fields int) *managedSegment {
	return &managedSegment{Segment: *segment.New(fields), buffer: new(writeBuffer)}
}

// openSegment returns the segment that receives new documents.
func (ix *Index) openSegment() *managedSegment { return ix.segments[len(ix.segments)-1] }

// seal queues the open segment for a background flush and replaces it with newSegment. The caller must hold the lock.
func (ix *Index) seal(newSegment *managedSegment) {
	sealed := ix.openSegment()
	ix.segments = append(ix.segments, newSegment)
	ix.mergeCheckDue = true
	ix.updateUsage(sealed)
}

// successor returns the open segment that follows s. If s has filled up, the successor is allocated at the same size,
// which avoids repeated copying as its arrays grow.
func (s *managedSegment) successor() *managedSegment {
	next := newOpenSegment(len(s.Columns))
	full := s.Len() >= maxSearchedBufferDocs || (s.Len() > 1 && s.buffer.positions >= maxBufferPositions)
	if full && s.Terms.Len() > 0 {
		next.ReserveLike(&s.Segment)
		next.buffer.reserveLike(s.buffer)
	}
	return next
}

// canAdd reports whether d can be added to the open segment. A write buffer is slower to search than posting lists, so
// a segment that has been searched is sealed earlier. A segment that has not been searched grows to full size, because
// building a few large segments takes 20% less time than merging small ones.
func (s *managedSegment) canAdd(d *analyzedDoc) bool {
	if s.Len() == 0 {
		return true
	}
	maxDocs := segment.MaxDocs
	if s.searched {
		maxDocs = maxSearchedBufferDocs
	}
	return s.Len() < maxDocs && s.Size+d.baseSize()+segment.PositionBytes*len(d.positions) <= maxBufferBytes &&
		!s.isMostlyGarbage() && s.buffer.positions < maxBufferPositions
}

// isMostlyGarbage reports whether most documents are deleted and their estimated size exceeds maxBufferGarbage.
func (s *managedSegment) isMostlyGarbage() bool {
	deleted := s.Len() - s.LiveDocs
	return deleted > s.LiveDocs && s.Size/s.Len()*deleted > maxBufferGarbage
}

// add appends a document to the open segment and its tokens to the write buffer.
func (s *managedSegment) add(d *analyzedDoc, id uint64) {
	doc := uint16(s.Len())
	positionsBefore := s.buffer.positions
	for i := range d.fields {
		s.addField(doc, d, i)
	}
	d.Size = d.baseSize() + segment.PositionBytes*(s.buffer.positions-positionsBefore)
	d.Records += d.freqs.len
	d.MaxFreq = d.freqs.maxFreq
	s.Add(id, &d.DocData)
}

// memory returns the memory of the segment, including its write buffer.
func (s *managedSegment) memory() segment.Memory {
	m := s.Memory()
	if b := s.buffer; b != nil {
		tokens := b.tokens.bytes()
		m.Positions += tokens
		m.Bytes += tokens + b.bytes()
	}
	return m
}

// view returns a snapshot of the segment. The caller must hold the index lock.
func (s *managedSegment) view() SegmentView { return SegmentView{s.View(), s.buffer} }
