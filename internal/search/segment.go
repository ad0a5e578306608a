package search

import (
	"bytes"
	"math"
	"slices"
	"sort"
	"unsafe"
)

const (
	MaxDocs               = 1 << 16 // of a segment
	maxSearchedBufferDocs = 1 << 14 // after which a segment is packed, if anybody has searched it
	maxBufferBytes        = 1 << 28 // after which it is packed in any case; places in a segment are numbers of 32 bits
	maxBufferPositions    = 5 << 19 // of names in documents, likewise
	maxBufferGarbage      = 1 << 22 // bytes about dead documents, likewise

	PositionBytes = 6  // about what a place of a name takes
	DocumentBytes = 40 // about what a document takes beside its key and fields
)

// Segment is some of the documents of an index, in the order in which they came, with all that is known of them.
type Segment struct {
	FirstID      uint64
	idGaps       [2]PackedInts // how many numbers are missing in front of each document, in halves; empty if none is
	keyPrefix    []byte        // of all keys, once the segment is packed
	keySuffixes  []byte        // without that
	keyEnds      PackedInts    // where each document's key ends
	scores       PackedInts    // the bits of a float32
	lengths      PackedInts    // words, weighed by fields
	maxFreqs     PackedInts    // how often the most frequent word is there, weighed by fields
	docSizes     PackedInts    // about how many bytes each document has added; files lack them: see deriveDocSizes
	fingerprints []uint64      // see Index.sum; 0: of no use

	MaxDocScore float32 // none of scores is higher
	AvgLength   float64 // length of a document when the segment was packed; 0 before, or if it has no words

	Terms     TermDict
	buffer    *writeBuffer // nil once the segment is packed
	postings  postingLists // from then on
	infoTable InfoTable
	Columns   []Column       // by field
	sortKeys  []bytesColumn  // by field: what documents are sorted by; then their payloads
	stored    []storedValues // by field: see docvalues.go

	deleted       Bitset // nil as long as there are none
	searched      bool   // while it was open
	deletedShared bool   // a search has the set dead: it must not be changed
	expunge       bool   // somebody wants the memory of the dead documents: see Collect
	restoring     bool   // it comes from a file, and its documents may still come to life: see revive.go
	LiveDocs      int    // documents
	LiveLength    int    // of these, in words

	totalDocSize   int   // the sum of weights
	deletedDocSize int   // of that, what dead documents have
	usage          usage // as Index.recount has found it

	TextTerms int // names that are words of texts
	Records   int // entries of lists and columns
	Size      int // bytes that were added, about
}

func NewSegment(fields int) *Segment {
	return &Segment{
		buffer: new(writeBuffer), Columns: make([]Column, fields), sortKeys: make([]bytesColumn, fields+1),
		stored: make([]storedValues, fields),
	}
}

// successor returns the segment for the documents that this one does not take. It has room for as many names, which
// would else be copied again and again while they become more.
func (s *Segment) successor() *Segment {
	next := NewSegment(len(s.Columns))
	if (s.Len() >= maxSearchedBufferDocs || s.Len() > 1 && s.buffer.positions >= maxBufferPositions) && s.Terms.Len() > 0 {
		next.reserve(s.Len(), withHeadroom(len(s.keySuffixes)))
		next.Terms.reserve(withHeadroom(s.Terms.Len()), withHeadroom(len(s.Terms.text)))
		next.Terms.prefixes = make([]uint16, 0, withHeadroom(s.Terms.Len()))
		for i := range s.Columns {
			next.Columns[i].reserve(&s.Columns[i])
		}
		next.buffer.reserveLike(s.buffer)
	}
	return next
}

// reserve allocates the per-document arrays of an empty segment. keys is the total size of the keys.
func (s *Segment) reserve(documents, keys int) {
	s.keySuffixes, s.fingerprints = make([]byte, 0, keys), make([]uint64, 0, documents)
	for _, a := range append(s.persistedDocArrays(), &s.docSizes) {
		a.reserve(documents)
	}
}

