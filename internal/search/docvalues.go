package search

import (
	"bytes"
	"slices"

	"vermilion/internal/search/schema"
)

// Doc values, as Lucene calls them, are the values of fields by document. With them a reply shows NUMERIC, TAG and
// SORTABLE fields as they were in the search's snapshot, without reading keys. Most are there anyway: numbers in the
// field's column, and sortable texts as sort keys. Only a value that these do not reproduce is stored once more, in a
// dictionary-encoded column: the text of a TAG field, a sortable text with capitals, and Value.Source.

// DocValues gives access to the doc values of one document. It keeps the document's segment in memory: see Detach.
type DocValues struct {
	seg *Segment
	doc uint16
}

// DocValue is a field of a document as it was put.
type DocValue struct {
	Kind   DocValueKind
	Number float64
	Text   []byte // must not be changed
}

// DocValueKind says which member of a DocValue is valid.
type DocValueKind uint8

// The kinds of doc values. Files contain these numbers.
const (
	NoValue     DocValueKind = iota // the document lacks the field
	NumberValue                     // Number is its only value
	TextValue                       // Text is its only value
	SourceValue                     // Text is its Value.Source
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

// Number is a shortcut for Get of a NUMERIC field in which every document has one number, as is usual. If ok is
// false, Get has to be asked.
func (d DocValues) Number(field int) (f float64, ok bool) {
	c := &d.seg.Columns[field]
	if !c.OnePerDoc || int(d.doc) >= len(c.Numbers) || len(d.seg.stored[field].docs) > 0 {
		return 0, false
	}
	return c.Numbers[d.doc], true
}

// Detach copies the doc values of some fields of hits, so that hits which are kept for long do not keep merged
// segments in memory. Other fields can't be read afterwards. It returns the size of the copy.
func (ix *Index) Detach(hits []Hit, fields []int) (size int) {
	for chunk := range slices.Chunk(hits, MaxDocs) {
		to := NewSegment(len(ix.vectors))
		for _, field := range fields {
			for doc := range chunk {
				to.addDocValue(field, uint16(doc), chunk[doc].Values.Get(field))
			}
		}
		for doc := range chunk {
			chunk[doc].Values = DocValues{to, uint16(doc)}
		}
		size += int(to.Memory().Bytes)
	}
	return size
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

// Store sets c.stored if the number or sort key that c has by now does not reproduce the value.
func (c *FieldValues) Store(f *schema.Field, v *Value) {
	switch {
	case !f.HasDocValues():
	case len(v.Source) > 0:
		c.stored = append(append(c.stored, byte(SourceValue)), v.Source...)
	case !v.Present || f.Kind == schema.Numeric || len(v.Texts) == 0:
	case !c.HasSortKey || !bytes.Equal(c.SortKey, v.Texts[0]):
		c.stored = append(append(c.stored, byte(TextValue)), v.Texts[0]...)
	}
}

// storedValues has an entry for some documents of a segment: a DocValueKind, then the text. In a packed segment equal
// entries are stored once, so a field with few different values takes a few bits a document.
type storedValues struct {
	docs       []uint16   // ascending
	ordinals   PackedInts // of the entry of each of docs
	entries    []byte
	ends       PackedInts // of each entry
	sharesDocs bool       // docs is shared: see identityDocs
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

// add adds a document with an entry of its own, and returns the entry's ordinal.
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

// shareDocs frees docs if every document has an entry.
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

// valid reports whether the arrays that a file has are consistent, in a segment of n documents.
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

// addStored gives the new segment the stored values of the live documents, each different entry once.
func (p *merger) addStored() {
	for field := range p.to.stored {
		to, ordinals := &p.to.stored[field], map[string]uint32{}
		for v := range p.from {
			from := &p.from[v].stored[field]
			for i, doc := range from.docs {
				YieldAt(i)
				newDoc, entry := p.docMaps[v][doc], from.at(i)
				if newDoc < 0 {
					continue
				}
				if ordinal, ok := ordinals[string(entry)]; ok {
					to.addOrdinal(uint16(newDoc), ordinal)
				} else {
					ordinals[string(entry)] = to.add(uint16(newDoc), entry)
				}
			}
		}
		to.docs, to.entries = trimmed(to.docs), trimmed(to.entries)
		to.ordinals, to.ends = to.ordinals.compact(), to.ends.compact()
	}
}
