package aggregate

import (
	"slices"

	"vermilion/internal/search/exec"
	"vermilion/internal/search/expression"
)

// DirectDocuments is an optional extension of Documents that copies doc values into rows without formatting and parsing
// them.
type DirectDocuments interface {
	// LoadDirect stores the doc value of field in *to, with the same result as Load. It leaves *to unchanged if the
	// document lacks the field. If it returns false, the caller falls back to Load for all fields of the document.
	LoadDirect(hit *exec.Hit, field *Field, to *expression.Value) bool
}

// loadDirect is the fast path of load. It reports whether it loaded the row.
func (l *loader) loadDirect(r *row) bool {
	if l.origin.direct == nil || l.readsKeys || l.all {
		return false
	}
	account := &l.origin.rows.account
	for i, column := range l.columns {
		if column >= len(r.values) {
			r.set(column, expression.Value{})
		}
		to := &r.values[column]
		if !l.origin.direct.LoadDirect(r.hit, &l.fields[i], to) {
			return false
		}
		if to.Kind == expression.Text { // numbers are not charged, because the field count bounds their memory
			account.load(*to)
		}
	}
	account.Step(2 * len(l.fields))
	return true
}

// GroupsFirst reports whether Stream can be used. This requires that no step needs scores, distances or matched terms,
// and that a GROUPBY precedes any SORTBY or LIMIT, so that no hit is retained.
func (p *Plan) GroupsFirst() bool {
	if len(p.source.metrics) > 0 || p.NeedsTerms() {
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

// Stream makes the plan read its documents from matches instead of from the hits passed to Rows.
func (p *Plan) Stream(matches *exec.Matches) { p.source.matches = matches }

// nextHit returns the next document, or nil at the end.
func (s *source) nextHit() *exec.Hit {
	if s.matches != nil {
		return s.matches.Next()
	}
	if s.at == len(s.hits) {
		return nil
	}
	return &s.hits[s.at]
}
