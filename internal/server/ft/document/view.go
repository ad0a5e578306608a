package document

import (
	"bytes"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// View is a document as replies show it. It is valid while its key is locked.
type View struct {
	reader  *Reader
	dialect int
	hash    types.Hash
	isHash  bool
	doc     json.Value         // nil: there is no document
	values  *segment.DocValues // in place of hash and doc: see OpenDocValues

	// budget is that of the request or the expression which reads the document. nil: each path has fixed limits.
	budget  *budget.Budget
	largest int // size of the largest value that has raised the budget
}

// ChargeTo has a request pay for reading the document.
func (d *View) ChargeTo(b *budget.Budget) {
	d.budget = b
	b.AllowSteps(budget.StepsPerItem)
	if d.doc != nil {
		d.AllowSize(d.doc.Size())
	}
}

// AllowSize gives the request steps in proportion to the largest value that it reads of the document, however often.
func (d *View) AllowSize(size int) {
	if size > d.largest {
		d.budget.AllowSteps(budget.Product(size-d.largest, budget.StepsPerByte))
		d.largest = size
	}
}

// selectPath returns what a path finds in the document: nothing if that exceeds the budget.
func (d *View) selectPath(path *json.Path) []json.Match {
	var s *json.Selection
	if d.budget == nil {
		s = path.Select(d.doc)
	} else {
		s = path.SelectWithin(d.doc, d.budget)
		s.Release()
	}
	if s.Err() != nil {
		return nil
	}
	return s.Matches()
}

// Open looks at a key, which must be locked.
func (r *Reader) Open(v *Viewer, k keyspace.Key, dialect int) View {
	d := View{reader: r, dialect: dialect}
	e := v.db.Peek(k)
	switch {
	case e.IsNil() || v.db.Expired(v.Worker, e) || !v.ServesKey(k):
	case e.Type() == entry.Hash && !r.schema.JSON:
		d.hash, d.isHash = types.HashOf(v.db.Arena(k), e).AsOf(v.ElementExpiryTime()), true
	case e.Type() == entry.JSON && r.schema.JSON:
		d.doc = types.Object(v.db.Arena(k), e)
	}
	return d
}

// Exists says whether there is a document.
func (d *View) Exists() bool { return d.isHash || d.doc != nil }

// Clear makes the View behave as if the document did not exist.
func (d *View) Clear() { d.isHash, d.doc = false, nil }

// SchemaField returns field i of the index's schema.
func (d *View) SchemaField(i int) *schema.Field { return &d.reader.schema.Fields[i] }

// HashField looks up a field by its name in the hash, bypassing the schema and the budget.
func (d *View) HashField(name string) (types.HashField, bool) { return d.hash.Find([]byte(name)) }

// VisitFields calls add with everything that the document has, but for what is about it as a whole.
func (d *View) VisitFields(add func(name string, value []byte)) {
	if d.doc != nil {
		add("$", d.formatMatches([]json.Match{{Value: d.doc}}))
	}
	if !d.isHash {
		return
	}
	for it := d.hash.Fields(); it.Next(); {
		name := it.Field()
		if r := d.reader; !r.language.isField(name) && !r.score.isField(name) && !r.payload.isField(name) {
			add(string(name), it.Value())
		}
	}
}

// Language is that of the texts of a hash.
func (d *View) Language() string {
	if name := d.reader.language.name; len(name) != 0 {
		if field, ok := d.hash.Find(name); ok {
			if language, ok := schema.LookupLanguage(field.Value()); ok {
				return language
			}
		}
	}
	return d.reader.schema.Language
}

func (s *source) isField(name []byte) bool { return len(s.name) != 0 && bytes.Equal(s.name, name) }

// Value is that of a field, by its name in the schema or in the document. nil is the value null.
func (d *View) Value(name string) (value []byte, ok bool) {
	if !d.budget.Scan(len(name)) {
		return nil, false
	}
	value, ok = d.rawValue(name)
	if d.doc == nil {
		d.AllowSize(len(value))
	}
	return value, d.budget.Scan(len(value)) && ok
}

// rawValue is value without the charge for copying it.
func (d *View) rawValue(name string) (value []byte, ok bool) {
	i := d.reader.schema.Lookup(name)
	if d.isHash {
		return d.hashValue(name, i)
	}
	if d.values != nil && !d.reader.schema.JSON {
		return d.hashDocValue(i)
	}
	found := d.selectField(name, i)
	if len(found) == 0 {
		return nil, false
	}
	// The index has a single value as it is, unless that is null.
	if i >= 0 && d.reader.schema.Fields[i].Sortable && len(found) == 1 && found[0].Value.Kind() != json.Array {
		value = formatScalar(found[0].Value)
		return value, value != nil
	}
	return d.formatMatches(found), true
}

// selectField returns what a JSON document has in a field or at a path. i is the number of the field, or -1.
func (d *View) selectField(name string, i int) []json.Match {
	switch {
	case d.values != nil:
		return d.jsonDocValue(i)
	case d.doc == nil:
		return nil
	case i >= 0:
		return d.selectPath(d.reader.fields[i].path)
	case !isPath([]byte(name)) || !d.budget.Parse(len(name)) || !d.budget.Step(len(name)):
		return nil
	}
	path, _ := parsePath(name)
	if path == nil {
		return nil
	}
	return d.selectPath(path)
}

// SortValue is that by which documents are sorted: of several values the first.
func (d *View) SortValue(i int) (value []byte, ok bool) {
	f := &d.reader.schema.Fields[i]
	if !d.reader.schema.JSON || !f.Sortable {
		return d.Value(f.Name)
	}
	if found := d.selectField(f.Name, i); len(found) > 0 {
		value = FirstValue(found)
	}
	return value, value != nil
}

// hashValue is value for hashes. i is the number of the field in the schema, or -1.
func (d *View) hashValue(name string, i int) (value []byte, ok bool) {
	fieldName := []byte(name)
	if i >= 0 {
		fieldName = d.reader.fields[i].name
	}
	field, ok := d.hash.Find(fieldName)
	if !ok {
		return nil, false
	}
	if i >= 0 {
		f := &d.reader.schema.Fields[i]
		// The index has the number, and not its digits.
		if f.Kind == schema.Numeric {
			if n, ok := num.ParseFloat(field.Value()); ok {
				return expression.AppendNumber(nil, n), true
			}
		}
	}
	return bytes.Clone(field.Value()), true
}

// formatMatches is what a path has found, as a reply shows it: from dialect 3 on all of it as a JSON array, before that
// the first value.
func (d *View) formatMatches(found []json.Match) []byte {
	if d.dialect >= 3 {
		text := (&json.Layout{Max: d.budget.MaxReply()}).AppendList(nil, found, 0)
		if !d.budget.Reply(len(text)) {
			return nil
		}
		return text
	}
	return formatScalar(found[0].Value)
}

// FirstValue is the first value that a path has found, or the first one in that if it is an array; nil if it is null.
func FirstValue(found []json.Match) []byte {
	first := found[0].Value
	if first.Kind() == json.Array {
		it := first.Elements()
		if !it.Next() {
			return nil
		}
		first = it.Value
	}
	return formatScalar(first)
}

// formatScalar is a value without quotes around a text; nil for null.
func formatScalar(v json.Value) []byte {
	switch v.Kind() {
	case json.Null:
		return nil
	case json.String:
		return bytes.Clone(v.Text())
	case json.Bool:
		if v.Bool() {
			return []byte("1")
		}
		return []byte("0")
	case json.Number: // Redis shows 10.0 as 10
		return bytes.TrimSuffix(v.AppendText(nil, new(json.Layout)), []byte(".0"))
	}
	return v.AppendText(nil, new(json.Layout))
}
