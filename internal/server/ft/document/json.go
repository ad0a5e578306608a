package document

import (
	"errors"
	"fmt"
	"math"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
	"vermilion/internal/types/json"
)

// readJSON extracts the schema's fields, and the language, score and payload, from a JSON document into d.
func (r *Reader) readJSON(doc json.Value, d *Buffer) error {
	d.quota, d.budget = quota{unmeasured: doc}, budget.Fixed()
	d.budget.AllowInput(doc.Size())
	for i, src := range r.fields {
		v := &d.Fields[i]
		v.Present = false
		v.Texts = v.Texts[:0]
		v.Numbers = v.Numbers[:0]
		v.Source = v.Source[:0]
		matches := d.selectPath(doc, src.path)
		err := d.budget.Err()
		if err == nil {
			err = d.addJSON(v, &r.schema.Fields[i], matches)
		}
		if err != nil {
			return &index.FieldError{Field: i, Text: err.Error()}
		}
		if r.schema.Fields[i].HasDocValues() {
			v.Source = appendSource(v.Source, matches)
		}
	}
	first := func(src source) (v json.Value, ok bool) {
		if src.path == nil {
			return nil, false
		}
		matches := d.selectPath(doc, src.path)
		if len(matches) == 0 {
			return nil, false
		}
		return matches[0].Value, true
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

// selectPath returns the matches of a JSONPath. They are incomplete if the evaluation exceeds d.budget.
func (d *Buffer) selectPath(doc json.Value, path *json.Path) []json.Match {
	d.budget.AllowSteps(budget.StepsPerItem)
	matches := path.SelectWithin(doc, &d.budget)
	matches.Release()
	return matches.Matches()
}

// addJSON adds the matches of a field's JSONPath to the field's value.
func (d *Buffer) addJSON(v *index.Value, f *schema.Field, matches []json.Match) error {
	if f.Kind == schema.Vectors {
		return d.addVectors(v, f.Vector, matches)
	}
	if len(matches) != 1 {
		for _, m := range matches {
			if err := d.addElement(v, f, m.Value); err != nil {
				return err
			}
		}
		return nil
	}
	if matches[0].Kind() != json.Array {
		return d.addSingle(v, f, matches[0].Value)
	}
	if f.Kind == schema.GeoShape {
		return errors.New(errArrayAsShape)
	}
	it := matches[0].Elements()
	for it.Next() {
		if err := d.addElement(v, f, it.Value); err != nil {
			return err
		}
	}
	return nil
}

// Indexing errors for JSON values of the wrong type. The texts are RediSearch's.
const (
	errOnlyText = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: String type can represent only TEXT, TAG, GEO or " +
		"GEOMETRY field"
	errOnlyTags       = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Boolean type can be represent only TAG field"
	errOnlyNumeric    = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Numeric type can represent only NUMERIC field"
	errNoObject       = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Object type can represent only GEOMETRY fields"
	errArrayAsShape   = "SEARCH_JSON_TYPE_INVALID Invalid JSON type: Array type cannot represent GEOMETRY field"
	errTextElement    = "SEARCH_VALUE_BAD TEXT/TAG fields can only contain strings or nulls"
	errNumericElement = "SEARCH_VALUE_BAD NUMERIC fields can only contain numeric or nulls"
)

// addSingle adds the only match of a JSONPath. A null adds nothing.
func (d *Buffer) addSingle(v *index.Value, f *schema.Field, value json.Value) error {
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
	return d.addElement(v, f, value)
}

// addElement adds one value of a multi-value field. A null adds nothing.
func (d *Buffer) addElement(v *index.Value, f *schema.Field, elem json.Value) error {
	if err := d.quota.charge(1, textLen(elem)); err != nil {
		return err
	}
	kind := elem.Kind()
	switch isNumber := kind == json.Integer || kind == json.Number; {
	case kind == json.Null:
		return nil
	case f.Kind == schema.Numeric && !isNumber:
		return errors.New(errNumericElement)
	case f.Kind == schema.Numeric:
		v.Numbers = append(v.Numbers, elem.Float())
	case kind != json.String:
		return errors.New(errTextElement)
	default:
		v.Texts = append(v.Texts, elem.Text())
	}
	v.Present = true
	return nil
}

// addVectors adds the JSONPath matches of a VECTOR field. Each array of numbers is a vector. Matches that are single
// numbers are collected into one additional vector.
func (d *Buffer) addVectors(v *index.Value, kind *schema.Vector, matches []json.Match) error {
	var single []float64
	for _, m := range matches {
		var err error
		switch m.Kind() {
		case json.Null:
		case json.Integer, json.Number:
			err = checkComponent(kind, m.Value)
			single = append(single, m.Float())
		case json.Array:
			if it := m.Elements(); it.Next() && it.Value.Kind() == json.Array {
				it := m.Elements()
				for it.Next() && err == nil {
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

// addVector adds a JSON array of numbers as one vector.
func (d *Buffer) addVector(v *index.Value, kind *schema.Vector, array json.Value) error {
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
	it := array.Elements()
	for it.Next() {
		if err := checkComponent(kind, it.Value); err != nil {
			return err
		}
		numbers = append(numbers, it.Value.Float())
	}
	return d.addNumbers(v, kind, numbers)
}

// checkComponent returns an error unless a JSON value is a valid component for the element type of the vector.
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

// addNumbers encodes numbers as one binary vector and adds it to v.
func (d *Buffer) addNumbers(v *index.Value, kind *schema.Vector, numbers []float64) error {
	if len(numbers) == 0 {
		return nil
	}
	if err := d.quota.charge(len(numbers), 0); err != nil {
		return err
	}
	from := len(d.vectorBytes)
	text, ok := appendVector(d.vectorBytes, kind.Type, numbers)
	if !ok {
		return errors.New("SEARCH_GENERIC Invalid vector: a number is too large for type " + kind.Type)
	}
	d.vectorBytes = text
	v.Texts, v.Present = append(v.Texts, text[from:len(text):len(text)]), true
	return nil
}

var (
	errVectorValue = errors.New("SEARCH_GENERIC Invalid vector: its values must be numbers")
	errEmptyVector = errors.New("SEARCH_VALUE_BAD Empty array for vector field on JSON document")
)

// precisions maps the floating-point element types of vectors to their encodings.
var precisions = map[string]*json.Precision{
	"FLOAT16": json.ParsePrecision([]byte("FP16")), "BFLOAT16": json.ParsePrecision([]byte("BF16")),
	"FLOAT32": json.ParsePrecision([]byte("FP32")), "FLOAT64": json.ParsePrecision([]byte("FP64")),
}

// appendVector appends numbers in the binary encoding of an element type. ok is false if a number is out of range.
func appendVector(b []byte, kind string, numbers []float64) (_ []byte, ok bool) {
	p := precisions[kind]
	for _, x := range numbers {
		if p == nil {
			if x < math.MinInt8 || x > math.MaxUint8 || (kind == "INT8" && x > math.MaxInt8) ||
				(kind == "UINT8" && x < 0) {
				return nil, false
			}
			b = append(b, byte(int(x)))
		} else if b, ok = p.AppendBits(b, x); !ok {
			return nil, false
		}
	}
	return b, true
}