// persistedDocArrays returns the per-document arrays that are part of the persisted format.
func (s *Segment) persistedDocArrays() []*PackedInts {
	return []*PackedInts{&s.keyEnds, &s.scores, &s.lengths, &s.maxFreqs}
}

// Len returns the number of documents, including deleted documents.
func (s *Segment) Len() int { return s.keyEnds.n }

// ID returns the index-wide ID of a document.
func (s *Segment) ID(doc uint16) uint64 {
	if s.idGaps[0].n == 0 {
		return s.FirstID + uint64(doc)
	}
	return s.FirstID + uint64(doc) + uint64(s.idGaps[1].At(int(doc)))<<32 + uint64(s.idGaps[0].At(int(doc)))
}

// Score returns a document's static score, which multiplies its relevance score.
func (s *Segment) Score(doc uint16) float32 { return math.Float32frombits(s.scores.At(int(doc))) }

// Length returns a document's length in words, weighted by field.
func (s *Segment) Length(doc uint16) uint32 { return s.lengths.At(int(doc)) }

// MaxFreq returns the highest term frequency in a document.
func (s *Segment) MaxFreq(doc uint16) uint32 { return s.maxFreqs.At(int(doc)) }

// Find returns the document number for an ID, and reports whether the segment contains the ID.
func (s *Segment) Find(id uint64) (doc uint16, found bool) {
	if s.Len() == 0 {
		return 0, false
	}
	if i := id - s.FirstID; i < uint64(s.Len()) && s.ID(uint16(i)) == id { // fast path: no gap precedes the document
		return uint16(i), true
	}
	i := sort.Search(s.Len(), func(i int) bool { return s.ID(uint16(i)) >= id })
	return uint16(i), i < s.Len() && s.ID(uint16(i)) == id
}

// Column holds the numeric, geo or vector values of one field, with one entry per value, in document order. A document
// may have any number of entries.
type Column struct {
	// Docs holds the document number of each entry.
	Docs      []uint16
	Numbers   []float64 // NUMERIC: the value; GEO: a 52-bit geohash; GEOSHAPE: see geometry.AppendEncoded
	Nodes     []uint32  // VECTOR: the node ID in the field's graph
	order     []uint32  // flushed segments only: entry indexes sorted by number; for shapes, see sortShapes
	OnePerDoc bool      // flushed segments only: entry i belongs to document i
}

// Entries returns the half-open range of a document's entries.
func (c *Column) Entries(doc uint16) (from, to int) {
	from = firstEntry(c.Docs, doc)
	for to = from; to < len(c.Docs) && c.Docs[to] == doc; to++ {
	}
	return from, to
}

// firstEntry returns the index of the first element of docs that is not less than doc. It has a fast path for columns
// with one entry per document.
func firstEntry(docs []uint16, doc uint16) int {
	if i := int(doc); i < len(docs) && docs[i] == doc && (i == 0 || docs[i-1] != doc) {
		return i
	}
	i, _ := slices.BinarySearch(docs, doc)
	return i
}

// bytesColumn is a sparse column with at most one byte string per document.
type bytesColumn struct {
	docs []uint16
	data []byte
	ends []uint32 // end offset of each string in data
}

// get returns the string of a document, and reports whether there is one.
func (t *bytesColumn) get(doc uint16) (text []byte, ok bool) {
	i := firstEntry(t.docs, doc)
	if i == len(t.docs) || t.docs[i] != doc {
		return nil, false
	}
	return t.at(i), true
}

func (t *bytesColumn) at(i int) []byte {
	from := uint32(0)
	if i > 0 {
		from = t.ends[i-1]
	}
	return t.data[from:t.ends[i]:t.ends[i]]
}

func (t *bytesColumn) add(doc uint16, text []byte) {
	t.docs = append(t.docs, doc)
	t.data = append(t.data, text...)
	t.ends = append(t.ends, uint32(len(t.data)))
}

// keySuffix returns a document's key without keyPrefix.
func (s *Segment) keySuffix(doc uint16) []byte {
	from, to := s.keyEnds.span(int(doc))
	return s.keySuffixes[from:to]
}

