package search

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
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
	length  uint32 // words, weighed by fields
	most    uint32 // how often the most frequent word is there, weighed by fields
	names   names
	entries []entry // by number of the name
	met     []occurrence
	places  []byte
	columns []draftColumn // by field, and the payload
	records int           // entries of lists and columns; the tags of a field are one
	flaw    *FieldError   // the document is there without the shape of this field

	cutter text.Cutter
	name   []byte // scratch
	folded []byte
	form   []byte
}

// entry is what a list will say of the document.
type entry struct {
	hash     uint32
	mark     mark
	last     uint32 // of its places
	size     int    // of its places, in bytes
	from, to int    // where they are in draft.places
}

// occurrence is a place where a word of the draft was met.
type occurrence struct {
	entry int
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
	n := len(d.key) + len(d.names.text) + 8*len(d.entries) + len(d.places) + 40
	for i := range d.columns {
		c := &d.columns[i]
		n += len(c.text) + 10*len(c.numbers) + 6*len(c.nodes)
	}
	return n
}

func newDraft(fields int) *draft {
	d := drafts.Get().(*draft)
	d.key, d.length, d.most, d.records, d.flaw = d.key[:0], 0, 0, 0, nil
	d.names.reset()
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
		d.add(ofMissing+i, nil)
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

func (ix *Index) draftText(d *draft, texts [][]byte, language string, i int, place *uint32) {
	f := &ix.schema.Fields[i]
	if f.NoIndex {
		return
	}
	if language == text.Chinese {
		ix.hasChinese.Store(true)
	}
	stemmer := text.StemmerOf(language)
	for k, t := range texts {
		if k > 0 {
			*place += uint32(cmp.Or(ix.schema.Gap, usualGap) - 1)
		}
		if len(t) == 0 && f.IndexEmpty {
			*place++
			ix.draftWord(d, i, nil, stemmer, *place)
			continue
		}
		d.cutter.Start(t, language)
		for word := d.cutter.Next(); word != nil; word = d.cutter.Next() {
			if len(word) > ix.longestStop || !ix.stopWords[string(word)] {
				*place++
				ix.draftWord(d, i, word, stemmer, *place)
				if d.cutter.Pair != nil {
					ix.draftWord(d, i, d.cutter.Pair, stemmer, *place)
				}
			}
		}
	}
}

// draftWord adds a word, and all else by which it is found.
func (ix *Index) draftWord(d *draft, field int, word []byte, stemmer *text.Stemmer, place uint32) {
	f, in := &ix.schema.Fields[field], ix.textFields[field]
	if ix.schema.NoOffsets {
		place = 0
	}
	d.meet(word, place, in, f.Weight)
	d.length += max(1, uint32(f.Weight))
	if !f.NoStem && len(word) >= cmp.Or(ix.schema.LeastStemmed, usualStemmed) {
		if d.form = stemmer.AppendStem(append(d.form[:0], '+'), word); !bytes.Equal(d.form[1:], word) {
			d.meet(d.form, place, in, f.Weight*stemWeight)
		}
	}
	for _, group := range (*ix.synonyms.Load())[string(word)] {
		d.form = append(append(d.form[:0], '~'), group...)
		d.meet(d.form, place, in, f.Weight)
	}
	if f.Phonetic != "" && len(word) >= cmp.Or(ix.schema.LeastSpoken, usualSpoken) {
		if d.form = text.Sound(append(d.form[:0], '<'), word); len(d.form) > 1 {
			d.meet(d.form, place, in, f.Weight)
		}
	}
}

const (
	usualStemmed = 4
	usualSpoken  = 3
	usualGap     = 100
	stemWeight   = 0.2 // of a stem beside its word
)

// meet notes that a word stands in a place, from 1 on; 0 if places do not matter.
func (d *draft) meet(word []byte, place uint32, field fieldSet, weight float64) {
	i := d.add(ofWords, word)
	e := &d.entries[i]
	e.mark.freq += max(1, uint32(weight))
	e.mark.fields = e.mark.fields.or(field)
	d.most = max(d.most, e.mark.freq)
	if place > 0 {
		e.mark.places++
		d.met = append(d.met, occurrence{i, place, place - e.last})
		e.size += (bits.Len32((place-e.last)|1) + 6) / 7 // as a varint
		e.last = place
	}
}

// add returns the number of the entry for a name, which may be new.
func (d *draft) add(kind int, of []byte) int {
	d.name = appendName(d.name[:0], kind, of)
	hash := hashName(d.name)
	i := d.names.add(d.name, hash)
	if i == len(d.entries) {
		d.entries = append(d.entries, entry{hash: hash})
		if kind == ofWords {
			d.records++
		}
	}
	return i
}

// sortPlaces writes the places of each word behind each other.
func (d *draft) sortPlaces() {
	size := 0
	for i := range d.entries {
		e := &d.entries[i]
		e.from, e.to = size, size
		size += e.size
	}
	d.places = slices.Grow(d.places, size)[:size]
	for _, o := range d.met {
		e := &d.entries[o.entry]
		e.to += binary.PutUvarint(d.places[e.to:], uint64(o.step))
	}
}

// reduceMarks leaves out of the marks what the schema does not want. A document with very many words may have them in
// as many combinations of fields; then each of them is found in all fields, because a segment has no more marks.
func (d *draft) reduceMarks(s *schema.Schema) {
	for i := range d.entries {
		m := &d.entries[i].mark
		if *m == (mark{}) {
			continue
		}
		if s.NoFrequencies {
			m.freq = 1
		}
		if s.NoFields || len(d.entries) > mostMarks {
			m.fields = allFields
		}
	}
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
		d.folded = append(d.folded[:0], tag...)
		d.folded = text.Lower(d.folded, d.folded)
		tag = d.folded
	}
	d.add(ofTags+field, tag)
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
