package aggregate

import (
	"cmp"
	"slices"
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/search"
	"vermilion/internal/search/expression"
	"vermilion/internal/search/schema"
)

// Documents are where a Plan reads documents.
type Documents interface {
	// Load calls set with the value of each field that a document has, by its place in fields; nil stands for null. If
	// that is a list, its first value is what calculations take; else first is nil. Load returns false if the document
	// is gone.
	Load(hit *search.Hit, fields []Field, set func(i int, value, first []byte)) bool
	// LoadAll is Load for all fields that a document has, with their names in it.
	LoadAll(hit *search.Hit, set func(name string, value []byte)) bool
}

// Field is a field of documents.
type Field struct {
	Name       string // in the schema, or else in documents
	Normalized bool   // the value is needed as the index has it to sort by: without capitals and accents

	HasDocValues bool // hits have its value, so the document need not be read
	SchemaIndex  int  // in the schema, if it has doc values

	kind schema.Kind
}

// Rows are what a Plan makes of documents.
type Rows struct {
	table    *table
	last     operator
	sortedBy int // see Plan
	row      *row
	total    int
	err      error
	account  account
	// counting are the operators that change total: the source and the filters, or the filters after the last GROUPBY.
	counting []operator

	deadline   time.Time // zero: none
	errTimeout error     // see SetDeadline
	late       bool
}

// row is a row while it goes through the operators.
type row struct {
	hit    *search.Hit // nil behind GROUPBY
	number int         // among the documents or the groups
	values []expression.Value
}

func (r *row) value(column int) expression.Value {
	if column < len(r.values) {
		return r.values[column]
	}
	return expression.Value{}
}

func (r *row) set(column int, v expression.Value) {
	for column >= len(r.values) {
		r.values = append(r.values, expression.Value{})
	}
	r.values[column] = v
}

// Rows returns the rows for the hits of a search.
func (p *Plan) Rows(hits []search.Hit, docs Documents) *Rows {
	p.source.hits, p.source.docs = hits, docs
	p.source.direct, _ = docs.(DirectDocuments)
	p.rows.table, p.rows.last, p.rows.sortedBy = p.table, p.last, p.sortedBy
	return p.rows
}

// SetFetchMore has the rows go on, behind those of the hits, with those of the hits that a function returns.
func (p *Plan) SetFetchMore(more func() ([]search.Hit, error)) { p.source.more = more }

// AddSkipped counts some documents that were left out before: see Steps.Ahead.
func (p *Plan) AddSkipped(documents int) { p.source.skipped += documents }

// Hits takes all rows and returns the hits from which they are, in the order that these had. There must be no GROUPBY.
func (r *Rows) Hits() (hits []search.Hit) {
	var all []row
	for r.Next() {
		all = append(all, row{hit: r.row.hit, number: r.row.number})
	}
	slices.SortFunc(all, func(a, b row) int { return a.number - b.number })
	for _, of := range all {
		hits = append(hits, *of.hit)
	}
	return hits
}

// Next goes on to the next row. It returns false if there is none, or after an error.
func (r *Rows) Next() bool {
	if r.err == nil {
		r.row, r.err = r.last.next()
		r.err = cmp.Or(r.account.Err(), r.err)
	}
	return r.err == nil && r.row != nil
}

// Err returns what was wrong: a text for the client.
func (r *Rows) Err() error { return r.err }

// Total returns how many documents the present reply took so far, or how many groups there are, less those that a
// FILTER has rejected or that were gone when they were loaded.
func (r *Rows) Total() int { return max(r.total, 0) }

// CountAll makes Total include the rows that a LIMIT has left unread. There are no rows after it.
func (r *Rows) CountAll() {
	for _, o := range slices.Backward(r.counting) {
		r.last = o
		for r.Next() {
			continue
		}
	}
}

// SetDeadline stops the reading of documents at a time. The rows then end with err. If that is nil they are made of the
// documents read so far, and Late reports true.
func (r *Rows) SetDeadline(deadline time.Time, err error) { r.deadline, r.errTimeout = deadline, err }

// TimedOut reports whether documents were left out because of the deadline.
func (r *Rows) TimedOut() bool { return r.late }

// documentsPerClock is how many documents are read between two looks at the clock.
const documentsPerClock = 128

// timedOut reports whether the deadline has passed after n documents.
func (r *Rows) timedOut(n int) bool {
	if !r.late && n > 0 && n%documentsPerClock == 0 && !r.deadline.IsZero() {
		r.late = time.Now().After(r.deadline)
	}
	return r.late
}

// ResetTotal begins another reply from the same rows, for a cursor.
func (r *Rows) ResetTotal() { r.total = 0 }

// Properties calls add with each property of the present row.
func (r *Rows) Properties(add func(name string, value expression.Value)) {
	for i, v := range r.row.values {
		if v.Kind != expression.Missing && r.table.columns[i].state != hidden {
			add(r.table.columns[i].name, v)
		}
	}
}

