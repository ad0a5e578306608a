package ft

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// documentReader reads from keys what an index wants to know of them.
type documentReader struct {
	schema *schema.Schema
	fields []source               // of the schema's fields
	filter *expression.Expression // that documents have to meet, or nil
	// Fields that are about the document as a whole.
	language, score, payload source
}

// source is where a value is: a field of hashes, or a path in JSON documents.
type source struct {
	name []byte
	path *json.Path // nil: of a hash
	// repeated says that an earlier field of the schema has the same source.
	repeated bool
}

// newDocumentReader makes the reader for a schema. Its error is one for the client, but for the name of the index.
func newDocumentReader(s *schema.Schema) (*documentReader, error) {
	r := &documentReader{schema: s}
	if s.Filter != "" {
		var err error
		if r.filter, err = expression.Parse(s.Filter); err != nil {
			return nil, err
		}
	}
	seen := map[string]bool{}
	for i := range s.Fields {
		f := &s.Fields[i]
		of, err := sourceOf(s, f.Identifier)
		if err != nil || s.JSON && of.path == nil {
			return nil, fmt.Errorf("SEARCH_PATH_BAD Invalid JSONPath '%s' in attribute '%s'", f.Identifier, f.Name)
		}
		of.repeated = seen[f.Identifier]
		seen[f.Identifier] = true
		r.fields = append(r.fields, of)
	}
	for _, of := range []struct {
		to   *source
		name string
	}{{&r.language, s.LanguageField}, {&r.score, s.ScoreField}, {&r.payload, s.PayloadField}} {
		var err error
		if *of.to, err = sourceOf(s, of.name); err != nil {
			return nil, fmt.Errorf("SEARCH_PATH_BAD Invalid JSONPath '%s'", of.name)
		}
	}
	return r, nil
}

func sourceOf(s *schema.Schema, identifier string) (of source, err error) {
	if !s.JSON || identifier == "" {
		return source{name: []byte(identifier)}, nil
	}
	of.path, err = parsePath(identifier)
	return of, err
}

// parsePath understands a path of an index, where the dot behind the $ may be missing: $name.
func parsePath(path string) (*json.Path, error) {
	if len(path) > 1 && path[0] == '$' && json.IsOne([]byte(path)) {
		path = "$." + path[1:]
	}
	b := budget.Fixed()
	if !b.Parse(len(path)) {
		return nil, b.Err()
	}
	return json.ParsePath(path)
}

// document is a search.Document with the memory that it is made of.
type document struct {
	search.Document
	hash []types.HashField // their values may be in them
	text []byte
	meta types.HashField

	// For all fields together:
	quota  quota
	budget budget.Budget // of the paths
}

// documents are those that nobody uses just now.
var documents = sync.Pool{New: func() any { return new(document) }}

// read reads a key, whose shard must be locked, into d. It says false if the key is none that an index can have. An
// error is a *search.FieldError if it is about a field of the schema.
func (r *documentReader) read(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, d *document) (has bool, err error) {
	e := db.Peek(k)
	if e.IsNil() || db.Expired(w, e) {
		return false, nil
	}
	if passes, err := r.passes(w, db, k); !passes {
		return false, err
	}
	d.Key, d.Score, d.Language, d.Payload = k.Name, r.schema.Score, r.schema.Language, nil
	d.ExpiresAt, d.FieldExpiresAt = 0, 0
	if e.HasExpiry() {
		d.ExpiresAt, _ = e.Expiry()
	}
	if cap(d.Fields) < len(r.fields) {
		d.Fields = make([]search.Value, len(r.fields))
	}
	d.Fields = d.Fields[:len(r.fields)]
	d.text = d.text[:0]
	switch {
	case e.Type() == entry.Hash && !r.schema.JSON:
		r.readHash(types.HashOf(db.Arena(k), e).AsOf(w.ElementsAt()), d)
		return true, r.checkHashQuota(d)
	case e.Type() == entry.JSON && r.schema.JSON:
		return true, r.readJSON(types.Object(db.Arena(k), e), d)
	}
	return false, nil
}

// passes reports whether a key matches the FILTER of the index, if there is one. An error means that the filter
// exceeded its budget, which counts as an indexing failure.
func (r *documentReader) passes(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) (bool, error) {
	if r.filter == nil {
		return true, nil
	}
	values, err := r.properties(r.filter, w, db, k)
	if err != nil {
		return false, err
	}
	return r.filter.Matches(values)
}

