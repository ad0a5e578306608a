package exec

import (
	"time"

	"vermilion/internal/search/index"
)

// Cost model. Handing a search to another thread and receiving its reply takes longer than most searches do. A search
// can therefore start on the event loop with a time budget. It estimates the cost of each step in advance, and is
// suspended before the first step that would exceed the budget. Another goroutine then finishes it (see
// Execution.RunWithin). The decision never depends on the clock, so a given query on given data is always suspended at
// the same point.
//
// The costs are rough estimates for one 2 GHz core:
const (
	costBitsetWord = 4 * time.Nanosecond // one 64-document word of the bitset of one query node
	costEntry      = 2 * time.Nanosecond // adding a posting or column entry to a bitset, or skipping a term
	costPrunedDoc  = 3 * time.Nanosecond // per matching document when MaxScore pruning skips most of them
	// costScore is the cost of processing one item, such as a score, a term position, a sort key, a pair of polygon
	// edges, or a token in the write buffer.
	costScore  = 25 * time.Nanosecond
	costTerm   = 100 * time.Nanosecond // comparing a term with a pattern, or opening its posting list
	costMatch  = 200 * time.Nanosecond // building and scoring the match tree of a document
	costLookup = time.Microsecond      // looking up a term in a segment
	// computing one vector distance; distanceCost adds a part that depends on the vector's size
	costDistance   = 20 * time.Nanosecond
	distancesPerEF = 25 // distances that an HNSW search computes per unit of efSearch
)

// spend charges the cost of n operations before they are performed, and reports whether the search may perform them.
// When it returns false, it also sets s.timedOut, whether the cause is the time budget or another limit.
func (s *searcher) spend(n int, cost time.Duration) bool {
	s.spent += time.Duration(n) * cost
	if s.spent > s.checkAt {
		s.checkLimits()
	}
	s.timedOut = s.timedOut || s.isOverBudget()
	return !s.isOverBudget() && !s.stopped
}

// isMetered reports whether the search has a time budget or a limit on its total work (s.maxWork). If it has neither,
// callers can skip cost estimates that are expensive to compute.
func (s *searcher) isMetered() bool { return s.budget != 0 || s.maxWork != 0 }

// metered returns a wrapper for the term predicate matches. Before each call, the wrapper charges nanosPerByte
// nanoseconds for each byte of the term. If the search cannot afford that, the wrapper returns false.
func (s *searcher) metered(nanosPerByte int, matches func(word []byte) bool) func(word []byte) bool {
	return func(word []byte) bool { return s.spend(len(word), time.Duration(nanosPerByte)) && matches(word) }
}

func (s *searcher) isOverBudget() bool { return s.budget != 0 && s.spent > s.budget }

// distanceCost returns the cost of one distance computation in a vector field.
func distanceCost(vf *index.VectorField) time.Duration {
	return costDistance + time.Duration(vf.VectorBytes/8)
}

// docCost returns the cost of collecting one matching document of a segment.
func (c *collector) docCost(view *index.SegmentView, bulk bool) time.Duration {
	switch o := c.options; {
	case o.Offset+o.Limit == 0 || o.SortBy == ByDocID:
		return 0
	case o.Offset+o.Limit > smallTopK: // with a large k, pruning skips few documents, and many must be sorted
		return 3 * costMatch
	case bulk && view.AvgLength != 0:
		return costPrunedDoc
	case bulk || (o.SortBy >= 0 && !c.scorer.normalize):
		return costScore
	}
	return costMatch
}
