package aggregate

import (
	"fmt"

	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
)

// Plan is what Steps do with the documents of an index. It can be used once.
type Plan struct {
	steps  *Steps
	table  *table
	source *source
	last   operator
	load   *loader // one that can take up more fields, or nil
	rows   *Rows
	// sortedBy is the column by which the last SORTBY orders rows first, or -1.
	sortedBy int

	loaders []*loader
	meters  []*meter // of all operators, if the steps are Watched
}

// add adds an operator that takes its rows from the last one. name is how FT.PROFILE calls it.
func (p *Plan) add(name string, o operator) {
	p.last = o
	if p.steps.Profile {
		m := &meter{operator: o, name: name}
		p.last, p.meters = m, append(p.meters, m)
	}
}

// NeedsTerms says whether hits must have their Words.
func (p *Plan) NeedsTerms() bool { return p.source.words >= 0 }

// operator makes rows, mostly of those that another one returns.
type operator interface {
	// next returns the next row, which is valid until the next call; nil: there are no more.
	next() (*row, error)
}

// Plan prepares the steps for an index. numbers are what a search has made of each document, as Distances of its hits,
// and __score, which is the hit's Score. All are properties of the rows; for FT.HYBRID only those that a LOAD names.
// The error is a text for the client.
func (s *Steps) Plan(index *schema.Schema, numbers []string) (*Plan, error) {
	if err := s.checkSize(); err != nil {
		return nil, err
	}
	t := &table{schema: index}
	p := &Plan{steps: s, table: t, rows: new(Rows), source: &source{table: t, words: -1}, sortedBy: -1}
	p.source.rows = p.rows
	p.rows.account.Budget = s.Budget
	for _, name := range numbers {
		n := number{name, -1}
		if !s.Hybrid {
			n.column = t.add(name, computed)
		}
		p.source.numbers = append(p.source.numbers, n)
	}
	p.add("Index", p.source)
	p.rows.counting = []operator{p.last}
	for _, step := range s.list {
		if err := step.compile(p); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// number returns the column of a number that the search has made, or -1 if it has made none of that name.
func (p *Plan) number(name string) int {
	for i := range p.source.numbers {
		n := &p.source.numbers[i]
		if n.name != name {
			continue
		}
		if n.column < 0 {
			n.column = p.table.add(name, computed)
		}
		return n.column
	}
	return -1
}

// table is the columns of rows.
type table struct {
	columns []column
	byName  map[string]int // the first column with each name
	schema  *schema.Schema // nil behind GROUPBY: there are no documents any more
	all     bool           // LOAD * has read all fields
}

type column struct {
	name  string
	state state
}

// state is where a column's values are from.
type state uint8

const (
	computed state = iota
	loaded
	hidden  // the row does not show it
	indexed // as the index has those of sortable fields: without capitals and accents, unless they are UNF
)

func (t *table) add(name string, s state) int {
	if t.byName == nil {
		t.byName = map[string]int{}
	}
	if t.find(name) < 0 {
		t.byName[name] = len(t.columns)
	}
	t.columns = append(t.columns, column{name, s})
	return len(t.columns) - 1
}

func (t *table) find(name string) int {
	if i, ok := t.byName[name]; ok {
		return i
	}
	return -1
}

// column returns the one with a name. Sortable fields become columns when they are asked for; with anyField all fields
// of the schema do. It returns -1 if there is none.
func (p *Plan) column(name string, anyField bool) int {
	t := p.table
	if i := t.find(name); i >= 0 || t.schema == nil {
		return i
	}
	if name == expression.MatchedTerms {
		p.source.words = t.add(name, hidden)
		return p.source.words
	}
	f := t.schema.Lookup(name)
	if f < 0 {
		return -1
	}
	field := &t.schema.Fields[f]
	switch {
	case t.all && field.Name == field.Identifier: // LOAD * finds it
		return t.add(name, loaded)
	case field.Sortable:
		i := t.add(name, indexed)
		if p.steps.Hybrid {
			t.columns[i].state = hidden
		}
		p.loadField(i, Field{Name: name, Normalized: !field.Unnormalized, kind: field.Kind})
		return i
	case t.all || anyField:
		i := t.add(name, loaded)
		p.loadField(i, Field{Name: name, kind: field.Kind})
		return i
	}
	return -1
}

// loader returns an operator that reads documents: the last one that did, unless since then a step has left out rows.
func (p *Plan) loader() *loader {
	if p.load == nil {
		p.load = &loader{source: p.last, table: p.table, run: p.source}
		p.loaders = append(p.loaders, p.load)
		p.add("Loader", p.load)
	}
	return p.load
}

func (p *Plan) loadField(column int, f Field) {
	l := p.loader()
	if n := p.table.schema.Lookup(f.Name); n >= 0 && p.table.schema.Fields[n].HasDocValues() && f.Name != "__key" {
		f.HasDocValues, f.SchemaIndex = true, n
	}
	l.readsKeys = l.readsKeys || !f.HasDocValues
	l.fields = append(l.fields, f)
	l.columns = append(l.columns, column)
}

// expression parses one and finds the columns that it needs.
func (p *Plan) expression(source string) (calculation, error) {
	e, err := expression.Parse(source)
	if err != nil {
		return calculation{}, err
	}
	c := calculation{Expression: e, account: &p.rows.account}
	for _, name := range e.Properties() {
		i := p.column(name, false)
		if i < 0 {
			return c, fmt.Errorf("SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `%s`", name)
		}
		c.columns = append(c.columns, i)
	}
	c.values = make([]expression.Value, len(c.columns))
	return c, nil
}

func (l *load) compile(p *Plan) error {
	t := p.table
	if t.schema == nil {
		return fmt.Errorf("SEARCH_QUERY_BAD LOAD cannot be applied after projectors or reducers")
	}
	if l.all {
		t.all = true
		p.loader().all = true
		return nil
	}
	for _, f := range l.fields {
		i := t.find(f.name)
		if i >= 0 && t.columns[i].state != indexed || p.number(f.name) >= 0 {
			continue
		}
		field := Field{Name: f.path, kind: schema.Text}
		if n := t.schema.Lookup(f.path); n >= 0 {
			field.kind = t.schema.Fields[n].Kind
		}
		if i < 0 {
			i = t.add(f.name, loaded)
		}
		t.columns[i].state = loaded
		p.loadField(i, field)
	}
	return nil
}

func (a *apply) compile(p *Plan) error {
	c, err := p.expression(a.source)
	if err != nil {
		return err
	}
	i := p.table.find(a.as)
	if i < 0 {
		i = p.table.add(a.as, computed)
	} else {
		p.load = nil // what is loaded from here on must not be loaded before
	}
	p.table.columns[i].state = computed
	p.add("Projector - "+c.RootLabel(), &applier{p.last, c, i})
	return nil
}

func (f *filter) compile(p *Plan) error {
	c, err := p.expression(f.source)
	if err != nil {
		return err
	}
	p.add("Filter - "+c.RootLabel(), &filterer{p.last, c, p.rows})
	p.rows.counting = append(p.rows.counting, p.last)
	p.load = nil
	return nil
}

// usualLimit is how many rows SORTBY returns unless there is a LIMIT.
const usualLimit = 10

func (a *arrange) compile(p *Plan) error {
	var keys []sortColumn
	for _, k := range a.keys {
		i := p.column(k.name, true)
		if i < 0 {
			return fmt.Errorf("SEARCH_PROP_NOT_FOUND Property `%s` not loaded nor in schema", k.name)
		}
		keys = append(keys, sortColumn{i, k.descending})
	}
	switch {
	case p.steps.onlyCount:
		p.add("Counter", &counter{p.last})
	case keys != nil:
		most := a.offset + a.limit
		if most == 0 {
			most = usualLimit
		}
		p.add("Sorter", &sorter{source: p.last, keys: keys, most: most, account: &p.rows.account})
	}
	if !p.steps.onlyCount && (a.offset > 0 || a.limit > 0 && keys == nil) {
		name := "Pager/Limiter"
		if p.steps.Hybrid && keys == nil { // it takes the top rows by score
			name = "Sorter"
		}
		p.add(name, &pager{p.last, a.offset, a.limit})
	}
	p.load, p.sortedBy = nil, -1
	if len(keys) > 0 {
		p.sortedBy = keys[0].column
	}
	return nil
}

func (g *group) compile(p *Plan) error {
	op := &grouper{source: p.last, rows: p.rows, index: map[string]int{}}
	t := new(table)
	for _, name := range g.properties {
		i := p.column(name, true)
		if i < 0 {
			return fmt.Errorf("SEARCH_PROP_NOT_FOUND No such property `%s`", name)
		}
		if t.find(name) >= 0 {
			return fmt.Errorf("SEARCH_FIELD_DUP Property `%s` specified more than once", name)
		}
		op.columns = append(op.columns, i)
		t.add(name, computed)
	}
	visible := len(p.table.columns)
	for _, r := range g.reducers {
		make, err := r.compile(p)
		if err != nil {
			return err
		}
		if t.find(r.alias) >= 0 {
			return fmt.Errorf("SEARCH_FIELD_DUP Property `%s` specified more than once", r.alias)
		}
		op.reducers = append(op.reducers, make)
		t.add(r.alias, computed)
	}
	if !p.table.all { // COLLECT FIELDS * leaves out what was loaded only for a reducer
		for i := visible; i < len(p.table.columns); i++ {
			p.table.columns[i].state = hidden
		}
	}
	p.rows.counting = nil
	op.source = p.last // the properties may have needed a loader
	p.add("Grouper", op)
	p.table, p.load, p.sortedBy = t, nil, -1
	return nil
}
