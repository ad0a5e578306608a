package ft

import (
	"bytes"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/cores"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/types/json"
)

// visitor is a worker that reads keys for a search: that of an event loop, which is inside the gate, or one beside the
// loops, which enters it only to read.
type visitor struct {
	*keyspace.Worker
	server *Search
	beside bool
	db     *keyspace.DB
	slots  *engine.SlotMap // nil: all keys count

	entered   bool // it is beside the loops, and inside the gate just now
	lockedAll bool // see lockAll
}

// counts says whether a key is one that clients of this node can have. Others are copies that came too early, or were
// left behind when their slot moved: the owner of the slot shows the document.
func (v *visitor) counts(k keyspace.Key) bool {
	if v.slots == nil {
		return true
	}
	slot := v.Space().SlotOf(k)
	return v.slots.Ours(slot) || v.slots.Arriving(slot)
}

// pause is what a search calls between its steps. Beside the event loops it lets these have the core: they would else
// wait for milliseconds where there are more searches than cores.
func (v *visitor) pause() {
	if v.beside && !v.entered {
		cores.Yield()
	}
}

// inside calls a function inside the gate.
func (v *visitor) inside(f func()) {
	if v.beside && !v.entered {
		v.enter()
		v.entered = true
		defer func() {
			v.entered = false
			v.Leave()
		}()
		v.Now = v.Space().Now().UnixMilli()
	}
	f()
}

// read calls a function while the keys are locked.
func (v *visitor) read(keys []keyspace.Key, f func()) {
	if v.lockedAll {
		f()
		return
	}
	v.inside(func() {
		v.Lock(v.db, keys)
		defer v.Unlock()
		f()
	})
}

// view is a document as replies show it. It is valid while its key is locked.
type view struct {
	reader  *documentReader
	dialect int
	hash    types.Hash
	isHash  bool
	doc     json.Value        // nil: there is no document
	values  *search.DocValues // in place of hash and doc: see openDocValues

	// budget is that of the request or the expression which reads the document. nil: each path has fixed limits.
	budget  *budget.Budget
	largest int // size of the largest value that has raised the budget
}

// chargeTo has a request pay for reading the document.
func (d *view) chargeTo(b *budget.Budget) {
	d.budget = b
	b.AllowSteps(budget.StepsPerItem)
	if d.doc != nil {
		d.allow(d.doc.Size())
	}
}

// allow gives the request steps in proportion to the largest value that it reads of the document, however often.
func (d *view) allow(size int) {
	if size > d.largest {
		d.budget.AllowSteps(budget.Product(size-d.largest, budget.StepsPerByte))
		d.largest = size
	}
}

// find returns what a path finds in the document: nothing if that exceeds the budget.
func (d *view) find(path *json.Path) []json.Match {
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

// open looks at a key, which must be locked.
func (r *documentReader) open(v *visitor, k keyspace.Key, dialect int) view {
	d := view{reader: r, dialect: dialect}
	e := v.db.Peek(k)
	switch {
	case e.IsNil() || v.db.Expired(v.Worker, e) || !v.counts(k):
	case e.Type() == entry.Hash && !r.schema.JSON:
		d.hash, d.isHash = types.HashOf(v.db.Arena(k), e).AsOf(v.ElementsAt()), true
	case e.Type() == entry.JSON && r.schema.JSON:
		d.doc = types.Object(v.db.Arena(k), e)
	}
	return d
}

// there says whether there is a document.
func (d *view) there() bool { return d.isHash || d.doc != nil }

// all calls add with everything that the document has, but for what is about it as a whole.
func (d *view) all(add func(name string, value []byte)) {
	if d.doc != nil {
		add("$", d.text([]json.Match{{Value: d.doc}}))
	}
	if !d.isHash {
		return
	}
	for it := d.hash.Fields(); it.Next(); {
		name := it.Field()
		if r := d.reader; !r.language.is(name) && !r.score.is(name) && !r.payload.is(name) {
			add(string(name), it.Value())
		}
	}
}

// language is that of the texts of a hash.
func (d *view) language() string {
	if name := d.reader.language.name; len(name) != 0 {
		if field, ok := d.hash.Find(name); ok {
			if language, ok := schema.LookupLanguage(field.Value()); ok {
				return language
			}
		}
	}
	return d.reader.schema.Language
}

func (s *source) is(name []byte) bool { return len(s.name) != 0 && bytes.Equal(s.name, name) }

// value is that of a field, by its name in the schema or in the document. nil is the value null.
func (d *view) value(name string) (value []byte, ok bool) {
	if !d.budget.Scan(len(name)) {
		return nil, false
	}
	value, ok = d.lookUp(name)
	if d.doc == nil {
		d.allow(len(value))
	}
	return value, d.budget.Scan(len(value)) && ok
}

// lookUp is value without the charge for copying it.
func (d *view) lookUp(name string) (value []byte, ok bool) {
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
		value = single(found[0].Value)
		return value, value != nil
	}
	return d.text(found), true
}

// selectField returns what a JSON document has in a field or at a path. i is the number of the field, or -1.
func (d *view) selectField(name string, i int) []json.Match {
	switch {
	case d.values != nil:
		return d.jsonDocValue(i)
	case d.doc == nil:
		return nil
	case i >= 0:
		return d.find(d.reader.fields[i].path)
	case !isPath([]byte(name)) || !d.budget.Parse(len(name)) || !d.budget.Step(len(name)):
		return nil
	}
	path, _ := parsePath(name)
	if path == nil {
		return nil
	}
	return d.find(path)
}

// sortValue is that by which documents are sorted: of several values the first.
func (d *view) sortValue(i int) (value []byte, ok bool) {
	f := &d.reader.schema.Fields[i]
	if !d.reader.schema.JSON || !f.Sortable {
		return d.value(f.Name)
	}
	if found := d.selectField(f.Name, i); len(found) > 0 {
		value = first(found)
	}
	return value, value != nil
}

// hashValue is value for hashes. i is the number of the field in the schema, or -1.
func (d *view) hashValue(name string, i int) (value []byte, ok bool) {
	of := []byte(name)
	if i >= 0 {
		of = d.reader.fields[i].name
	}
	field, ok := d.hash.Find(of)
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

// text is what a path has found, as a reply shows it: from dialect 3 on all of it as a JSON array, before that the
// first value.
func (d *view) text(found []json.Match) []byte {
	if d.dialect >= 3 {
		text := (&json.Layout{Max: d.budget.MaxReply()}).AppendList(nil, found, 0)
		if !d.budget.Reply(len(text)) {
			return nil
		}
		return text
	}
	return single(found[0].Value)
}

// first is the first value that a path has found, or the first one in that if it is an array; nil if it is null.
func first(found []json.Match) []byte {
	first := found[0].Value
	if first.Kind() == json.Array {
		it := first.Elements()
		if !it.Next() {
			return nil
		}
		first = it.Value
	}
	return single(first)
}

// single is a value without quotes around a text; nil for null.
func single(v json.Value) []byte {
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

// writeText writes a value, of which nil is null.
func writeText(to *resp.Writer, value []byte) {
	if value == nil {
		to.Null()
	} else {
		to.Bulk(value)
	}
}
