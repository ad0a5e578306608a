package exec

import (
	"slices"
	"time"

	"vermilion/internal/base/budget"
)

// Resource limits. A single step of a search can take much time or memory: for example, a phrase may repeat a word that
// occurs a million times in one document. Checking limits only between steps is therefore not enough. The deadline is
// checked whenever the estimated work (see cost.go) has grown by checkInterval, and memory that grows with the query is
// charged to Options.Budget. A search that exceeds a limit stops: its operators return early, and their results are
// ignored.

const (
	checkInterval = 200 * time.Microsecond // estimated work between two reads of the clock
	costStep      = costScore              // estimated time of one step, the unit of work in package budget

	// costMatch, the estimated cost of scoring one document, covers up to matchCostItems term positions or query
	// operators. A document or query is charged extra only if it has more.
	matchCostItems = 256

	// These constants limit the number of term positions that a query may read in one document. The limit is
	// basePositions + positionsPerOccurrence*n, where n is the highest number of times that any one query term occurs
	// in the document. The limit is needed because the deadline is not checked while the positions are read and sorted.
	basePositions          = 1 << 22
	positionsPerOccurrence = 16
)

// checkLimits stops the search if it has exceeded maxWork or its deadline.
func (s *searcher) checkLimits() {
	s.checkAt = s.spent + checkInterval
	switch {
	case s.maxWork != 0 && s.spent > s.maxWork:
		s.stop(budget.ErrSteps)
	case s.options.isPastDeadline():
		s.stop(nil)
	}
}

// stop aborts the search in the middle of a step. If err is nil, the search counts as timed out.
func (s *searcher) stop(err error) {
	s.stopped, s.timedOut = true, true
	if s.err == nil {
		s.err = err
	}
}

// spendOrStop is like spend, for use in the middle of a step. A search cannot be suspended and resumed there, so
// spendOrStop stops the search if it is over budget.
func (s *searcher) spendOrStop(n int, cost time.Duration) bool {
	if !s.spend(n, cost) {
		s.stop(nil)
	}
	return !s.stopped
}

// alloc charges n bytes to Options.Budget, and reports whether the search may continue. The charge lasts until free
// refunds it or the search ends.
func (s *searcher) alloc(n int) bool {
	s.allocated += n
	if b := s.options.Budget; !b.Alloc(n) {
		s.stop(b.Err())
	}
	return !s.stopped
}

// free refunds n bytes that alloc has charged.
func (s *searcher) free(n int) {
	s.allocated -= n
	s.options.Budget.Free(n)
}

// reservePositions charges the time and memory for reading all term positions of m, and reports whether the search may
// read them. If it returns true, s.positions has enough capacity for the positions.
func (s *searcher) reservePositions(m *match) bool {
	total, maxPerTerm := m.countPositions()
	if total > basePositions+positionsPerOccurrence*maxPerTerm {
		s.stop(budget.ErrSteps)
		return false
	}
	if total > matchCostItems && !s.spendOrStop(total, costScore) {
		return false
	}
	if more := total - cap(s.positions); more > 0 {
		if !s.alloc(4 * more) {
			return false
		}
		s.positions = slices.Grow(s.positions[:0], total)
	}
	return !s.stopped
}
