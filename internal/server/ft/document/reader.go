package document

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"sync"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// A Reader extracts the fields of a schema from hashes or JSON documents.
type Reader struct {
	schema *schema.Schema
	fields []source               // parallel to the schema's fields
	filter *expression.Expression // the FILTER of the index, or nil
	// The sources of the document's metadata.
	language, score, payload source
}

// source locates a value by the name of a hash field or by a JSONPath.
type source struct {
	name []byte
	path *json.Path // nil for a hash field
	// duplicate is set if an earlier field of the schema has the same source.
	duplicate bool
}

// NewReader returns a Reader for a schema. It fails if the FILTER or a JSONPath is invalid. The text of the error is
// meant for the client. For an invalid JSONPath, the caller appends the name of the index to it.
func NewReader(s *schema.Schema) (*Reader, error) {
	r := &Reader{schema: s}
	if s.Filter != "" {
		var err error
		if r.filter, err = expression.Parse(s.Filter); err != nil {
			return nil, err
		}
	}
	seen := map[string]bool{}
	for i := range s.Fields {
		f := &s.Fields[i]
		src, err := newSource(s, f.Identifier)
		if err != nil || (s.JSON && src.path == nil) {
			return nil, fmt.Errorf("SEARCH_PATH_BAD Invalid JSONPath '%s' in attribute '%s'", f.Identifier, f.Name)
		}
		src.duplicate = seen[f.Identifier]
		seen[f.Identifier] = true
		r.fields = append(r.fields, src)
	}
	for _, src := range []struct {
		to   *source
		name string
	}{{&r.language, s.LanguageField}, {&r.score, s.ScoreField}, {&r.payload, s.PayloadField}} {
		var err error
		if *src.to, err = newSource(s, src.name); err != nil {
			return nil, fmt.Errorf("SEARCH_PATH_BAD Invalid JSONPath '%s'", src.name)
		}
	}
	return r, nil
}

// SetSchema replaces the schema. The new schema must have the same fields and options.
func (r *Reader) SetSchema(s *schema.Schema) { r.schema = s }

// SetScoreField sets the hash field that holds a document's score, in the Reader and in its schema.
func (r *Reader) SetScoreField(name string) {
	r.schema.ScoreField, r.score.name = name, []byte(name)
}

// SetLanguageField sets the hash field that holds a document's language, in the Reader and in its schema.
func (r *Reader) SetLanguageField(name string) {
	r.schema.LanguageField, r.language.name = name, []byte(name)
}

// SetPayloadField sets the hash field that holds a document's payload, in the Reader and in its schema.
func (r *Reader) SetPayloadField(name string) {
	r.schema.PayloadField, r.payload.name = name, []byte(name)
}

func newSource(s *schema.Schema, identifier string) (src source, err error) {
	if !s.JSON || identifier == "" {
		return source{name: []byte(identifier)}, nil
	}
	src.path, err = parsePath(identifier)
	return src, err
}

// parsePath parses a JSONPath of a schema or query. The dot after the $ may be omitted, as in $name.
func parsePath(path string) (*json.Path, error) {
	if len(path) > 1 && path[0] == '$' && json.IsLegacy([]byte(path)) {
		path = "$." + path[1:]
	}
	b := budget.Fixed()
	if !b.Parse(len(path)) {
		return nil, b.Err()
	}
	return json.ParsePath(path)
}

// A Buffer is a reusable index.Document together with its backing memory.
type Buffer struct {
	index.Document
	hashFields  []types.HashField // the looked-up fields of a hash; the values in Document may point into them
	vectorBytes []byte
	meta        types.HashField

	// Limits that all fields of the document share.
	quota  quota
	budget budget.Budget // for evaluating JSONPaths
}

// bufferPool holds unused Buffers.
var bufferPool = sync.Pool{New: func() any { return new(Buffer) }}

// NewBuffer returns a Buffer from a pool. The caller must call Release.
func NewBuffer() *Buffer { return bufferPool.Get().(*Buffer) }

// Release returns the Buffer to the pool.
func (d *Buffer) Release() { bufferPool.Put(d) }

// Read extracts the document at a key into d. The key's stripe must be locked, and must stay locked while d is in use,
// because d refers to the key's memory.
//
// isDocument is false if the key is missing or expired, has the wrong type, or does not match the FILTER. An error that
// concerns one field of the schema is a *index.FieldError.
func (r *Reader) Read(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, d *Buffer) (isDocument bool, err error) {
	e := db.Peek(k)
	wanted := entry.Hash
	if r.schema.JSON {
		wanted = entry.JSON
	}
	if e.IsNil() || e.Type() != wanted || db.Expired(w, e) {
		return false, nil
	}
	if ok, err := r.matchesFilter(w, db, k); !ok {
		return false, err
	}
	d.Key = k.Name
	d.Score = r.schema.Score
	d.Language = r.schema.Language
	d.Payload = nil
	d.ExpiresAt, d.FieldExpiresAt = 0, 0
	if e.HasExpiry() {
		d.ExpiresAt, _ = e.Expiry()
	}
	if cap(d.Fields) < len(r.fields) {
		d.Fields = make([]index.Value, len(r.fields))
	}
	d.Fields = d.Fields[:len(r.fields)]
	d.vectorBytes = d.vectorBytes[:0]
	if r.schema.JSON {
		err = r.readJSON(types.Object(db.Arena(k), e), d)
	} else {
		r.readHash(types.HashOf(db.Arena(k), e).AsOf(w.ElementExpiryTime()), d)
		err = r.checkHashQuota(d)
	}
	if err == nil && math.IsInf(float64(float32(d.Score)), 0) { // the index stores a float32
		err = errScore
	}
	return true, err
}

