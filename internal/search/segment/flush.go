package segment

import "vermilion/internal/search/schema"

// Flusher builds an immutable, flushed segment from an open segment. The Flusher copies the live documents, and the
// caller supplies the postings from its write buffer. The caller must call Reserve, then AddTerm for each term in
// sorted order, and then Finish. A Flusher needs no lock.
type Flusher struct {
	merger *merger
	schema *schema.Schema
	format *PostingFormat
}

// NewFlusher returns a Flusher for a view of an open segment.
func NewFlusher(def *schema.Schema, src View, format *PostingFormat) *Flusher {
	f := &Flusher{merger: newMerger(def, []View{src}), schema: def, format: format}
	f.merger.dst.infoTable.Infos = format.Singles
	return f
}

// DocMap maps the document numbers of the open segment to those of the new segment. Deleted documents map to -1.
func (f *Flusher) DocMap() []int32 { return f.merger.docMaps[0] }

// Reserve allocates the postings for a total of n occurrences.
func (f *Flusher) Reserve(n int) {
	f.merger.postings = PostingsWriter{make([]uint16, 0, n), make([]uint32, 0, n), make([]byte, 0, n)}
}

// AddTerm adds the posting list of a term. The occurrences must use the new document numbers and be sorted by document
// and position. A term without occurrences is dropped.
func (f *Flusher) AddTerm(term []byte, occurrences []Occurrence) {
	f.merger.postings.Add(occurrences, TermKind(term) == KindText, f.format, &f.merger.dst.infoTable)
	f.merger.endTerm(term)
}

// Finish returns the new segment.
func (f *Flusher) Finish() *Segment {
	f.merger.beginInfoIDs(len(f.merger.postings.infoIDs))
	f.merger.packInfoIDs()
	return f.merger.build(f.schema)
}
