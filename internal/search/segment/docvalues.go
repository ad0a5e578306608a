package segment

import (
	"slices"

	"vermilion/internal/search/schema"
)

// Doc values, as in Lucene, are field values stored by document. They let a reply show NUMERIC, TAG and SORTABLE fields
// as of the search's snapshot, without reading the keyspace. Most values are in the segment anyway: numbers in the
// field's column, and sortable texts as sort keys. Only values that cannot be reproduced from those are stored
// separately, in a dictionary-encoded column. The separately stored values are:
//
//   - the text of a TAG field;
//   - a sortable text with uppercase letters, because its sort key is lowercased;
//   - values of kind SourceValue.

// DocValues is a handle for the doc values of one document. It keeps the document's whole segment in memory; Detach
// avoids that.
type DocValues struct {
	seg *Segment
	doc uint16
}

// DocValues returns a handle for the doc values of a document.
func (s *Segment) DocValues(doc uint16) DocValues { return DocValues{s, doc} }

// DocValue is the value of one field of a document, as it was indexed.
type DocValue struct {
	Kind   DocValueKind
	Number float64
	Text   []byte // must not be modified
}

// DocValueKind selects the valid field of a DocValue.
type DocValueKind uint8

// The kinds of doc values. The numbers are part of the persisted format.
const (
	NoValue     DocValueKind = iota // the document lacks the field
	NumberValue                     // Number is the field's only value
	TextValue                       // Text is the field's only value
	// Text holds bytes that the indexing code supplied; this package does not interpret them
	SourceValue
)

// Get returns the value of a field for which schema.Field.HasDocValues is true.
func (d DocValues) Get(field int) DocValue {
	s := d.seg
	if entry := s.stored[field].get(d.doc); len(entry) > 0 {
		return DocValue{Kind: DocValueKind(entry[0]), Text: entry[1:]}
	}
	if text, ok := s.sortKeys[field].get(d.doc); ok {
		return DocValue{Kind: TextValue, Text: text}
	}
	c := &s.Columns[field]
	if i := firstEntry(c.Docs, d.doc); i < len(c.Docs) && c.Docs[i] == d.doc {
		return DocValue{Kind: NumberValue, Number: c.Numbers[i]}
	}
	return DocValue{}
}

// Number is a fast path of Get for the common case of a NUMERIC field in which every document has exactly one number.
// If ok is false, the caller must use Get.
func (d DocValues) Number(field int) (f float64, ok bool) {
	c := &d.seg.Columns[field]
	if !c.OnePerDoc || int(d.doc) >= len(c.Numbers) || len(d.seg.stored[field].docs) > 0 {
		return 0, false
	}
	return c.Numbers[d.doc], true
}

// Detach copies the given fields of n documents into a new, minimal segment and points the documents' handles at the
// copy. The handles then no longer keep their original segments in memory. handleAt returns the handle of the i-th
// document. n must not exceed MaxDocs. Detach returns the size of the copy in bytes.
func Detach(def *schema.Schema, fields []int, n int, handleAt func(i int) *DocValues) int {
	dst := New(len(def.Fields))
	for _, field := range fields {
		for i := range n {
			dst.addDocValue(field, uint16(i), handleAt(i).Get(field))
		}
	}
	for i := range n {
		*handleAt(i) = dst.DocValues(uint16(i))
	}
	return int(dst.Memory().Bytes)
}

func (s *Segment) addDocValue(field int, doc uint16, v DocValue) {
	switch v.Kind {
	case NoValue:
	case NumberValue:
		s.Columns[field].add(doc, []float64{v.Number}, nil)
	default:
		s.stored[field].add(doc, append([]byte{byte(v.Kind)}, v.Text...))
	}
}

// storedValues is a sparse, dictionary-encoded column. Each entry is a DocValueKind byte followed by the text. A
// flushed segment stores equal entries once, so a low-cardinality field takes a few bits per document.
type storedValues struct {
	docs       []uint16   // ascending
	ordinals   PackedInts // ordinals[i] is the index of the entry of docs[i]
	entries    []byte
	ends       PackedInts // end offset of each entry in s.entries
	sharesDocs bool       // docs points into the shared identityDocs slice, so it takes no memory of its own
}

// get returns the entry of a document, or nil.
func (s *storedValues) get(doc uint16) []byte {
	if len(s.docs) == 0 {
		return nil
	}
	i := firstEntry(s.docs, doc)
	if i == len(s.docs) || s.docs[i] != doc {
		return nil
	}
	return s.at(i)
}

// at returns the entry of docs[i].
func (s *storedValues) at(i int) []byte {
	from, to := s.ends.span(int(s.ordinals.At(i)))
	return s.entries[from:to:to]
}

// add appends a document with a new entry and returns the entry's ordinal.
func (s *storedValues) add(doc uint16, entry []byte) uint32 {
	ordinal := uint32(s.ends.n)
	s.entries = append(s.entries, entry...)
	s.ends.add(uint32(len(s.entries)))
	s.addOrdinal(doc, ordinal)
	return ordinal
}

func (s *storedValues) addOrdinal(doc uint16, ordinal uint32) {
	s.docs = append(s.docs, doc)
	s.ordinals.add(ordinal)
}

// shareDocs replaces docs with the shared identityDocs if the document numbers have no gaps.
func (s *storedValues) shareDocs() {
	n := len(s.docs)
	if slices.Equal(s.docs, identityDocs()[:n]) {
		s.docs, s.sharesDocs = identityDocs()[:n:n], true
	}
}

func (s *storedValues) bytes() int64 {
	size := s.ordinals.Bytes() + BytesOf(s.entries) + s.ends.Bytes()
	if !s.sharesDocs {
		size += BytesOf(s.docs)
	}
	return size
}

// valid reports whether decoded arrays are consistent for a segment of n documents.
func (s *storedValues) valid(n int) bool {
	if len(s.docs) != s.ordinals.n || !isAscending(s.docs, n) || !validEnds(s.ends, len(s.entries)) {
		return false
	}
	for i := range s.ordinals.n {
		if int64(s.ordinals.At(i)) >= int64(s.ends.n) {
			return false
		}
	}
	return true
}

// addStored copies the stored values of the live documents to the new segment and deduplicates their entries.
func (m *merger) addStored() {
	for field := range m.dst.stored {
		dst, ordinals := &m.dst.stored[field], map[string]uint32{}
		for v := range m.sources {
			src := &m.sources[v].stored[field]
			for i, doc := range src.docs {
				YieldAt(i)
				newDoc, entry := m.docMaps[v][doc], src.at(i)
				if newDoc < 0 {
					continue
				}
				if ordinal, ok := ordinals[string(entry)]; ok {
					dst.addOrdinal(uint16(newDoc), ordinal)
				} else {
					ordinals[string(entry)] = dst.add(uint16(newDoc), entry)
				}
			}
		}
		dst.docs, dst.entries = trimmed(dst.docs), trimmed(dst.entries)
		dst.ordinals, dst.ends = dst.ordinals.compact(), dst.ends.compact()
	}
}