// properties reads the values that an expression needs from a key, which must be locked.
func (r *documentReader) properties(
	of *expression.Expression, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key,
) ([]expression.Value, error) {
	d := r.open(&visitor{Worker: w, db: db}, k, 1)
	b, q := budget.Fixed(), quota{unmeasured: d.doc}
	d.chargeTo(&b)
	allowed := map[string]bool{} // fields of a hash
	values := make([]expression.Value, len(of.Properties()))
	for i, name := range of.Properties() {
		if name == "__key" {
			values[i] = expression.TextValue(string(k.Name))
			continue
		}
		b.AllowSteps(budget.StepsPerItem)
		value, ok := d.value(name)
		if !ok {
			continue
		}
		if field := r.identifierOf(name); d.isHash && !allowed[field] {
			allowed[field] = true
			q.allow(value)
		}
		if err := q.take(1, len(value)); err != nil {
			return nil, err
		}
		values[i] = expression.TextValue(string(value))
	}
	return values, b.Err()
}

// identifierOf returns what documents call a field that is named as in a query.
func (r *documentReader) identifierOf(name string) string {
	if i := r.schema.Lookup(name); i >= 0 {
		return r.schema.Fields[i].Identifier
	}
	return name
}

// readHash reads a hash.
func (r *documentReader) readHash(h types.Hash, d *document) {
	if cap(d.hash) < len(r.fields)+1 {
		d.hash = make([]types.HashField, len(r.fields)+1)
	}
	d.hash = d.hash[:len(r.fields)+1]
	for i, of := range r.fields {
		v := &d.Fields[i]
		v.Texts, v.Numbers, v.Source = v.Texts[:0], v.Numbers[:0], v.Source[:0]
		v.Present = d.find(h, of.name, &d.hash[i])
		if v.Present {
			v.Texts = append(v.Texts, d.hash[i].Value())
		}
	}
	if len(r.language.name) != 0 && d.find(h, r.language.name, &d.meta) {
		d.setLanguage(d.meta.Value())
	}
	if len(r.score.name) != 0 && d.find(h, r.score.name, &d.meta) {
		if f, ok := num.ParseFloat(d.meta.Value()); ok {
			d.Score = f
		}
	}
	if len(r.payload.name) != 0 {
		if last := &d.hash[len(r.fields)]; d.find(h, r.payload.name, last) && last.ValueLen() != 0 {
			d.Payload = last.Value()
		}
	}
}

// checkHashQuota returns an error if the fields that readHash has read exceed the quota. Only these count as the size
// of the hash, which may have any number of others.
func (r *documentReader) checkHashQuota(d *document) error {
	var q quota
	for i := range d.Fields {
		if v := &d.Fields[i]; v.Present && !r.fields[i].repeated {
			q.allow(v.Texts[0])
		}
	}
	for i := range d.Fields {
		v := &d.Fields[i]
		if !v.Present {
			continue
		}
		if err := q.take(1, len(v.Texts[0])); err != nil {
			return &search.FieldError{Field: i, Text: err.Error()}
		}
	}
	return nil
}

// find finds a field, and notes when the document will lose it.
func (d *document) find(h types.Hash, name []byte, f *types.HashField) (ok bool) {
	if *f, ok = h.Find(name); ok {
		if at := f.Expiry(); at != 0 && (d.FieldExpiresAt == 0 || at < d.FieldExpiresAt) {
			d.FieldExpiresAt = at
		}
	}
	return ok
}

// setLanguage sets the language that a document names, if there is such a one.
func (d *document) setLanguage(name []byte) {
	if language, ok := schema.LookupLanguage(name); ok {
		d.Language = language
	}
}

