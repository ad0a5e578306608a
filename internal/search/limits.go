package search

import (
	"slices"
	"time"

	"vermilion/internal/base/budget"
)

// A single step of a search can be long or large: a phrase may repeat a word that a document has a million times. So
// the estimates of cost.go also tell a search when to look at its deadline, and what grows with the query is charged to
// Options.Budget. A search that exceeds a limit stops: its parts give up, and what they return then is ignored.

const (
	checkInterval = 200 * time.Microsecond // of estimated work between two looks at the clock
	costStep      = costScore              // a step of package budget

	// matchCostCovers is how many places or parts the price costMatch covers. Usual documents and queries have fewer.
	matchCostCovers = 256

	// A query may read basePositions positions in one document, and positionsPerOccurrence more for each occurrence of
	// the most frequent of its words. They are read and sorted without a look at the deadline.
	basePositions          = 1 << 22
	positionsPerOccurrence = 16
)

// checkLimits stops the search if it has done too much work or its deadline has passed.
func (s *searcher) checkLimits() {
	s.checkAt = s.spent + checkInterval
	switch {
	case s.maxWork != 0 && s.spent > s.maxWork:
		s.stop(budget.ErrSteps)
	case s.options.isPastDeadline():
		s.stop(nil)
	}
}

// stop ends the search in the middle of a step, with an error or just as late.
func (s *searcher) stop(err error) {
	s.stopped, s.timedOut = true, true
	if s.err == nil {
		s.err = err
	}
}

// spendOrStop is spend in the middle of a step, which can't be resumed: a search that may not go on stops.
func (s *searcher) spendOrStop(n int, cost time.Duration) bool {
	if !s.spend(n, cost) {
		s.stop(nil)
	}
	return !s.stopped
}

// alloc charges n bytes until the search ends, and says whether it may go on.
func (s *searcher) alloc(n int) bool {
	s.allocated += n
	if b := s.options.Budget; !b.Alloc(n) {
		s.stop(b.Err())
	}
	return !s.stopped
}

// free gives back n bytes that alloc has charged.
func (s *searcher) free(n int) {
	s.allocated -= n
	s.options.Budget.Free(n)
}

// reservePositions charges the places of the words of a record, and says whether the search may read them. Then
// s.places has room for all of them.
func (s *searcher) reservePositions(m *match) bool {
	all, perTerm := m.countPositions()
	if all > basePositions+positionsPerOccurrence*perTerm {
		s.stop(budget.ErrSteps)
		return false
	}
	if all > matchCostCovers && !s.spendOrStop(all, costScore) {
		return false
	}
	if more := all - cap(s.positions); more > 0 {
		if !s.alloc(4 * more) {
			return false
		}
		s.positions = slices.Grow(s.positions[:0], all)
	}
	return !s.stopped
}
