package search

import (
	"slices"
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/vector/hnsw"
)

// Matcher says whether single documents match queries, without a look at any other document. It is an index that has
// one document at a time, so its answers are those of an Index. One goroutine at a time may use it.
type Matcher struct {
	ix *Index

	// Of MatchesWithinLimits:
	allowance  time.Duration // work that one query may do for the document
	sharedLeft time.Duration // work that is left for all expensive queries together
	options    Options
	memory     budget.Budget
}

// The limits of MatchesWithinLimits.
const (
	matcherSteps     = 1 << 20 // of the allowance, beside budget.StepsPerByte for each byte of the document
	sharedAllowances = 4       // how many allowances all expensive queries have together
	cheapDivisor     = 64      // a query is expensive if it takes more than one in so many parts of its allowance
)

// NewMatcher makes one for a schema, which Close frees.
func NewMatcher(s *schema.Schema) *Matcher {
	def := *s
	def.Fields = slices.Clone(s.Fields)
	for i := range def.Fields {
		if v := def.Fields[i].Vector; v != nil { // one vector needs no links
			flat := *v
			flat.Algorithm, def.Fields[i].Vector = "FLAT", &flat
		}
	}
	return &Matcher{ix: New(&def)}
}

// Load takes the document that Matches is about from now on, in place of the one before. After an error, which is that
// of Index.Put, no query matches.
func (m *Matcher) Load(doc *Document) error {
	ix := m.ix
	before := ix.segments[0]
	for i, vf := range ix.vectors {
		for _, n := range before.Columns[i].Nodes {
			vf.Delete(hnsw.Node(n))
		}
	}
	s := NewSegment(len(ix.schema.Fields))
	ix.segments[0] = s
	m.allowance = time.Duration(matcherSteps+doc.Size()*budget.StepsPerByte) * costStep
	m.sharedLeft = sharedAllowances * m.allowance
	d, err := ix.prepare(doc)
	if err != nil {
		return err
	}
	s.add(d, 1)
	d.release()
	return nil
}

// Matches says whether the document matches a query. Of the options those count that say how words are meant.
func (m *Matcher) Matches(q query.Node, o *Options) bool {
	s := m.ix.begin(o)
	defer s.close()
	return s.matchesFirst(q)
}

// MatchesWithinLimits is Matches for the queries of others, which must not hold up whoever writes the document. The
// work of each is limited in proportion to the document, and so is that of all expensive ones since Load together. The
// error is one of package budget.
func (m *Matcher) MatchesWithinLimits(q query.Node, o *Options) (bool, error) {
	m.options, m.memory = *o, budget.Fixed()
	m.options.Budget = &m.memory
	s := m.ix.begin(&m.options)
	defer s.close()
	cheap := m.allowance / cheapDivisor
	s.maxWork = max(cheap, min(m.allowance, m.sharedLeft))
	matches := s.matchesFirst(q)
	if s.spent > cheap {
		m.sharedLeft -= min(s.spent, s.maxWork)
	}
	if s.stopped {
		return false, s.err
	}
	return matches, nil
}

// Size is the number of bytes of the document's values.
func (doc *Document) Size() (size int) {
	for i := range doc.Fields {
		size += 8 * len(doc.Fields[i].Numbers)
		for _, text := range doc.Fields[i].Texts {
			size += len(text)
		}
	}
	return size
}

// matchesFirst says whether the first document of the index matches a query.
func (s *searcher) matchesFirst(q query.Node) bool {
	root := s.plan(q)
	if root == nil || s.err != nil || s.stopped || s.LiveDocs == 0 {
		return false
	}
	found := NewBitset(1)
	root.findDocs(0, found)
	return found.Has(0) && !s.stopped
}

// Close frees the matcher's memory.
func (m *Matcher) Close() { m.ix.Close() }