// readJSON reads a JSON document.
func (r *documentReader) readJSON(doc json.Value, d *document) error {
	d.quota, d.budget = quota{unmeasured: doc}, budget.Fixed()
	d.budget.AllowInput(doc.Size())
	for i, of := range r.fields {
		v := &d.Fields[i]
		v.Present, v.Texts, v.Numbers, v.Source = false, v.Texts[:0], v.Numbers[:0], v.Source[:0]
		found := d.selectIn(doc, of.path)
		err := d.budget.Err()
		if err == nil {
			err = d.addJSON(v, &r.schema.Fields[i], found)
		}
		if err != nil {
			return &search.FieldError{Field: i, Text: err.Error()}
		}
		if r.schema.Fields[i].HasDocValues() {
			v.Source = appendSource(v.Source, found)
		}
	}
	first := func(of source) (v json.Value, ok bool) {
		if of.path == nil {
			return nil, false
		}
		found := d.selectIn(doc, of.path)
		if len(found) == 0 {
			return nil, false
		}
		return found[0].Value, true
	}
	if v, ok := first(r.language); ok && v.Kind() == json.String {
		d.setLanguage(v.Text())
	}
	if v, ok := first(r.score); ok && (v.Kind() == json.Number || v.Kind() == json.Integer) {
		d.Score = v.Float()
	}
	if v, ok := first(r.payload); ok && v.Kind() == json.String {
		d.Payload = v.Text()
	}
	return d.budget.Err()
}

// selectIn returns what a path finds, which is incomplete if that exceeds d.budget.
func (d *document) selectIn(doc json.Value, path *json.Path) []json.Match {
	d.budget.AllowSteps(budget.StepsPerItem)
	found := path.SelectWithin(doc, &d.budget)
	found.Release()
	return found.Matches()
}

// addJSON adds what a path has found to the value of a field.
func (d *document) addJSON(v *search.Value, f *schema.Field, found []json.Match) error {
	if f.Kind == schema.Vectors {
		return d.addVectors(v, f.Vector, found)
	}
	if len(found) != 1 {
		for _, m := range found {
			if err := d.addPart(v, f, m.Value); err != nil {
				return err
			}
		}
		return nil
	}
	if found[0].Kind() != json.Array {
		return d.addSingle(v, f, found[0].Value)
	}
	if f.Kind == schema.GeoShape {
		return errors.New(errNoShapes)
	}
	for it := found[0].Elements(); it.Next(); {
		if err := d.addPart(v, f, it.Value); err != nil {
			return err
		}
	}
	return nil
}

// Why a document has no place in an index.
const (
	errOnlyText = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: String type can represent only TEXT, TAG, GEO or " +
		"GEOMETRY field"
	errOnlyTags    = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Boolean type can be represent only TAG field"
	errOnlyNumeric = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Numeric type can represent only NUMERIC field"
	errNoObject    = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Object type can represent only GEOMETRY fields"
	errNoShapes    = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Array type cannot represent GEOMETRY field"
	errTextParts   = "SEARCH_VALUE_BAD TEXT/TAG fields can only contain strings or nulls"
	errNumberParts = "SEARCH_VALUE_BAD NUMERIC fields can only contain numeric or nulls"
)

// addSingle adds the only value that a path has found. null stands for none.
func (d *document) addSingle(v *search.Value, f *schema.Field, value json.Value) error {
	switch value.Kind() {
	case json.String:
		if f.Kind == schema.Numeric {
			return errors.New(errOnlyText)
		}
	case json.Bool:
		if f.Kind != schema.Tag {
			return errors.New(errOnlyTags)
		}
		text := []byte("false")
		if value.Bool() {
			text = []byte("true")
		}
		v.Texts, v.Present = append(v.Texts, text), true
		return nil
	case json.Integer, json.Number:
		if f.Kind != schema.Numeric {
			return errors.New(errOnlyNumeric)
		}
	case json.Object:
		return errors.New(errNoObject)
	}
	return d.addPart(v, f, value)
}

// addPart adds one of several values.
func (d *document) addPart(v *search.Value, f *schema.Field, part json.Value) error {
	if err := d.quota.take(1, textLen(part)); err != nil {
		return err
	}
	kind := part.Kind()
	switch isNumber := kind == json.Integer || kind == json.Number; {
	case kind == json.Null:
		return nil
	case f.Kind == schema.Numeric && !isNumber:
		return errors.New(errNumberParts)
	case f.Kind == schema.Numeric:
		v.Numbers = append(v.Numbers, part.Float())
	case kind != json.String:
		return errors.New(errTextParts)
	default:
		v.Texts = append(v.Texts, part.Text())
	}
	v.Present = true
	return nil
}

