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

// analyzedDoc is a document as an index will keep it. It is made before the index is locked, because to cut texts into
// words takes as long as all that follows.
type analyzedDoc struct {
	Key         []byte
	Fingerprint uint64
	Score       float32
	Length      uint32 // words, weighed by fields
	fields      []fieldTokens
	tokens      []token         // of one passage after the other
	positions   []tokenPosition // likewise
	Values      []FieldValues   // by field, and the payload
	shapeErr    *FieldError     // the document is there without the shape of this field

	Records int       // entries of lists and columns, but for those of words; the tags of a field are one
	freqs   termFreqs // which the journal counts

	tokenizer  analysis.Tokenizer
	dedup      hashTable // of the words behind the first dedupThreshold
	textBuf    []byte    // the texts of words that do not stand in the document as they are
	termBuf    []byte    // scratch: a stem or the like
	tokenBytes int       // bytes of all words
}

// fieldTokens is the words or the tags of a field.
type fieldTokens struct {
	analyzerSettings
	firstToken, firstPosition int // where they begin in the draft
}

// token is a word of a text, in the way of the index, or a tag.
type token struct {
	text  []byte // it may lie in the document
	hash  tokenHash
	count uint32 // that it was met
	form  uint32 // its number in the journal
}

// dedupThreshold is from how many words on a draft looks whether it has a word already, which saves the journal its
// time. In a short text few come again.
const dedupThreshold = 1024

// tokenPosition is a place where a word of the draft stands; 0 for tags.
type tokenPosition struct{ token, position uint32 }

// FieldValues is what the document has in a field. See column.
type FieldValues struct {
	Numbers    []float64
	Nodes      []uint32
	SortKey    []byte
	HasSortKey bool
	stored     []byte // an entry of storedValues, or empty
}

var analyzedDocPool = sync.Pool{New: func() any { return &analyzedDoc{} }}

const maxPooledPositions = 1 << 16 // places: a draft that had more is not used again

func (d *analyzedDoc) release() {
	if len(d.positions) <= maxPooledPositions {
		analyzedDocPool.Put(d)
	}
}

// baseSize is about how many bytes of a segment the draft will take, beside PositionBytes for each place of a name.
func (d *analyzedDoc) baseSize() int {
	n := len(d.Key) + d.tokenBytes + DocumentBytes
	for i := range d.Values {
		c := &d.Values[i]
		n += len(c.SortKey) + len(c.stored) + 10*len(c.Numbers) + 6*len(c.Nodes)
	}
	return n
}

func newAnalyzedDoc(fields int) *analyzedDoc {
	d := analyzedDocPool.Get().(*analyzedDoc)
	d.Key, d.Length, d.Records, d.shapeErr = d.Key[:0], 0, 0, nil
	d.dedup.reset()
	d.freqs.reset()
	d.textBuf, d.tokenBytes = d.textBuf[:0], 0
	d.fields, d.tokens, d.positions = d.fields[:0], d.tokens[:0], d.positions[:0]
	for len(d.Values) <= fields {
		d.Values = append(d.Values, FieldValues{})
	}
	d.Values = d.Values[:fields+1]
	for i := range d.Values {
		c := &d.Values[i]
		*c = FieldValues{Numbers: c.Numbers[:0], Nodes: c.Nodes[:0], SortKey: c.SortKey[:0], stored: c.stored[:0]}
	}
	return d
}

// prepare makes the draft of a document. The error is a *FieldError, or a *crash.Panic of the analysis.
func (ix *Index) prepare(doc *Document) (*analyzedDoc, error) {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	var err error
	if p := crash.Catch(func() { err = ix.analyze(d, doc) }); p != nil {
		return nil, p // d may be inconsistent, so it does not go back to the pool
	}
	if err != nil {
		d.release()
		return nil, err
	}
	for i, vf := range ix.vectors { // when nothing can go wrong any more
		if vf != nil {
			for _, t := range doc.Fields[i].Texts {
				n, same := ix.reuseVector(doc.Key, i, t)
				if !same {
					n = vf.Add(t)
				}
				d.Values[i].Nodes = append(d.Values[i].Nodes, uint32(n))
			}
		}
	}
	return d, nil
}

// Accepts reports whether Put would add a document, without adding it.
func (ix *Index) Accepts(doc *Document) bool {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	err := ix.analyze(d, doc)
	d.release()
	return err == nil
}

// analyze fills a draft with everything but the vectors of a document. It does not change the contents of the index.
func (ix *Index) analyze(d *analyzedDoc, doc *Document) error {
	d.Key, d.Score = append(d.Key, doc.Key...), float32(doc.Score)
	position := uint32(0)
	for i := range ix.schema.Fields {
		if err := ix.analyzeField(d, doc, i, &position); err != nil {
			return &FieldError{Field: i, Text: err.Error()}
		}
		d.Values[i].Store(&ix.schema.Fields[i], &doc.Fields[i])
	}
	if len(doc.Payload) > 0 {
		payload := &d.Values[len(ix.schema.Fields)]
		payload.SortKey, payload.HasSortKey = append(payload.SortKey, doc.Payload...), true
	}
	if err := ix.checkSynonyms(d); err != nil {
		return err
	}
	d.warmStemCache()
	return nil
}

