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
	perStep       = perScore               // a step of package budget

	// cheapWork is how many places or parts the price perRecord covers. Usual documents and queries have fewer.
	cheapWork = 256

	// A query may read basePlaces positions in one document, and placesPerOccurrence more for each occurrence of the
	// most frequent of its words. They are read and sorted without a look at the deadline.
	basePlaces          = 1 << 22
	placesPerOccurrence = 16
)

// check stops the search if it has done too much work or its deadline has passed.
func (s *search) check() {
	s.checkAt = s.spent + checkInterval
	switch {
	case s.maxWork != 0 && s.spent > s.maxWork:
		s.stop(budget.ErrSteps)
	case s.options.isOver():
		s.stop(nil)
	}
}

// stop ends the search in the middle of a step, with an error or just as late.
func (s *search) stop(err error) {
	s.stopped, s.late = true, true
	if s.err == nil {
		s.err = err
	}
}

// work is spend in the middle of a step, which can't be resumed: a search that may not go on stops.
func (s *search) work(things int, price time.Duration) bool {
	if !s.spend(things, price) {
		s.stop(nil)
	}
	return !s.stopped
}

// alloc charges n bytes until the search ends, and says whether it may go on.
func (s *search) alloc(n int) bool {
	s.allocated += n
	if b := s.options.Budget; !b.Alloc(n) {
		s.stop(b.Err())
	}
	return !s.stopped
}

// free gives back n bytes that alloc has charged.
func (s *search) free(n int) {
	s.allocated -= n
	s.options.Budget.Free(n)
}

// mayReadPlaces charges the places of the words of a record, and says whether the search may read them. Then s.places
// has room for all of them.
func (s *search) mayReadPlaces(r *record) bool {
	all, most := r.countPlaces()
	if all > basePlaces+placesPerOccurrence*most {
		s.stop(budget.ErrSteps)
		return false
	}
	if all > cheapWork && !s.work(all, perScore) {
		return false
	}
	if more := all - cap(s.places); more > 0 {
		if !s.alloc(4 * more) {
			return false
		}
		s.places = slices.Grow(s.places[:0], all)
	}
	return !s.stopped
}