// AppendKey appends a document's key to dst.
func (s *Segment) AppendKey(dst []byte, doc uint16) []byte {
	return append(append(dst, s.keyPrefix...), s.keySuffix(doc)...)
}

// Key returns a copy of a document's key. The result is never nil.
func (s *Segment) Key(doc uint16) []byte { return s.AppendKey([]byte{}, doc) }

// HasKey reports whether a document has the given key.
func (s *Segment) HasKey(doc uint16, key []byte) bool {
	suffix, ok := bytes.CutPrefix(key, s.keyPrefix)
	return ok && bytes.Equal(suffix, s.keySuffix(doc))
}

// Payload returns a document's payload, or nil.
func (s *Segment) Payload(doc uint16) []byte {
	payload, _ := s.sortKeys[len(s.Columns)].get(doc)
	return payload
}

// hasRoomFor says whether another document can be added. Searches are slower in a journal than in lists, but to fill
// few large segments takes a fifth less time than to join small ones.
func (s *Segment) hasRoomFor(d *analyzedDoc) bool {
	most := MaxDocs
	if s.searched {
		most = maxSearchedBufferDocs
	}
	return s.Len() == 0 || s.Len() < most && s.Size+d.baseSize()+PositionBytes*len(d.positions) <= maxBufferBytes &&
		!s.isMostlyGarbage() && s.buffer.positions < maxBufferPositions
}

// isMostlyGarbage says whether most of a large segment is about dead documents.
func (s *Segment) isMostlyGarbage() bool {
	dead := s.Len() - s.LiveDocs
	return dead > s.LiveDocs && s.Size/s.Len()*dead > maxBufferGarbage
}

// add adds a document.
func (s *Segment) add(d *analyzedDoc, id uint64) {
	doc := uint16(s.Len())
	before := s.buffer.positions
	for i := range d.fields {
		s.addField(doc, d, i)
	}
	size := d.baseSize() + PositionBytes*(s.buffer.positions-before)
	s.Size += size
	s.addDocSize(size)
	s.Records += d.Records + d.freqs.len
	s.addDocument(id, d.Key, d.Score, d.Length, d.freqs.maxFreq)
	s.fingerprints = append(s.fingerprints, d.Fingerprint)
	for i := range d.Values {
		c := &d.Values[i]
		if i < len(s.Columns) {
			s.Columns[i].add(doc, c.Numbers, c.Nodes)
		}
		if c.HasSortKey {
			s.sortKeys[i].add(doc, c.SortKey)
		}
		if len(c.stored) > 0 {
			s.stored[i].add(doc, c.stored)
		}
	}
}

func (s *Segment) addDocument(id uint64, key []byte, score float32, length, maxFreq uint32) {
	if s.Len() == 0 {
		s.FirstID = id
	}
	if gap := id - s.FirstID - uint64(s.Len()); gap != 0 { // once there is a gap, all later documents have one too
		for half := range s.idGaps {
			if s.idGaps[half].n == 0 {
				s.idGaps[half] = fullWidth(make([]uint32, s.Len()))
			}
			s.idGaps[half].add(uint32(gap >> (32 * half)))
		}
	}
	s.keySuffixes = append(s.keySuffixes, key...)
	s.keyEnds.add(uint32(len(s.keySuffixes)))
	s.scores.add(math.Float32bits(score))
	s.lengths.add(length)
	s.maxFreqs.add(maxFreq)
	s.LiveDocs++
	s.LiveLength, s.MaxDocScore = s.LiveLength+int(length), max(s.MaxDocScore, score)
}

// addDocSize records the estimated size of the next document.
func (s *Segment) addDocSize(bytes int) {
	size := min(bytes, math.MaxInt32)
	s.docSizes.add(uint32(size))
	s.totalDocSize += size
}

func (s *Segment) docSize(doc uint16) int { return int(s.docSizes.At(int(doc))) }

