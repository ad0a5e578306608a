package index

import (
	"bytes"
	"errors"
	"fmt"
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/geohash"
	"vermilion/internal/base/num"
	"vermilion/internal/search/analysis"
	"vermilion/internal/search/geometry"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
)

// analyzedDoc is a document after analysis, ready to be added to the write buffer. Analysis runs before the index is
// locked, because tokenizing takes about half of the total indexing time.
type analyzedDoc struct {
	segment.DocData
	fields    []fieldTokens
	tokens    []token         // the tokens of all fields, concatenated
	positions []tokenPosition // the token positions of all fields, concatenated
	shapeErr  *FieldError     // set if a GEOSHAPE value is invalid; the document is then indexed without that value

	freqs termFreqs // term frequencies; computed when the document is added to the write buffer

	tokenizer  analysis.Tokenizer
	dedup      hashTable // hash table of the tokens added after dedupThreshold was reached
	textBuf    []byte    // holds the tokens that are not substrings of the document, such as lowercased words
	termBuf    []byte    // scratch space for a stem, synonym group or phonetic code
	tokenBytes int       // total length of all tokens
}

// fieldTokens describes the words or tags of one field of an analyzedDoc.
type fieldTokens struct {
	analyzerSettings
	firstToken, firstPosition int // start of the field in analyzedDoc.tokens and analyzedDoc.positions
}

// token is a normalized word of a TEXT field, or a tag.
type token struct {
	text  []byte // may alias the document
	hash  tokenHash
	count uint32 // number of occurrences
	form  uint32 // ID of the write buffer's entry (surfaceForm) for this token
}

// dedupThreshold is the number of tokens that an analyzedDoc stores without checking for duplicates. Further tokens are
// deduplicated, which saves lookups in the write buffer. Short texts repeat too few words for deduplication to pay off.
const dedupThreshold = 1024

// tokenPosition is one occurrence of a token: its index in analyzedDoc.tokens, and its position, which is 0 for tags.
type tokenPosition struct{ token, position uint32 }

var analyzedDocPool = sync.Pool{New: func() any { return &analyzedDoc{} }}

const maxPooledPositions = 1 << 16 // an analyzedDoc with more positions does not return to the pool

func (d *analyzedDoc) release() {
	if len(d.positions) <= maxPooledPositions {
		analyzedDocPool.Put(d)
	}
}

// baseSize estimates the bytes that the document will take in a segment, not counting its term positions.
func (d *analyzedDoc) baseSize() int {
	n := len(d.Key) + d.tokenBytes + segment.DocumentBytes
	for i := range d.Values {
		n += d.Values[i].Size()
	}
	return n
}

// newAnalyzedDoc returns an empty analyzedDoc from the pool. The caller must release it.
func newAnalyzedDoc(fields int) *analyzedDoc {
	d := analyzedDocPool.Get().(*analyzedDoc)
	d.Key = d.Key[:0]
	d.Length = 0
	d.Records = 0
	d.shapeErr = nil
	d.dedup.reset()
	d.freqs.reset()
	d.textBuf, d.tokenBytes = d.textBuf[:0], 0
	d.fields = d.fields[:0]
	d.tokens = d.tokens[:0]
	d.positions = d.positions[:0]
	for len(d.Values) <= fields {
		d.Values = append(d.Values, segment.FieldValues{})
	}
	d.Values = d.Values[:fields+1]
	for i := range d.Values {
		d.Values[i].Reset()
	}
	return d
}