// addVectors adds vectors: each array of numbers is one, and so are numbers that a path has found one by one.
func (d *document) addVectors(v *search.Value, kind *schema.Vector, found []json.Match) error {
	var single []float64
	for _, m := range found {
		var err error
		switch m.Kind() {
		case json.Null:
		case json.Integer, json.Number:
			err = checkComponent(kind, m.Value)
			single = append(single, m.Float())
		case json.Array:
			if it := m.Elements(); it.Next() && it.Value.Kind() == json.Array {
				for it := m.Elements(); it.Next() && err == nil; {
					err = d.addVector(v, kind, it.Value)
				}
			} else {
				err = d.addVector(v, kind, m.Value)
			}
		default:
			err = errVectorValue
		}
		if err != nil {
			return err
		}
	}
	return d.addNumbers(v, kind, single)
}

// addVector adds an array of numbers.
func (d *document) addVector(v *search.Value, kind *schema.Vector, array json.Value) error {
	if array.Kind() != json.Array {
		return errVectorValue
	}
	switch n := array.Len(); {
	case n == 0:
		return errEmptyVector
	case n != kind.Dim:
		return fmt.Errorf("SEARCH_VECTOR_LEN_BAD Invalid vector length. Expected %d, got %d", kind.Dim, n)
	}
	numbers := make([]float64, 0, kind.Dim)
	for it := array.Elements(); it.Next(); {
		if err := checkComponent(kind, it.Value); err != nil {
			return err
		}
		numbers = append(numbers, it.Value.Float())
	}
	return d.addNumbers(v, kind, numbers)
}

// checkComponent returns an error unless a JSON value can be a component of a vector of this kind.
func checkComponent(kind *schema.Vector, v json.Value) error {
	switch k := v.Kind(); {
	case k == json.Integer:
		return nil
	case k != json.Number:
		return errVectorValue
	case kind.Type == "INT8" || kind.Type == "UINT8":
		return errors.New("SEARCH_GENERIC Invalid vector: type " + kind.Type + " takes only integers")
	}
	return nil
}

func (d *document) addNumbers(v *search.Value, kind *schema.Vector, numbers []float64) error {
	if len(numbers) == 0 {
		return nil
	}
	if err := d.quota.take(len(numbers), 0); err != nil {
		return err
	}
	from := len(d.text)
	text, ok := appendVector(d.text, kind.Type, numbers)
	if !ok {
		return errors.New("SEARCH_GENERIC Invalid vector: a number is too large for type " + kind.Type)
	}
	d.text = text
	v.Texts, v.Present = append(v.Texts, text[from:len(text):len(text)]), true
	return nil
}

var (
	errVectorValue = errors.New("SEARCH_GENERIC Invalid vector: its values must be numbers")
	errEmptyVector = errors.New("SEARCH_VALUE_BAD Empty array for vector field on JSON document")
)

// precisions are how the types of vectors keep a number, but for INT8 and UINT8.
var precisions = map[string]*json.Precision{
	"FLOAT16": json.PrecisionOf([]byte("FP16")), "BFLOAT16": json.PrecisionOf([]byte("BF16")),
	"FLOAT32": json.PrecisionOf([]byte("FP32")), "FLOAT64": json.PrecisionOf([]byte("FP64")),
}

// appendVector appends numbers as vectors of a type have them. ok is false if one is too large for it.
func appendVector(b []byte, kind string, numbers []float64) (_ []byte, ok bool) {
	p := precisions[kind]
	for _, x := range numbers {
		if p == nil {
			if x < math.MinInt8 || x > math.MaxUint8 || kind == "INT8" && x > math.MaxInt8 || kind == "UINT8" && x < 0 {
				return nil, false
			}
			b = append(b, byte(int(x)))
		} else if b, ok = p.AppendBits(b, x); !ok {
			return nil, false
		}
	}
	return b, true
}

// isPath says whether a name in a query about JSON documents is a path, and not the name of a field.
func isPath(name []byte) bool { return bytes.HasPrefix(name, []byte("$")) }

// withIndex puts the name of an index into an error of newDocumentReader, as clients get it.
func withIndex(err error, name string) string {
	if strings.HasPrefix(err.Error(), "SEARCH_PATH_BAD Invalid JSONPath") {
		return err.Error() + " in index '" + name + "'"
	}
	return err.Error()
}
