package search

import (
	"bytes"
	"fmt"
	"sync"

	"vermilion/internal/base/geohash"
	"vermilion/internal/base/num"
	"vermilion/internal/search/geometry"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/text"
)

// draft is a document as an index will keep it. It is made before the index is locked, because to cut texts into words
// takes longer than all that follows.
type draft struct {
	key     []byte
	sum     uint64
	score   float32
	length  uint32    // words, weighed by fields
	most    uint32    // how often the most frequent word is there, weighed by fields
	numbers numbering // of the names
	entries []entry   // by number of the name
	met     []occurrence
	places  []byte
	columns []draftColumn // by field, and the payload
	records int           // entries of lists and columns; the tags of a field are one
	flaw    *FieldError   // the document is there without the shape of this field

	cutter text.Cutter
	words  []word // of a text, which were cut and are not added yet
	made   []byte // the texts of entries that do not stand in the document as they are
	named  int    // bytes of all names
}

// entry is what a list will say of the document.
type entry struct {
	digest digest
	text   []byte // of its name; it may lie in the document
	mark   mark   // of a word
	last   uint32 // of its places
	to     uint32 // where they end in draft.places; before sortPlaces how many bytes they have
	kind   uint16 // of its name
}

// word is a word of a text, in the way of the index.
type word struct {
	text   []byte
	digest digest
	place  uint32
}

// occurrence is a place where a word of the draft was met.
type occurrence struct {
	entry uint32
	place uint32
	step  uint32 // from the place before in which the word was met, or from 0
}

// draftColumn is what the document has in a field. See column.
type draftColumn struct {
	numbers []float64
	nodes   []uint32
	text    []byte
	hasText bool
}

var drafts = sync.Pool{New: func() any { return &draft{} }}

const largestKept = 1 << 16 // entries: a draft that had more is not used again

func (d *draft) release() {
	if len(d.entries) <= largestKept {
		drafts.Put(d)
	}
}

// size is about how many bytes of a segment the draft will take.
func (d *draft) size() int {
	n := len(d.key) + d.named + 8*len(d.entries) + len(d.places) + 40
	for i := range d.columns {
		c := &d.columns[i]
		n += len(c.text) + 10*len(c.numbers) + 6*len(c.nodes)
	}
	return n
}

func newDraft(fields int) *draft {
	d := drafts.Get().(*draft)
	d.key, d.length, d.most, d.records, d.flaw = d.key[:0], 0, 0, 0, nil
	d.numbers.reset()
	d.made, d.named = d.made[:0], 0
	d.entries, d.met, d.places = d.entries[:0], d.met[:0], d.places[:0]
	for len(d.columns) <= fields {
		d.columns = append(d.columns, draftColumn{})
	}
	d.columns = d.columns[:fields+1]
	for i := range d.columns {
		c := &d.columns[i]
		*c = draftColumn{numbers: c.numbers[:0], nodes: c.nodes[:0], text: c.text[:0]}
	}
	return d
}

// draft makes the draft of a document. The error is a *FieldError.
func (ix *Index) draft(doc *Document) (*draft, error) {
	d := newDraft(len(ix.schema.Fields))
	d.key, d.score = append(d.key, doc.Key...), float32(doc.Score)
	place := uint32(0)
	for i := range ix.schema.Fields {
		if err := ix.draftField(d, doc, i, &place); err != nil {
			d.release()
			return nil, &FieldError{Field: i, Text: err.Error()}
		}
	}
	if len(doc.Payload) > 0 {
		payload := &d.columns[len(ix.schema.Fields)]
		payload.text, payload.hasText = append(payload.text, doc.Payload...), true
	}
	d.sortPlaces()
	d.reduceMarks(ix.schema)
	for i, in := range ix.vectors { // when nothing can go wrong any more
		if in != nil {
			for _, t := range doc.Fields[i].Texts {
				n, same := ix.claim(doc.Key, i, t)
				if !same {
					n = in.Add(t)
				}
				d.columns[i].nodes = append(d.columns[i].nodes, uint32(n))
			}
		}
	}
	return d, nil
}

func (ix *Index) draftField(d *draft, doc *Document, i int, place *uint32) error {
	f, v := &ix.schema.Fields[i], &doc.Fields[i]
	if f.IndexMissing && !v.Has {
		d.add(ofMissing+i, nil, digestOf(ofMissing+i, nil))
	}
	if !v.Has {
		return nil
	}
	switch f.Kind {
	case schema.Text:
		ix.draftText(d, v.Texts, ix.languageOf(doc), i, place)
	case schema.Tag:
		if !f.NoIndex {
			d.records++
			for _, t := range v.Texts {
				d.addTags(f, i, t)
			}
		}
	case schema.Numeric:
		err := d.addNumbers(i, v)
		d.records += len(d.columns[i].numbers)
		return err
	case schema.Geo:
		if err := d.addPlaces(i, v); err != nil {
			return err
		}
		d.records += len(d.columns[i].numbers)
	case schema.GeoShape:
		d.addShape(f, i, v)
	case schema.Vectors:
		return checkVectors(ix.vectors[i], v)
	}
	if f.Sortable && len(v.Texts) > 0 {
		c := &d.columns[i]
		if c.hasText = true; f.Unnormalized {
			c.text = append(c.text, v.Texts[0]...)
		} else {
			c.text = text.Fold(c.text, v.Texts[0])
		}
	}
	return nil
}