// prepare analyzes a document and adds its vectors to their HNSW graphs. The error is a *FieldError, or a *crash.Panic
// if the analysis panicked.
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
	// Add the vectors last, when nothing can fail anymore, so that they never have to be rolled back.
	for i, vf := range ix.vectors {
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

// Accepts reports whether Put would add the document. It does not change the index.
func (ix *Index) Accepts(doc *Document) bool {
	d := newAnalyzedDoc(len(ix.schema.Fields))
	err := ix.analyze(d, doc)
	d.release()
	return err == nil
}

// analyze fills d with all fields of doc except its vectors. It does not change the contents of the index.
func (ix *Index) analyze(d *analyzedDoc, doc *Document) error {
	d.Key, d.Score = append(d.Key, doc.Key...), float32(doc.Score)
	position := uint32(0)
	for i := range ix.schema.Fields {
		if err := ix.analyzeField(d, doc, i, &position); err != nil {
			return &FieldError{Field: i, Text: err.Error()}
		}
		storeDocValue(&d.Values[i], &ix.schema.Fields[i], &doc.Fields[i])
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

// analyzeField analyzes field i of doc. *position is the last token position used so far, and is advanced past the
// field's tokens.
func (ix *Index) analyzeField(d *analyzedDoc, doc *Document, i int, position *uint32) error {
	f, v := &ix.schema.Fields[i], &doc.Fields[i]
	if f.IndexMissing && !v.Present {
		d.beginField(analyzerSettings{kind: segment.KindMissing + i})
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
			d.beginField(analyzerSettings{kind: segment.KindTag + i})
			for _, t := range v.Texts {
				d.addTags(f, t, ix.schema.Analysis)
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
		return checkVectors(f.Vector, ix.vectors[i], v)
	}
	if f.Sortable && len(v.Texts) > 0 {
		values := &d.Values[i]
		values.HasSortKey = true
		if f.Unnormalized {
			values.SortKey = append(values.SortKey, v.Texts[0]...)
		} else {
			values.SortKey = analysis.Fold(values.SortKey, v.Texts[0])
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

// copyText returns a copy of text that stays valid until d is released. If the caller built text in the spare capacity
// of textBuf, the bytes stay in place and nothing is allocated.
func (d *analyzedDoc) copyText(text []byte) []byte {
	d.textBuf = append(d.textBuf, text...)
	return d.textBuf[len(d.textBuf)-len(text) : len(d.textBuf) : len(d.textBuf)]
}

// appendZero appends a zero element and returns a pointer to it. Filling the element in place is much faster than
// building a struct and appending it, because copying a struct whose fields were just written causes a store-forwarding
// stall.
func appendZero[T any](s *[]T) *T {
	var empty T
	*s = append(*s, empty)
	return &(*s)[len(*s)-1]
}

// beginField starts a new field for addToken.
func (d *analyzedDoc) beginField(settings analyzerSettings) {
	d.fields = append(d.fields, fieldTokens{settings, len(d.tokens), len(d.positions)})
}

// tokensOf returns the tokens of d.fields[field].
func (d *analyzedDoc) tokensOf(field int) []token {
	if field+1 < len(d.fields) {
		return d.tokens[d.fields[field].firstToken:d.fields[field+1].firstToken]
	}
	return d.tokens[d.fields[field].firstToken:]
}

// positionsOf returns the token occurrences of d.fields[field].
func (d *analyzedDoc) positionsOf(field int) []tokenPosition {
	if field+1 < len(d.fields) {
		return d.positions[d.fields[field].firstPosition:d.fields[field+1].firstPosition]
	}
	return d.positions[d.fields[field].firstPosition:]
}

// addToken adds an occurrence of a token to the current field. text must not change until d is released.
func (d *analyzedDoc) addToken(text []byte, hash tokenHash, position uint32) {
	n := len(d.tokens)
	if n >= dedupThreshold {
		n = d.dedupToken(hash)
	}
	if n == len(d.tokens) {
		tok := appendZero(&d.tokens)
		tok.text, tok.hash = text, hash
		d.tokenBytes += len(text)
	}
	d.tokens[n].count++
	d.positions = append(d.positions, tokenPosition{uint32(n), position})
}

// dedupToken returns the index of the token with hash h in the current field. For a new token it returns len(d.tokens).
func (d *analyzedDoc) dedupToken(h tokenHash) int {
	hash, first := h.tableHash(uint32(len(d.fields))), d.fields[len(d.fields)-1].firstToken
	d.dedup.reserve(1)
	slot := d.dedup.lookup(hash, func(n uint32) bool { return int(n) >= first && d.tokens[n].hash == h })
	if slot.id == 0 {
		d.dedup.insert(slot, hash, len(d.tokens))
	}
	return int(slot.id) - 1
}

// addTags splits s at the field's separator and adds the tags.
func (d *analyzedDoc) addTags(f *schema.Field, s []byte, o analysis.Options) {
	if f.Separator == 0 {
		if len(s) > 0 || f.IndexEmpty {
			d.addTag(f, s, o)
		}
		return
	}
	for more := true; more; {
		var tag []byte
		tag, s, more = bytes.Cut(s, []byte{f.Separator})
		tag = bytes.Trim(tag, " \t\n\v\f\r")
		if len(tag) > 0 || f.IndexEmpty {
			d.addTag(f, tag, o)
		}
	}
}

func (d *analyzedDoc) addTag(f *schema.Field, tag []byte, o analysis.Options) {
	if !f.CaseSensitive {
		tag = d.copyText(o.Normalize(d.textBuf[len(d.textBuf):], tag))
	}
	d.addToken(tag, hashToken(tag), 0)
}

func (d *analyzedDoc) addNumbers(field int, v *Value) error {
	values := &d.Values[field]
	values.Numbers = append(values.Numbers, v.Numbers...)
	for _, t := range v.Texts {
		f, ok := num.ParseFloat(t)
		if !ok {
			return fmt.Errorf("SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value: '%s'", t)
		}
		values.Numbers = append(values.Numbers, f)
	}
	return nil
}

// addGeoPoints adds the geohashes of points written as "longitude,latitude". A space may replace the comma.
func (d *analyzedDoc) addGeoPoints(field int, v *Value) error {
	values := &d.Values[field]
	for _, t := range v.Texts {
		end := bytes.IndexAny(t, ", ")
		lon, lonOK := num.ParseFloat(t[:max(0, end)])
		lat, latOK := num.ParseFloat(bytes.TrimLeft(t[end+1:], " "))
		if (!lonOK || !latOK) && len(t) > 128 {
			return fmt.Errorf("SEARCH_PARSE_ARGS Geo string cannot be longer than 128 bytes")
		}
		if !lonOK || !latOK {
			return fmt.Errorf("SEARCH_PARSE_ARGS Invalid geo string")
		}
		p := geohash.Point{Lon: lon, Lat: lat}
		if !p.Valid() {
			return fmt.Errorf("SEARCH_GEO_COORDINATES_INVALID Invalid geo coordinates: %f, %f", lon, lat)
		}
		values.Numbers = append(values.Numbers, float64(geohash.Encode(p)))
	}
	return nil
}

// addShape adds the shape of a GEOSHAPE field. Only the field's first value is indexed.
func (d *analyzedDoc) addShape(f *schema.Field, field int, v *Value) {
	if f.NoIndex || len(v.Texts) == 0 {
		return
	}
	var err error
	values := &d.Values[field]
	if values.Numbers, err = geometry.AppendEncoded(values.Numbers, string(v.Texts[0]), f.Flat); err != nil {
		d.shapeErr = &FieldError{Field: field, Text: "SEARCH_VALUE_BAD Error indexing geoshape: " + err.Error()}
	}
}

// checkVectors returns an error if a vector of v has the wrong size for the field, or is not finite.
func checkVectors(kind *schema.Vector, vf *VectorField, v *Value) error {
	for _, t := range v.Texts {
		if len(t) != vf.VectorBytes {
			return fmt.Errorf("SEARCH_VECTOR_BLOB_SIZE_MISMATCH Could not add vector with blob size %d (expected "+
				"size %d)", len(t), vf.VectorBytes)
		}
		if !kind.IsFinite(t) {
			return errors.New("SEARCH_VALUE_BAD Invalid vector: a component is infinite or NaN")
		}
	}
	return nil
}

// storeDocValue stores the doc value of a field, which lets replies return the field without reading the key. It stores
// nothing if the value can be reproduced from the number or sort key that values already holds.
func storeDocValue(values *segment.FieldValues, f *schema.Field, v *Value) {
	switch {
	case !f.HasDocValues():
	case len(v.Source) > 0:
		values.Store(segment.SourceValue, v.Source)
	case !v.Present || f.Kind == schema.Numeric || len(v.Texts) == 0:
	case !values.HasSortKey || !bytes.Equal(values.SortKey, v.Texts[0]):
		values.Store(segment.TextValue, v.Texts[0])
	}
}
