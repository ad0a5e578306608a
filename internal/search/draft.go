package search

import (
	"bytes"
	"fmt"
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/geohash"
	"vermilion/internal/base/num"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/geometry"
	"vermilion/internal/search/schema"
)

// draft is a document as an index will keep it. It is made before the index is locked, because to cut texts into words
// takes as long as all that follows.
type draft struct {
	key      []byte
	sum      uint64
	score    float32
	length   uint32 // words, weighed by fields
	passages []passage
	words    []word        // of one passage after the other
	met      []met         // likewise
	columns  []draftColumn // by field, and the payload
	flaw     *FieldError   // the document is there without the shape of this field

	records int         // entries of lists and columns, but for those of words; the tags of a field are one
	freqs   frequencies // which the journal counts

	cutter  analysis.Tokenizer
	repeats numbering // of the words behind the first fewWords
	made    []byte    // the texts of words that do not stand in the document as they are
	form    []byte    // scratch: a stem or the like
	named   int       // bytes of all words
}

// passage is the words or the tags of a field.
type passage struct {
	wording
	words, met int // where they begin in the draft
}

// word is a word of a text, in the way of the index, or a tag.
type word struct {
	text     []byte // it may lie in the document
	digest   digest
	times    uint32 // that it was met
	spelling uint32 // its number in the journal
}

// fewWords is from how many words on a draft looks whether it has a word already, which saves the journal its time. In
// a short text few come again.
const fewWords = 1024

// met is a place where a word of the draft stands; 0 for tags.
type met struct{ word, place uint32 }

// draftColumn is what the document has in a field. See column.
type draftColumn struct {
	numbers []float64
	nodes   []uint32
	text    []byte
	hasText bool
	stored  []byte // an entry of storedValues, or empty
}

var drafts = sync.Pool{New: func() any { return &draft{} }}

const largestKept = 1 << 16 // places: a draft that had more is not used again

func (d *draft) release() {
	if len(d.met) <= largestKept {
		drafts.Put(d)
	}
}

// size is about how many bytes of a segment the draft will take, beside placeBytes for each place of a name.
func (d *draft) size() int {
	n := len(d.key) + d.named + documentBytes
	for i := range d.columns {
		c := &d.columns[i]
		n += len(c.text) + len(c.stored) + 10*len(c.numbers) + 6*len(c.nodes)
	}
	return n
}

func newDraft(fields int) *draft {
	d := drafts.Get().(*draft)
	d.key, d.length, d.records, d.flaw = d.key[:0], 0, 0, nil
	d.repeats.reset()
	d.freqs.reset()
	d.made, d.named = d.made[:0], 0
	d.passages, d.words, d.met = d.passages[:0], d.words[:0], d.met[:0]
	for len(d.columns) <= fields {
		d.columns = append(d.columns, draftColumn{})
	}
	d.columns = d.columns[:fields+1]
	for i := range d.columns {
		c := &d.columns[i]
		*c = draftColumn{numbers: c.numbers[:0], nodes: c.nodes[:0], text: c.text[:0], stored: c.stored[:0]}
	}
	return d
}