// reserve sizes an empty column for the combined entries of other columns.
func (c *Column) reserve(like ...*Column) {
	var docs, numbers, nodes int
	for _, other := range like {
		docs, numbers, nodes = docs+len(other.Docs), numbers+len(other.Numbers), nodes+len(other.Nodes)
	}
	c.Docs, c.Numbers = slices.Grow(c.Docs, docs), slices.Grow(c.Numbers, numbers)
	c.Nodes = slices.Grow(c.Nodes, nodes)
}

func (c *Column) add(doc uint16, numbers []float64, nodes []uint32) {
	for range max(len(numbers), len(nodes)) {
		c.Docs = append(c.Docs, doc)
	}
	c.Numbers = append(c.Numbers, numbers...)
	c.Nodes = append(c.Nodes, nodes...)
}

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
		dead := make(Bitset, size)
		copy(dead, s.deleted)
		s.deleted, s.deletedShared = dead, false
	}
	return s.deleted
}

// IsDeleted reports whether a document is currently deleted.
func (s *Segment) IsDeleted(doc uint16) bool {
	return int(doc>>6) < len(s.deleted) && s.deleted.Has(doc)
}

// Memory returns the memory of the segment. It includes neither vectors nor a write buffer.
func (s *Segment) Memory() Memory {
	l := &s.postings
	m := Memory{
		DocTable: s.idGaps[0].Bytes() + s.idGaps[1].Bytes() + s.scores.Bytes() + s.lengths.Bytes() + s.maxFreqs.Bytes() +
			s.docSizes.Bytes() + BytesOf(s.fingerprints) + BytesOf(s.deleted),
		Keys: BytesOf(s.keyPrefix) + BytesOf(s.keySuffixes) + s.keyEnds.Bytes(), Positions: BytesOf(l.positions),
	}
	if b := s.buffer; b != nil {
		m.Bytes, m.Positions = b.bytes(), b.tokens.bytes()
	}
	for i := range s.sortKeys {
		t := &s.sortKeys[i]
		m.SortKeys += BytesOf(t.docs) + BytesOf(t.data) + BytesOf(t.ends)
	}
	for i := range s.stored {
		m.DocTable += s.stored[i].bytes()
	}
	m.Bytes += m.DocTable + m.Keys + m.Positions + m.SortKeys
	m.Bytes += BytesOf(s.Terms.text) + s.Terms.ends.Bytes() + BytesOf(s.Terms.prefixes) + BytesOf(s.Terms.sparseIndex)
	m.Bytes += BytesOf(l.docs) + l.infoIDs.Bytes() + l.docEnds.Bytes() + l.positionEnds.Bytes() + 2*BytesOf(s.infoTable.Infos)
	m.Bytes += l.auxBytes
	for i := range s.Columns {
		c := &s.Columns[i]
		m.Bytes += BytesOf(c.Numbers) + BytesOf(c.Nodes) + BytesOf(c.order)
		if !c.OnePerDoc {
			m.Bytes += BytesOf(c.Docs)
		}
	}
	return m
}

// BytesOf returns the memory of a slice's backing array.
func BytesOf[T any](s []T) int64 { return int64(cap(s)) * int64(unsafe.Sizeof(*new(T))) }

// View is a point-in-time snapshot of a segment. It can be read without a lock while the segment changes.
type View struct {
	*Segment
	MaxDoc  int    // number of documents, including deleted documents
	Deleted Bitset // tombstones; nil if there are none; may cover fewer than MaxDoc documents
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

// View returns a snapshot of the segment. It must not be called concurrently with any method that modifies the segment.
func (s *Segment) View() View {
	s.deletedShared = true
	v := View{Segment: s, MaxDoc: s.Len()}
	if s.LiveDocs < v.MaxDoc {
		v.Deleted = s.deleted
	}
	if s.buffer != nil || s.restoring {
		frozen := *s
		frozen.Columns, frozen.sortKeys = slices.Clone(s.Columns), slices.Clone(s.sortKeys)
		frozen.stored = slices.Clone(s.stored)
		for i := 0; i < len(s.Columns) && s.restoring; i++ { // a restore overwrites the nodes in place
			frozen.Columns[i].Nodes = slices.Clone(s.Columns[i].Nodes)
		}
		v.Segment = &frozen
	}
	return v
}
