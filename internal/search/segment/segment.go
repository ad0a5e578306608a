package segment

import (
	"bytes"
	"math"
	"sort"
)

// MaxDocs is the maximum number of documents in a segment. A document number therefore fits in a uint16.
const MaxDocs = 1 << 16

// Estimates for DocData.Size, in bytes.
const (
	PositionBytes = 6  // one occurrence of a term
	DocumentBytes = 40 // the overhead of a document, excluding its key and fields
)

// Segment is a part of an inverted index. It holds up to MaxDocs documents in ID order. An open segment accepts
// documents; a flushed segment has posting lists and is immutable except for deletions. See the package comment for the
// locking rules.
type Segment struct {
	FirstID uint64 // ID of document 0
	// idGaps holds, for each document, the number of IDs that were skipped since FirstID, split into its low and high
	// 32 bits. It is empty if the IDs are consecutive.
	idGaps      [2]PackedInts
	keyPrefix   []byte     // the prefix that all keys share; not factored out until the segment is flushed
	keySuffixes []byte     // the keys without keyPrefix, concatenated
	keyEnds     PackedInts // end offset of each key in keySuffixes

	scores       PackedInts // float32 bits; see Score
	lengths      PackedInts // see Length
	maxFreqs     PackedInts // see MaxFreq
	docSizes     PackedInts // DocData.Size; not persisted, see deriveDocSizes
	fingerprints []uint64   // see Fingerprint
	MaxDocScore  float32    // upper bound of Score
	AvgLength    float64    // average Length when the segment was built; 0 if it is open or has no text

	Terms     TermDict
	postings  postingLists // empty in an open segment
	infoTable InfoTable
	Columns   []Column       // by field
	sortKeys  []bytesColumn  // by field, plus one extra element at the end that holds the documents' payloads
	stored    []storedValues // by field; see docvalues.go

	deleted       Bitset // the tombstones; nil until the first deletion
	deletedShared bool   // a View shares the tombstones, so they must be copied before a write
	open          bool   // the segment accepts documents and has no posting lists
	restoring     bool   // between BeginRestore and EndRestore

	LiveDocs       int // number of live documents
	LiveLength     int // sum of Length over the live documents
	totalDocSize   int // sum of docSizes
	deletedDocSize int // sum of docSizes over the deleted documents
	TextTerms      int // number of non-empty terms of KindText
	Records        int // number of postings and column entries
	Size           int // estimated size in bytes, including deleted documents
}

// New returns an empty open segment for a schema with the given number of fields.
func New(fields int) *Segment {
	return &Segment{
		open: true, Columns: make([]Column, fields), sortKeys: make([]bytesColumn, fields+1),
		stored: make([]storedValues, fields),
	}
}

// ReserveLike sizes an empty open segment for slightly more than the contents of another segment.
func (s *Segment) ReserveLike(other *Segment) {
	s.reserve(other.Len(), WithHeadroom(len(other.keySuffixes)))
	terms := WithHeadroom(other.Terms.Len())
	s.Terms.reserve(terms, WithHeadroom(len(other.Terms.text)))
	s.Terms.prefixes = make([]uint16, 0, terms)
	for i := range s.Columns {
		s.Columns[i].reserve(&other.Columns[i])
	}
}

// reserve allocates the per-document arrays of an empty segment. keyBytes is the total size of the keys.
func (s *Segment) reserve(numDocs, keyBytes int) {
	s.keySuffixes, s.fingerprints = make([]byte, 0, keyBytes), make([]uint64, 0, numDocs)
	for _, a := range append(s.persistedDocArrays(), &s.docSizes) {
		a.reserve(numDocs)
	}
}

// persistedDocArrays returns the per-document arrays that are part of the persisted format.
func (s *Segment) persistedDocArrays() []*PackedInts {
	return []*PackedInts{&s.keyEnds, &s.scores, &s.lengths, &s.maxFreqs}
}

// DocData is everything that a segment stores about a document, except for its postings.
type DocData struct {
	Key         []byte
	Fingerprint uint64
	Score       float32
	Length      uint32 // number of words, weighted by field
	MaxFreq     uint32 // highest term frequency
	Records     int    // number of postings and column entries; all tags of a field count as a single posting
	Size        int    // estimated size in bytes
	// Values has one element per field, plus one extra element at the end. The SortKey of that extra element holds the
	// document's payload.
	Values []FieldValues
}

// FieldValues holds the columnar values of one field of a document. See Column for Numbers and Nodes.
type FieldValues struct {
	Numbers    []float64
	Nodes      []uint32
	SortKey    []byte
	HasSortKey bool
	stored     []byte // an entry for storedValues, or empty
}

