package exec

import (
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
)

// Matcher tests single documents against queries, like Elasticsearch's percolator. It runs the regular search code on
// an index that holds only the loaded document, so its results agree with those of Search. A Matcher is not safe for
// concurrent use.
type Matcher struct {
	ix index.SingleDoc

	// The remaining fields are the state of MatchesWithinLimits.
	allowance  time.Duration // work limit of one query for the current document
	sharedLeft time.Duration // work that all expensive queries together may still do on this document
	options    Options
	memory     budget.Budget
}

// The limits of MatchesWithinLimits. The allowance is the work that one query may do on one document.
const (
	// matcherSteps is the allowance for an empty document, in the steps of package budget. Each byte of the document
	// adds budget.StepsPerByte.
	matcherSteps     = 1 << 20
	sharedAllowances = 4  // all expensive queries together may use this many allowances
	cheapDivisor     = 64 // a query is expensive if it uses more than 1/cheapDivisor of its allowance
)

// NewMatcher returns a Matcher for a schema. The caller must Close it.
func NewMatcher(s *schema.Schema) *Matcher { return &Matcher{ix: index.NewSingleDoc(s)} }

// Load replaces the document that queries are tested against. It returns the same errors as index.Index.Put. After an
// error, no query matches.
func (m *Matcher) Load(doc *index.Document) error {
	m.allowance = time.Duration(matcherSteps+doc.Size()*budget.StepsPerByte) * costStep
	m.sharedLeft = sharedAllowances * m.allowance
	return m.ix.Load(doc)
}

// Matches reports whether the loaded document matches a query. Only the options that affect the interpretation of query
// terms are used.
func (m *Matcher) Matches(q query.Node, o *Options) bool {
	s := newSearcher(m.ix.Index, o)
	defer s.close()
	return s.matchesFirstDoc(q)
}

// MatchesWithinLimits is like Matches, but limits the work. It is for registered queries that are tested whenever a
// document is written. Without limits, one client's queries could stall another client's write.
//
// Each query has a work limit that grows with the document's size. A second limit applies to the total work of all
// expensive queries (see cheapDivisor) since the last call of Load. If a limit is exceeded, MatchesWithinLimits returns
// an error from package budget.
func (m *Matcher) MatchesWithinLimits(q query.Node, o *Options) (bool, error) {
	m.options, m.memory = *o, budget.Fixed()
	m.options.Budget = &m.memory
	s := newSearcher(m.ix.Index, &m.options)
	defer s.close()
	cheap := m.allowance / cheapDivisor
	s.maxWork = max(cheap, min(m.allowance, m.sharedLeft))
	matches := s.matchesFirstDoc(q)
	if s.spent > cheap {
		m.sharedLeft -= min(s.spent, s.maxWork)
	}
	if s.stopped {
		return false, s.err
	}
	return matches, nil
}

// matchesFirstDoc reports whether the first document of the index matches a query.
func (s *searcher) matchesFirstDoc(q query.Node) bool {
	root := s.plan(q)
	if root == nil || s.err != nil || s.stopped || s.LiveDocs == 0 {
		return false
	}
	found := segment.NewBitset(1)
	root.findDocs(0, found)
	return found.Has(0) && !s.stopped
}

// Close frees the matcher's memory.
func (m *Matcher) Close() { m.ix.Close() }