// SortKey returns that by which the last SORTBY has ordered the present row first.
func (r *Rows) SortKey() expression.Value {
	if r.sortedBy < 0 {
		return expression.Value{}
	}
	return r.row.value(r.sortedBy)
}

// source returns a row for each document.
type source struct {
	hits    []search.Hit
	more    func() ([]search.Hit, error) // nil: there are none
	matches *search.Matches              // in place of hits, or nil
	docs    Documents
	direct  DirectDocuments // docs, or nil
	table   *table
	rows    *Rows
	row     row
	at      int
	skipped int // documents that count although they are not among the hits
	numbers []number
	words   int // the column of those by which documents were found, or -1
}

// number is what the search has made of a document: a distance or a score.
type number struct {
	name   string
	column int // -1: nobody needs it
}

// ScoreProperty is the name of a document's score.
const ScoreProperty = "__score"

// of returns the number for a hit.
func (n *number) of(hit *search.Hit) (value float64, ok bool) {
	if n.name == ScoreProperty {
		return hit.Score, true
	}
	for _, d := range hit.Distances {
		if d.Name == n.name {
			return d.Value, true
		}
	}
	return 0, false
}

// columnsPerStep is how many columns of a row are cleared, or passed over in a reply, in the time of one step.
const columnsPerStep = 8

func (s *source) next() (*row, error) {
	s.rows.total, s.skipped = s.rows.total+s.skipped, 0
	if s.at == len(s.hits) && s.more != nil {
		more, err := s.more()
		if err != nil {
			return nil, err
		}
		s.hits, s.more = append(s.hits, more...), nil
	}
	hit := s.nextHit()
	if hit == nil {
		return nil, nil
	}
	if s.rows.timedOut(s.at) {
		return nil, s.rows.errTimeout
	}
	account := &s.rows.account
	account.beginRow()
	account.AllowSteps(budget.StepsPerItem)
	if !account.Step(1 + len(s.row.values)/columnsPerStep) {
		return nil, account.Err()
	}
	clear(s.row.values)
	s.row.hit, s.row.number = hit, s.at
	s.at++
	s.rows.total++
	for i := range s.numbers {
		n := &s.numbers[i]
		if value, ok := n.of(hit); ok && n.column >= 0 {
			s.row.set(n.column, expression.NumberValue(value))
		}
	}
	if s.words >= 0 {
		terms := expression.Value{Kind: expression.List}
		for _, w := range hit.Terms {
			terms.List = append(terms.List, expression.TextValue(w.Text))
		}
		s.row.set(s.words, terms)
	}
	return &s.row, nil
}

// loader reads fields of documents. Rows whose document is gone are left out.
type loader struct {
	source  operator
	table   *table
	run     *source
	fields  []Field
	columns []int // of the fields
	all     bool

	readsKeys bool // one of the fields has no doc values
}

func (l *loader) next() (*row, error) {
	for {
		r, err := l.source.next()
		if r == nil || err != nil {
			return r, err
		}
		there := l.load(r)
		if err := l.run.rows.account.Err(); err != nil {
			return nil, err
		}
		if there {
			return r, nil
		}
		l.run.rows.total--
	}
}

func (l *loader) load(r *row) (there bool) {
	if l.loadDirect(r) {
		return true
	}
	if l.all && !l.run.docs.LoadAll(r.hit, func(name string, value []byte) { l.setAny(r, name, value) }) {
		return false
	}
	if len(l.fields) == 0 {
		return true
	}
	l.run.rows.account.Step(len(l.fields))
	for i, f := range l.fields {
		if f.Name == "__key" {
			l.set(r, l.columns[i], expression.TextValue(string(r.hit.Key)))
		}
	}
	return l.run.docs.Load(r.hit, l.fields, func(i int, value, first []byte) {
		kind := l.fields[i].kind
		if first == nil {
			l.set(r, l.columns[i], valueOf(value, kind))
			return
		}
		v := valueOf(first, kind)
		v.Source = string(value)
		l.set(r, l.columns[i], v)
	})
}

// loadSteps is what a row may take for each field that LOAD * finds.
const loadSteps = 16

// set puts a field into a row, if the budget has room for it.
func (l *loader) set(r *row, column int, v expression.Value) {
	if l.run.rows.account.load(v) {
		r.set(column, v)
	}
}

// setAny sets a field that a document has. If no row had it before, the table gets another column.
func (l *loader) setAny(r *row, name string, value []byte) {
	i := l.table.find(name)
	if i < 0 {
		i = l.table.add(name, loaded)
	}
	l.run.rows.account.AllowSteps(loadSteps) // a document may have any number of fields
	l.set(r, i, valueOf(value, schema.Text)) // numbers are texts, too, and SORTBY orders them as such
}