// Reset empties v and keeps its memory.
func (v *FieldValues) Reset() {
	*v = FieldValues{Numbers: v.Numbers[:0], Nodes: v.Nodes[:0], SortKey: v.SortKey[:0], stored: v.stored[:0]}
}

// Store sets a doc value that cannot be reproduced from Numbers or SortKey. It may be called at most once after each
// Reset.
func (v *FieldValues) Store(kind DocValueKind, text []byte) {
	v.stored = append(append(v.stored, byte(kind)), text...)
}

// Size estimates the bytes that the values take in a segment.
func (v *FieldValues) Size() int {
	return len(v.SortKey) + len(v.stored) + 10*len(v.Numbers) + 6*len(v.Nodes)
}

// Add appends a copy of a document to an open segment. id must be higher than all IDs in the segment.
func (s *Segment) Add(id uint64, d *DocData) {
	doc := uint16(s.Len())
	s.Size += d.Size
	s.addDocSize(d.Size)
	s.Records += d.Records
	s.addDocument(id, d.Key, d.Score, d.Length, d.MaxFreq)
	s.fingerprints = append(s.fingerprints, d.Fingerprint)
	for i := range d.Values {
		v := &d.Values[i]
		if i < len(s.Columns) {
			s.Columns[i].add(doc, v.Numbers, v.Nodes)
		}
		if v.HasSortKey {
			s.sortKeys[i].add(doc, v.SortKey)
		}
		if len(v.stored) > 0 {
			s.stored[i].add(doc, v.stored)
		}
	}
}

func (s *Segment) addDocument(id uint64, key []byte, score float32, length, maxFreq uint32) {
	if s.Len() == 0 {
		s.FirstID = id
	}
	// gaps are cumulative, so every document after the first gap also gets an entry
	if gap := id - s.FirstID - uint64(s.Len()); gap != 0 {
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
	s.LiveLength += int(length)
	s.MaxDocScore = max(s.MaxDocScore, score)
}

// addDocSize records the estimated size of the next document.
func (s *Segment) addDocSize(bytes int) {
	size := min(bytes, math.MaxInt32)
	s.docSizes.add(uint32(size))
	s.totalDocSize += size
}

func (s *Segment) docSize(doc uint16) int { return int(s.docSizes.At(int(doc))) }

// Len returns the number of documents, including deleted documents.
func (s *Segment) Len() int { return s.keyEnds.n }

// ID returns the index-wide ID of a document.
func (s *Segment) ID(doc uint16) uint64 {
	if s.idGaps[0].n == 0 {
		return s.FirstID + uint64(doc)
	}
	return s.FirstID + uint64(doc) + uint64(s.idGaps[1].At(int(doc)))<<32 + uint64(s.idGaps[0].At(int(doc)))
}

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

// Score returns a document's static score, which multiplies its relevance score.
func (s *Segment) Score(doc uint16) float32 { return math.Float32frombits(s.scores.At(int(doc))) }

// Length returns a document's length in words, weighted by field.
func (s *Segment) Length(doc uint16) uint32 { return s.lengths.At(int(doc)) }

// MaxFreq returns the highest term frequency in a document.
func (s *Segment) MaxFreq(doc uint16) uint32 { return s.maxFreqs.At(int(doc)) }

// Fingerprint returns the hash of a document's indexed content, or 0 if the document has no usable fingerprint.
func (s *Segment) Fingerprint(doc uint16) uint64 { return s.fingerprints[doc] }

// keySuffix returns a document's key without keyPrefix.
func (s *Segment) keySuffix(doc uint16) []byte {
	from, to := s.keyEnds.span(int(doc))
	return s.keySuffixes[from:to]
}

// KeyParts returns a document's key in two parts, without copying it. The slices must not be modified.
func (s *Segment) KeyParts(doc uint16) (prefix, suffix []byte) { return s.keyPrefix, s.keySuffix(doc) }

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

// SortKey returns a document's sort key in a sortable field that is not NUMERIC, and reports whether it has one.
func (s *Segment) SortKey(field int, doc uint16) (key []byte, ok bool) {
	return s.sortKeys[field].get(doc)
}

// Postings returns the posting list of the term with the given ordinal. The segment must be flushed.
func (s *Segment) Postings(ord int) PostingList { return s.postings.at(ord) }

// NumInfos returns the number of entries in the segment's PostingInfo table.
func (s *Segment) NumInfos() int { return len(s.infoTable.Infos) }