func (ix *Index) analyzeField(d *analyzedDoc, doc *Document, i int, position *uint32) error {
	f, v := &ix.schema.Fields[i], &doc.Fields[i]
	if f.IndexMissing && !v.Present {
		d.beginField(analyzerSettings{kind: KindMissing + i})
		d.addToken(nil, hashToken(nil), 0)
	}
	if !v.Present {
		return nil
	}
	switch f.Kind {
	case schema.Text:
		ix.analyzeText(d, v.Texts, ix.languageOf(doc), i, position)
	case schema.Tag:
		if !f.NoIndex {
			d.Records++
			d.beginField(analyzerSettings{kind: KindTag + i})
			for _, t := range v.Texts {
				d.addTags(f, t)
			}
		}
	case schema.Numeric:
		err := d.addNumbers(i, v)
		d.Records += len(d.Values[i].Numbers)
		return err
	case schema.Geo:
		if err := d.addGeoPoints(i, v); err != nil {
			return err
		}
		d.Records += len(d.Values[i].Numbers)
	case schema.GeoShape:
		d.addShape(f, i, v)
	case schema.Vectors:
		return checkVectors(ix.vectors[i], v)
	}
	if f.Sortable && len(v.Texts) > 0 {
		c := &d.Values[i]
		c.HasSortKey = true
		if f.Unnormalized {
			c.SortKey = append(c.SortKey, v.Texts[0]...)
		} else {
			c.SortKey = analysis.Fold(c.SortKey, v.Texts[0])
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

// copyText returns a copy of a text that is valid as long as the draft. It is quick if the text was written behind
// made.
func (d *analyzedDoc) copyText(text []byte) []byte {
	d.textBuf = append(d.textBuf, text...)
	return d.textBuf[len(d.textBuf)-len(text) : len(d.textBuf) : len(d.textBuf)]
}

// appendZero appends an empty element and returns it. To fill that in place is much quicker than to append a struct
// that was just put together: the processor waits before it reads in one piece what it has written in several.
func appendZero[T any](s *[]T) *T {
	var empty T
	*s = append(*s, empty)
	return &(*s)[len(*s)-1]
}

// beginField begins a passage.
func (d *analyzedDoc) beginField(settings analyzerSettings) {
	d.fields = append(d.fields, fieldTokens{settings, len(d.tokens), len(d.positions)})
}

// tokensOf returns the words of a passage, and positionsOf where they stand.
func (d *analyzedDoc) tokensOf(field int) []token {
	if field+1 < len(d.fields) {
		return d.tokens[d.fields[field].firstToken:d.fields[field+1].firstToken]
	}
	return d.tokens[d.fields[field].firstToken:]
}

func (d *analyzedDoc) positionsOf(field int) []tokenPosition {
	if field+1 < len(d.fields) {
		return d.positions[d.fields[field].firstPosition:d.fields[field+1].firstPosition]
	}
	return d.positions[d.fields[field].firstPosition:]
}

// addToken adds a word to the last passage. Its text must stay as it is.
func (d *analyzedDoc) addToken(text []byte, hash tokenHash, position uint32) {
	n := len(d.tokens)
	if n >= dedupThreshold {
		n = d.dedupToken(hash)
	}
	if n == len(d.tokens) {
		w := appendZero(&d.tokens)
		w.text, w.hash = text, hash
		d.tokenBytes += len(text)
	}
	d.tokens[n].count++
	d.positions = append(d.positions, tokenPosition{uint32(n), position})
}

// dedupToken returns the number of a word in the last passage, or the one that it will get.
func (d *analyzedDoc) dedupToken(h tokenHash) int {
	hash, first := h.tableHash(uint32(len(d.fields))), d.fields[len(d.fields)-1].firstToken
	d.dedup.reserve(1)
	at := d.dedup.lookup(hash, func(n uint32) bool { return int(n) >= first && d.tokens[n].hash == h })
	if at.id == 0 {
		d.dedup.insert(at, hash, len(d.tokens))
	}
	return int(at.id) - 1
}

// maxTagBytes is how much of a tag counts, in bytes.
const maxTagBytes = 4096

func (d *analyzedDoc) addTags(f *schema.Field, s []byte) {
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
			d.addTag(f, tag[:min(len(tag), maxTagBytes)])
		}
	}
}

func (d *analyzedDoc) addTag(f *schema.Field, tag []byte) {
	if !f.CaseSensitive {
		tag = d.copyText(analysis.Lower(d.textBuf[len(d.textBuf):], tag))
	}
	d.addToken(tag, hashToken(tag), 0)
}

func (d *analyzedDoc) addNumbers(field int, v *Value) error {
	c := &d.Values[field]
	c.Numbers = append(c.Numbers, v.Numbers...)
	for _, t := range v.Texts {
		f, ok := num.ParseFloat(t)
		if !ok {
			return fmt.Errorf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value: '%s'", t)
		}
		c.Numbers = append(c.Numbers, f)
	}
	return nil
}

// addGeoPoints adds places on the earth, "longitude,latitude" each. The comma may be a blank.
func (d *analyzedDoc) addGeoPoints(field int, v *Value) error {
	c := &d.Values[field]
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
		c.Numbers = append(c.Numbers, float64(geohash.Encode(p)))
	}
	return nil
}

// addShape adds the shape of a field, which can have one only.
func (d *analyzedDoc) addShape(f *schema.Field, field int, v *Value) {
	if f.NoIndex || len(v.Texts) == 0 {
		return
	}
	var err error
	c := &d.Values[field]
	if c.Numbers, err = geometry.AppendEncoded(c.Numbers, string(v.Texts[0]), f.Flat); err != nil {
		d.shapeErr = &FieldError{Field: field, Text: "SEARCH_VALUE_BAD Error indexing geoshape: " + err.Error()}
	}
}

func checkVectors(vf *VectorField, v *Value) error {
	for _, t := range v.Texts {
		if len(t) != vf.VectorBytes {
			return fmt.Errorf("SEARCH_VECTOR_BLOB_SIZE_MISMATCH Could not add vector with blob size %d (expected "+
				"size %d)", len(t), vf.VectorBytes)
		}
	}
	return nil
}