func valueOf(text []byte, kind schema.Kind) expression.Value {
	if text == nil {
		return expression.Value{Kind: expression.Null}
	}
	v := expression.TextValue(string(text))
	if kind == schema.Numeric {
		if f, ok := v.ToNumber(); ok {
			return expression.NumberValue(f)
		}
	}
	return v
}

// calculation is an expression with the columns of its properties.
type calculation struct {
	*expression.Expression
	columns []int
	values  []expression.Value // memory for those of a row
	account *account
}

func (c *calculation) of(r *row) (expression.Value, error) {
	for i, column := range c.columns {
		c.values[i] = r.value(column)
	}
	return c.EvaluateWithin(c.values, c.account.Budget)
}

// applier adds a column.
type applier struct {
	source operator
	calculation
	column int
}

func (a *applier) next() (*row, error) {
	r, err := a.source.next()
	if r == nil || err != nil {
		return nil, err
	}
	v, err := a.of(r)
	if !a.account.hold(v) {
		return nil, a.account.Err()
	}
	r.set(a.column, v)
	return r, err
}

// filterer leaves out rows.
type filterer struct {
	source operator
	calculation
	rows *Rows
}

func (f *filterer) next() (*row, error) {
	for {
		r, err := f.source.next()
		if r == nil || err != nil {
			return nil, err
		}
		if v, err := f.of(r); err != nil || v.IsTrue() {
			return r, err
		}
		f.rows.total--
	}
}

// counter takes all rows and returns none.
type counter struct{ source operator }

func (c *counter) next() (*row, error) {
	for {
		if r, err := c.source.next(); r == nil || err != nil {
			return nil, err
		}
	}
}

// pager passes over some rows, and ends after some others.
type pager struct {
	source       operator
	offset, left int
}

func (p *pager) next() (*row, error) {
	for ; p.offset > 0; p.offset-- {
		if r, err := p.source.next(); r == nil || err != nil {
			return nil, err
		}
	}
	if p.left == 0 {
		return nil, nil
	}
	p.left--
	return p.source.next()
}

// sorter returns the first rows in some order.
type sorter struct {
	source operator
	keys   []sortColumn
	most   int // rows
	sorted []row
	at     int
	ready  bool

	account *account
	fresh   int // bytes of the rows that came since trim
}

type sortColumn struct {
	column     int
	descending bool
}

// compare orders two values of the column. A missing value comes last in either direction.
func (k sortColumn) compare(x, y expression.Value) int {
	switch xMissing, yMissing := x.Kind == expression.Missing, y.Kind == expression.Missing; {
	case xMissing && yMissing:
		return 0
	case xMissing:
		return 1
	case yMissing:
		return -1
	case k.descending:
		return expression.Compare(y, x)
	}
	return expression.Compare(x, y)
}

// sortAtLeast is how many rows more than needed there have to be before the sorter drops those.
const sortAtLeast = 1000

// sortBytes is from how many bytes on it drops them sooner, so that large rows stay within the budget.
const sortBytes = 1 << 20

func (s *sorter) next() (*row, error) {
	for !s.ready {
		r, err := s.source.next()
		if err != nil {
			return nil, err
		}
		if r != nil {
			size := sizeOfAll(r.values)
			if !s.account.Alloc(size) || !s.account.Scan(size) {
				return nil, s.account.Err()
			}
			s.fresh += size
			s.sorted = append(s.sorted, row{r.hit, r.number, slices.Clone(r.values)})
		}
		s.ready = r == nil
		if s.ready || len(s.sorted) >= 2*s.most+sortAtLeast || len(s.sorted) >= 2*s.most && s.fresh >= sortBytes {
			s.trim()
		}
	}
	if s.at == len(s.sorted) {
		return nil, nil
	}
	r := &s.sorted[s.at]
	if s.at > 0 {
		s.sorted[s.at-1] = row{} // later steps may have added values to it
	}
	s.at++
	s.account.handOver(sizeOfAll(r.values))
	return r, nil
}

// trim sorts the rows and drops those that are not needed.
func (s *sorter) trim() {
	slices.SortFunc(s.sorted, s.compare)
	keep := min(s.most, len(s.sorted))
	for _, dropped := range s.sorted[keep:] {
		s.account.Free(sizeOfAll(dropped.values))
	}
	clear(s.sorted[keep:])
	s.sorted, s.fresh = s.sorted[:keep], 0
}

// compare orders two rows. One without a value comes last. Of equal rows the older one comes first, or last if the
// order is descending.
func (s *sorter) compare(a, b row) int {
	older, descending := a.number-b.number, false
	for _, k := range s.keys {
		descending = k.descending
		if n := k.compare(a.value(k.column), b.value(k.column)); n != 0 {
			return n
		}
	}
	if descending {
		return -older
	}
	return older
}