// draft makes the draft of a document. The error is a *FieldError, or a *crash.Panic of the analysis.
func (ix *Index) draft(doc *Document) (*draft, error) {
	d := newDraft(len(ix.schema.Fields))
	var err error
	if p := crash.Catch(func() { err = ix.analyze(d, doc) }); p != nil {
		return nil, p // d may be inconsistent, so it does not go back to the pool
	}
	if err != nil {
		d.release()
		return nil, err
	}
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

// Accepts reports whether Put would add a document, without adding it.
func (ix *Index) Accepts(doc *Document) bool {
	d := newDraft(len(ix.schema.Fields))
	err := ix.analyze(d, doc)
	d.release()
	return err == nil
}

// analyze fills a draft with everything but the vectors of a document. It does not change the contents of the index.
func (ix *Index) analyze(d *draft, doc *Document) error {
	d.key, d.score = append(d.key, doc.Key...), float32(doc.Score)
	place := uint32(0)
	for i := range ix.schema.Fields {
		if err := ix.draftField(d, doc, i, &place); err != nil {
			return &FieldError{Field: i, Text: err.Error()}
		}
		d.columns[i].store(&ix.schema.Fields[i], &doc.Fields[i])
	}
	if len(doc.Payload) > 0 {
		payload := &d.columns[len(ix.schema.Fields)]
		payload.text, payload.hasText = append(payload.text, doc.Payload...), true
	}
	if err := ix.checkSynonyms(d); err != nil {
		return err
	}
	d.learnStems()
	return nil
}

func (ix *Index) draftField(d *draft, doc *Document, i int, place *uint32) error {
	f, v := &ix.schema.Fields[i], &doc.Fields[i]
	if f.IndexMissing && !v.Present {
		d.begin(wording{kind: ofMissing + i})
		d.add(nil, digestOf(nil), 0)
	}
	if !v.Present {
		return nil
	}
	switch f.Kind {
	case schema.Text:
		ix.draftText(d, v.Texts, ix.languageOf(doc), i, place)
	case schema.Tag:
		if !f.NoIndex {
			d.records++
			d.begin(wording{kind: ofTags + i})
			for _, t := range v.Texts {
				d.addTags(f, t)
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
		c.hasText = true
		if f.Unnormalized {
			c.text = append(c.text, v.Texts[0]...)
		} else {
			c.text = analysis.Fold(c.text, v.Texts[0])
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

// begin begins a passage.
func (d *draft) begin(how wording) {
	d.passages = append(d.passages, passage{how, len(d.words), len(d.met)})
}

// wordsOf returns the words of a passage, and metOf where they stand.
func (d *draft) wordsOf(passage int) []word {
	if passage+1 < len(d.passages) {
		return d.words[d.passages[passage].words:d.passages[passage+1].words]
	}
	return d.words[d.passages[passage].words:]
}

func (d *draft) metOf(passage int) []met {
	if passage+1 < len(d.passages) {
		return d.met[d.passages[passage].met:d.passages[passage+1].met]
	}
	return d.met[d.passages[passage].met:]
}

// add adds a word to the last passage. Its text must stay as it is.
func (d *draft) add(text []byte, of digest, place uint32) {
	n := len(d.words)
	if n >= fewWords {
		n = d.numberOf(of)
	}
	if n == len(d.words) {
		w := extend(&d.words)
		w.text, w.digest = text, of
		d.named += len(text)
	}
	d.words[n].times++
	d.met = append(d.met, met{uint32(n), place})
}

// numberOf returns the number of a word in the last passage, or the one that it will get.
func (d *draft) numberOf(of digest) int {
	hash, first := of.hash(uint32(len(d.passages))), d.passages[len(d.passages)-1].words
	d.repeats.makeRoom(1)
	at := d.repeats.slot(hash, func(n uint32) bool { return int(n) >= first && d.words[n].digest == of })
	if at.number == 0 {
		d.repeats.fill(at, hash, len(d.words))
	}
	return int(at.number) - 1
}

// longestTag is how much of a tag counts, in bytes.
const longestTag = 4096

func (d *draft) addTags(f *schema.Field, s []byte) {
	if end := bytes.IndexByte(s, 0); end >= 0 {
		s = s[:end]
	}
	if f.Separator == 0 {
		if len(s) > 0 || f.IndexEmpty {
			d.addTag(f, s)
		}
		return
	}
	for more := true; more; {
		var tag []byte
		tag, s, more = bytes.Cut(s, []byte{f.Separator})
		tag = bytes.Trim(tag, " \t\n\v\f\r")
		if len(tag) > 0 || f.IndexEmpty {
			d.addTag(f, tag[:min(len(tag), longestTag)])
		}
	}
}

func (d *draft) addTag(f *schema.Field, tag []byte) {
	if !f.CaseSensitive {
		tag = d.keep(analysis.Lower(d.made[len(d.made):], tag))
	}
	d.add(tag, digestOf(tag), 0)
}

func (d *draft) addNumbers(field int, v *Value) error {
	c := &d.columns[field]
	c.numbers = append(c.numbers, v.Numbers...)
	for _, t := range v.Texts {
		f, ok := num.ParseFloat(t)
		if !ok {
			return fmt.Errorf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value: '%s'", t)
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
		if (!okX || !okY) && len(t) > 128 {
			return fmt.Errorf("SEARCH_PARSE_ARGS Geo string cannot be longer than 128 bytes")
		}
		if !okX || !okY {
			return fmt.Errorf("SEARCH_PARSE_ARGS Invalid geo string")
		}
		p := geohash.Point{Lon: x, Lat: y}
		if !p.Valid() {
			return fmt.Errorf("SEARCH_GEO_COORDINATES_INVALID Invalid geo coordinates: %f, %f", x, y)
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
	if c.numbers, err = geometry.AppendEncoded(c.numbers, string(v.Texts[0]), f.Flat); err != nil {
		d.flaw = &FieldError{Field: field, Text: "SEARCH_VALUE_BAD Error indexing geoshape: " + err.Error()}
	}
}

func checkVectors(in *vectors, v *Value) error {
	for _, t := range v.Texts {
		if len(t) != in.size {
			return fmt.Errorf("SEARCH_VECTOR_BLOB_SIZE_MISMATCH Could not add vector with blob size %d (expected "+
				"size %d)", len(t), in.size)
		}
	}
	return nil
}
