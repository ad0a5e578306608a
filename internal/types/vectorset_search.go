package types

import (
	"sync/atomic"

	"vermilion/internal/storage/arena"
	"vermilion/internal/vector/hnsw"
)

// VectorSearch is a lock-free read of a vector set. It begins under the stripe lock, runs without the lock while other
// clients modify the set, and must end before the lock is taken again:
//
//	search := set.Search()
//	unlock
//	hits := search.Graph().Search(..., search.Attributes ...)
//	search.End()
//	lock; the set may have been modified or deleted; see VectorSet.ValidateSearch
//
// Blocks that the search might read are not freed until it ends.
type VectorSearch struct {
	a *arena.Arena
	*vectors
	graph     *hnsw.Graph // stays usable even if the set is deleted or moved
	changes   int         // the set's modification counter when the search began
	nodeLimit int         // see NodeLimit
	epoch     int
}

// Search begins a lock-free search.
func (s VectorSet) Search() VectorSearch {
	return VectorSearch{s.a, s.vectors, s.Graph(), s.changes, s.nodeLimit, s.searches.begin()}
}

// End ends the search.
func (l *VectorSearch) End() { l.searches.end(l.epoch) }

// Graph returns the HNSW graph to search.
func (l *VectorSearch) Graph() *hnsw.Graph { return l.graph }

// NodeLimit returns an exclusive upper bound on the node numbers that were in use when the search began.
func (l *VectorSearch) NodeLimit() int { return l.nodeLimit }

// Attributes returns a view of the attributes of the element at node n, valid until End. The result is empty if the
// element has no attributes or has been removed.
func (l *VectorSearch) Attributes(n hnsw.Node) []byte {
	r := l.element(n)
	if r == 0 {
		return nil
	}
	return pairAt(l.a, r).value()[nodeSize:]
}

// ValidateSearch checks a finished search against the key's current vector set s. sameSet reports whether s is the set
// that was searched. unchanged reports whether, in addition, s has not been modified since the search began.
func (s VectorSet) ValidateSearch(l *VectorSearch) (sameSet, unchanged bool) {
	sameSet = s.vectors == l.vectors
	return sameSet, sameSet && s.changes == l.changes
}

// searchEpochs implements epoch-based reclamation for lock-free searches, with two alternating epochs. A block that is
// removed from the set is freed only after all searches that began before the removal have ended. Those searches belong
// to the current epoch or to the previous epoch.
//
//	epoch 0   |begin ... end|  |begin .......... end|
//	epoch 1                         |begin ... end|
//	                remove block                    ^ the block can be freed from here on
type searchEpochs struct {
	active  [2]atomic.Int64
	epoch   int            // epoch of new searches; protected by the stripe lock
	dropped [2][]arena.Ref // blocks waiting to be freed, by epoch; protected by the stripe lock
}

func (s *searchEpochs) begin() (epoch int) {
	s.active[s.epoch].Add(1)
	return s.epoch
}

func (s *searchEpochs) end(epoch int) { s.active[epoch].Add(-1) }

// busy reports whether any search is running.
func (s *searchEpochs) busy() bool { return s.active[0].Load() != 0 || s.active[1].Load() != 0 }

// free frees block r now if no search is running, and otherwise defers freeing until no search can read the block.
func (s *searchEpochs) free(a *arena.Arena, r arena.Ref) {
	if !s.busy() {
		s.freeDropped(a, 0)
		s.freeDropped(a, 1)
		a.Free(r)
		return
	}
	s.dropped[s.epoch] = append(s.dropped[s.epoch], r)
	if other := 1 - s.epoch; s.active[other].Load() == 0 {
		s.freeDropped(a, other)
		s.epoch = other
	}
}

func (s *searchEpochs) freeDropped(a *arena.Arena, epoch int) {
	for _, r := range s.dropped[epoch] {
		a.Free(r)
	}
	s.dropped[epoch] = s.dropped[epoch][:0]
}
