package search

import "time"

// To hand a search to another thread and to get its reply back takes longer than most searches do. So a search can
// begin where others wait for it, with a budget. It says before each step about how long that will take, and stops in
// front of the one that it can't afford: see Running.Within. No clock decides, so a query always goes the same way.
//
// The prices are rough estimates for one core of 2 GHz:
const (
	costBitsetWord = 4 * time.Nanosecond   // 64 documents, for each part of a query
	costEntry      = 2 * time.Nanosecond   // of a list or a column, which is added to a set; a name that is passed over
	costPrunedDoc  = 3 * time.Nanosecond   // document whose score is a sum, if it is left out as most are
	costScore      = 25 * time.Nanosecond  // if it is not; a place; two edges; a token of a journal; a key for sorting
	costTerm       = 100 * time.Nanosecond // which is compared with a pattern, or found
	costMatch      = 200 * time.Nanosecond // document that is looked at word by word
	costLookup     = time.Microsecond      // name in a segment
	costDistance   = 20 * time.Nanosecond  // vector, beside a nanosecond for each 8 bytes
	distancesPerEF = 25                    // distances that a walk over a graph takes for each unit of its effort
)

// spend notes that so many things with a price are about to be done, and says whether the search may do them. If not,
// all of it counts as late from then on.
func (s *searcher) spend(n int, cost time.Duration) bool {
	s.spent += time.Duration(n) * cost
	if s.spent > s.checkAt {
		s.checkLimits()
	}
	s.timedOut = s.timedOut || s.isOverBudget()
	return !s.isOverBudget() && !s.stopped
}

// isMetered says whether work counts even if it takes some effort to find out how much it is.
func (s *searcher) isMetered() bool { return s.budget != 0 || s.maxWork != 0 }

// metered is for a function that may hold each of so many letters against each letter of a word.
func (s *searcher) metered(runes int, matches func(word []byte) bool) func(word []byte) bool {
	return func(word []byte) bool { return s.spend(len(word), time.Duration(runes)) && matches(word) }
}

func (s *searcher) isOverBudget() bool { return s.budget != 0 && s.spent > s.budget }

// price is that of the distance to one of the vectors.
func (vf *VectorField) price() time.Duration { return costDistance + time.Duration(vf.VectorBytes/8) }

// docCost is that of a document which was found in a view.
func (b *collector) docCost(view *View, bulk bool) time.Duration {
	switch o := b.options; {
	case o.Offset+o.Limit == 0 || o.SortBy == ByDocID:
		return 0
	case o.Offset+o.Limit > smallTopK: // few are left out, and all others are sorted
		return 3 * costMatch
	case bulk && view.AvgLength != 0:
		return costPrunedDoc
	case bulk || o.SortBy >= 0 && !b.scorer.normalize:
		return costScore
	}
	return costMatch
}