func (ix *Index) languageOf(doc *Document) string {
	if doc.Language != "" {
		return doc.Language
	}
	return ix.schema.Language
}

// keep returns a copy of a text that is valid as long as the draft. It is quick if the text was written behind made.
func (d *draft) keep(text []byte) []byte {
	d.made = append(d.made, text...)
	return d.made[len(d.made)-len(text) : len(d.made) : len(d.made)]
}

// extend appends an empty element and returns it. To fill that in place is much quicker than to append a struct that
// was just put together: the processor waits before it reads in one piece what it has written in several.
func extend[T any](s *[]T) *T {
	var empty T
	*s = append(*s, empty)
	return &(*s)[len(*s)-1]
}

// add returns the number of the entry for a name, which may be new. The name's text must stay as it is.
func (d *draft) add(kind int, text []byte, of digest) int {
	d.numbers.makeRoom(1)
	i := d.numbers.add(of)
	if i == len(d.entries) {
		e := extend(&d.entries)
		e.digest, e.text, e.kind = of, text, uint16(kind)
		d.named += kindBytes + len(text)
		if kind == ofWords {
			d.records++
		}
	}
	return i
}

// longestTag is how much of a tag counts, in bytes.
const longestTag = 4096

func (d *draft) addTags(f *schema.Field, field int, s []byte) {
	if end := bytes.IndexByte(s, 0); end >= 0 {
		s = s[:end]
	}
	if f.Separator == 0 {
		if len(s) > 0 || f.IndexEmpty {
			d.addTag(f, field, s)
		}
		return
	}
	for more := true; more; {
		var tag []byte
		tag, s, more = bytes.Cut(s, []byte{f.Separator})
		if tag = bytes.Trim(tag, " \t\n\v\f\r"); len(tag) > 0 || f.IndexEmpty {
			d.addTag(f, field, tag[:min(len(tag), longestTag)])
		}
	}
}

func (d *draft) addTag(f *schema.Field, field int, tag []byte) {
	if !f.CaseSensitive {
		tag = d.keep(text.Lower(d.made[len(d.made):], tag))
	}
	d.add(ofTags+field, tag, digestOf(ofTags+field, tag))
}

func (d *draft) addNumbers(field int, v *Value) error {
	c := &d.columns[field]
	c.numbers = append(c.numbers, v.Numbers...)
	for _, t := range v.Texts {
		f, ok := num.ParseFloat(t)
		if !ok {
			return fmt.Errorf("Invalid numeric value: '%s'", t)
		}
		c.numbers = append(c.numbers, f)
	}
	return nil
}

// addPlaces adds places on the earth, "longitude,latitude" each. The comma may be a blank.
func (d *draft) addPlaces(field int, v *Value) error {
	c := &d.columns[field]
	for _, t := range v.Texts {
		end := bytes.IndexAny(t, ", ")
		x, okX := num.ParseFloat(t[:max(0, end)])
		y, okY := num.ParseFloat(bytes.TrimLeft(t[end+1:], " "))
		if !okX || !okY {
			return fmt.Errorf("Invalid geo string")
		}
		p := geohash.Point{Lon: x, Lat: y}
		if !p.Valid() {
			return fmt.Errorf("Invalid geo coordinates: %f, %f", x, y)
		}
		c.numbers = append(c.numbers, float64(geohash.Encode(p)))
	}
	return nil
}

// addShape adds the shape of a field, which can have one only.
func (d *draft) addShape(f *schema.Field, field int, v *Value) {
	if f.NoIndex || len(v.Texts) == 0 {
		return
	}
	var err error
	c := &d.columns[field]
	if c.numbers, err = geometry.Numbers(c.numbers, string(v.Texts[0]), f.Flat); err != nil {
		d.flaw = &FieldError{Field: field, Text: "Error indexing geoshape: " + err.Error()}
	}
}

func checkVectors(in *vectors, v *Value) error {
	for _, t := range v.Texts {
		if len(t) != in.size {
			return fmt.Errorf("Could not add vector with blob size %d (expected size %d)", len(t), in.size)
		}
	}
	return nil
}
