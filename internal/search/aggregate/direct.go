package aggregate

import (
	"slices"

	"vermilion/internal/search"
	"vermilion/internal/search/expression"
)

// DirectDocuments are Documents that can put doc values into rows without formatting and parsing them.
type DirectDocuments interface {
	// LoadDirect sets *to to what Load would make of a field with doc values, unless the document lacks it. If it
	// returns false, Load is called for all fields of the document.
	LoadDirect(hit *search.Hit, field *Field, to *expression.Value) bool
}

// loadDirect is the fast path of load. It reports whether it has loaded the row.
func (l *loader) loadDirect(r *row) bool {
	if l.run.direct == nil || l.readsKeys || l.all {
		return false
	}
	account := &l.run.rows.account
	for i, column := range l.columns {
		if column >= len(r.values) {
			r.set(column, expression.Value{})
		}
		to := &r.values[column]
		if !l.run.direct.LoadDirect(r.hit, &l.fields[i], to) {
			return false
		}
		if to.Kind == expression.Text { // the memory of numbers is limited by the number of fields
			account.load(*to)
		}
	}
	account.Step(2 * len(l.fields))
	return true
}

// GroupsFirst reports whether Stream can be used: the steps need no score of any document, and keep no hit because
// they begin by grouping.
func (p *Plan) GroupsFirst() bool {
	if len(p.source.numbers) > 0 || p.NeedsTerms() {
		return false
	}
	first := slices.IndexFunc(p.steps.list, func(s step) bool {
		switch s.(type) {
		case *group, *arrange:
			return true
		}
		return false
	})
	if first < 0 {
		return false
	}
	_, groups := p.steps.list[first].(*group)
	return groups
}

// Stream has the rows be those of matches, in place of the hits given to Rows.
func (p *Plan) Stream(matches *search.Matches) { p.source.matches = matches }

// nextHit returns the next document, or nil.
func (s *source) nextHit() *search.Hit {
	if s.matches != nil {
		return s.matches.Next()
	}
	if s.at == len(s.hits) {
		return nil
	}
	return &s.hits[s.at]
}