var errScore = errors.New("SEARCH_VALUE_BAD The score of the document is infinite or too large")

// matchesFilter reports whether a key matches the FILTER of the index, if there is one. An error means that the filter
// cannot be evaluated for the key, and counts as an indexing failure.
func (r *Reader) matchesFilter(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) (bool, error) {
	if r.filter == nil {
		return true, nil
	}
	values, err := r.Properties(r.filter, w, db, k)
	if err != nil {
		return false, err
	}
	return r.filter.Matches(values)
}

// Properties reads the values of the properties that an expression refers to, in the order of expr.Properties. The key
// must be locked.
func (r *Reader) Properties(
	expr *expression.Expression, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key,
) ([]expression.Value, error) {
	d := r.Open(&Viewer{Worker: w, db: db}, k, 1)
	b, q := budget.Fixed(), quota{unmeasured: d.doc}
	d.ChargeTo(&b)
	counted := map[string]bool{} // hash fields already added to the quota's size
	values := make([]expression.Value, len(expr.Properties()))
	for i, name := range expr.Properties() {
		if name == "__key" {
			values[i] = expression.TextValue(string(k.Name))
			continue
		}
		b.AllowSteps(budget.StepsPerItem)
		value, ok := d.Value(name)
		if !ok {
			continue
		}
		if field := r.identifier(name); d.isHash && !counted[field] {
			counted[field] = true
			q.addSize(value)
		}
		if err := q.charge(1, len(value)); err != nil {
			return nil, err
		}
		values[i] = expression.TextValue(string(value))
	}
	return values, b.Err()
}

// identifier maps a field name, as queries use it, to the hash field or JSONPath in the document.
func (r *Reader) identifier(name string) string {
	if i := r.schema.Lookup(name); i >= 0 {
		return r.schema.Fields[i].Identifier
	}
	return name
}

// readHash extracts the schema's fields, and the language, score and payload, from a hash into d.
func (r *Reader) readHash(h types.Hash, d *Buffer) {
	if cap(d.hashFields) < len(r.fields)+1 {
		d.hashFields = make([]types.HashField, len(r.fields)+1)
	}
	d.hashFields = d.hashFields[:len(r.fields)+1]
	for i, src := range r.fields {
		v := &d.Fields[i]
		v.Texts = v.Texts[:0]
		v.Numbers = v.Numbers[:0]
		v.Source = v.Source[:0]
		v.Present = d.findField(h, src.name, &d.hashFields[i])
		if !v.Present {
			continue
		}
		v.Texts = append(v.Texts, d.hashFields[i].Value())
		if r.schema.Fields[i].Kind == schema.Numeric {
			v.Source = appendNumberSource(v.Source, v.Texts[0])
		}
	}
	if len(r.language.name) != 0 && d.findField(h, r.language.name, &d.meta) {
		d.setLanguage(d.meta.Value())
	}
	if len(r.score.name) != 0 && d.findField(h, r.score.name, &d.meta) {
		if f, ok := num.ParseFloat(d.meta.Value()); ok {
			d.Score = f
		}
	}
	if len(r.payload.name) != 0 {
		if last := &d.hashFields[len(r.fields)]; d.findField(h, r.payload.name, last) && last.ValueLen() != 0 {
			d.Payload = last.Value()
		}
	}
}

// checkHashQuota returns an error if the schema extracts the same hash values so often that the quota is exceeded (see
// quota.go). The size of the document is taken to be that of the distinct extracted fields, because measuring the whole
// hash could take arbitrarily long.
func (r *Reader) checkHashQuota(d *Buffer) error {
	var q quota
	for i := range d.Fields {
		if v := &d.Fields[i]; v.Present && !r.fields[i].duplicate {
			q.addSize(v.Texts[0])
		}
	}
	for i := range d.Fields {
		v := &d.Fields[i]
		if !v.Present {
			continue
		}
		if err := q.charge(1, len(v.Texts[0])); err != nil {
			return &index.FieldError{Field: i, Text: err.Error()}
		}
	}
	return nil
}

// findField looks up a hash field, and keeps track of the earliest expiry among the document's fields.
func (d *Buffer) findField(h types.Hash, name []byte, f *types.HashField) (ok bool) {
	if *f, ok = h.Find(name); ok {
		if at := f.Expiry(); at != 0 && (d.FieldExpiresAt == 0 || at < d.FieldExpiresAt) {
			d.FieldExpiresAt = at
		}
	}
	return ok
}

// setLanguage sets the document's language. Unknown names are ignored.
func (d *Buffer) setLanguage(name []byte) {
	if language, ok := schema.LookupLanguage(name); ok {
		d.Language = language
	}
}

// isPath reports whether a name in a query on JSON documents is a JSONPath rather than a field name.
func isPath(name []byte) bool { return bytes.HasPrefix(name, []byte("$")) }
