package types

import (
	"sync/atomic"

	"vermilion/internal/storage/arena"
	"vermilion/internal/vector/hnsw"
)

// VectorSearch is a look at a vector set that needs no lock. It begins under the shard's lock, goes on without it while
// others change the set, and ends before the lock is taken again:
//
//	look := set.Search()
//	unlock
//	hits := look.Graph().Search(..., look.Attributes ...)
//	look.End()
//	lock; the set may have changed, or be gone: see VectorSet.SeenBy
//
// What it may still read is not freed before its end.
type VectorSearch struct {
	a *arena.Arena
	*vectors
	graph   *hnsw.Graph // it may go on in it when the set has lost it
	changes int         // when it began
	places  int         // likewise
	era     int
}

// Search begins a search.
func (s VectorSet) Search() VectorSearch {
	return VectorSearch{s.a, s.vectors, s.Graph(), s.changes, s.places, s.searches.begin()}
}

// End ends the search.
func (l *VectorSearch) End() { l.searches.end(l.era) }

// Graph is the graph of the vectors, which may be searched.
func (l *VectorSearch) Graph() *hnsw.Graph { return l.graph }

// Places is more than the number of any node that has had an element when the search began.
func (l *VectorSearch) Places() int { return l.places }

// Attributes are those of a node's element, a view until End; empty if it has none, or has gone.
func (l *VectorSearch) Attributes(n hnsw.Node) []byte {
	r := l.element(n)
	if r == 0 {
		return nil
	}
	return pairAt(l.a, r).value()[nodeSize:]
}

// SeenBy says whether s is the set that a search has looked at, and whether nothing has changed since it began.
func (s VectorSet) SeenBy(l *VectorSearch) (same, unchanged bool) {
	same = s.vectors == l.vectors
	return same, same && s.changes == l.changes
}

// searches are those that go on without a lock. They are divided into two eras. A block that the set drops is freed
// when all searches have ended that were there before: those of the present era and of the one before it.
//
//	era 0   |begin ... end|  |begin .......... end|
//	era 1                         |begin ... end|
//	              drop block             ^ era 0 has no search left: what it has dropped can go when era 1 has none
type searches struct {
	active  [2]atomic.Int64
	era     int            // of those that begin now; under the shard's lock, as dropped is
	dropped [2][]arena.Ref // by era
}

func (s *searches) begin() (era int) {
	s.active[s.era].Add(1)
	return s.era
}

func (s *searches) end(era int) { s.active[era].Add(-1) }

// busy says that there are searches.
func (s *searches) busy() bool { return s.active[0].Load() != 0 || s.active[1].Load() != 0 }

// free frees a block as soon as no search can read it.
func (s *searches) free(a *arena.Arena, r arena.Ref) {
	if !s.busy() {
		s.freeDropped(a, 0)
		s.freeDropped(a, 1)
		a.Free(r)
		return
	}
	s.dropped[s.era] = append(s.dropped[s.era], r)
	if other := 1 - s.era; s.active[other].Load() == 0 {
		s.freeDropped(a, other)
		s.era = other
	}
}

func (s *searches) freeDropped(a *arena.Arena, era int) {
	for _, r := range s.dropped[era] {
		a.Free(r)
	}
	s.dropped[era] = s.dropped[era][:0]
}
