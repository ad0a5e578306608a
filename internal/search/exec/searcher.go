package exec

import (
	"slices"
	"sort"
	"sync"
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// searcher holds the state of one search: its snapshot, limits and scratch memory.
type searcher struct {
	index.Snapshot
	options      *Options
	ownsSnapshot bool
	termBuf      []byte // scratch space for a term or key
	err          error
	timedOut     bool // the deadline or the budget was exceeded
	truncated    bool // see Result.Truncated

	// budget is the limit on spent, or 0 for no limit. spent is the estimated running time so far, according to the
	// cost model in cost.go.
	budget, spent time.Duration

	// Resource limits; see limits.go.
	maxWork time.Duration // the search fails if s.spent exceeds this; 0 for no limit
	checkAt time.Duration // value of s.spent at which checkLimits runs next
	// the search was aborted in the middle of a step, so its operators may give incomplete results
	stopped   bool
	allocated int // bytes charged to Options.Budget
	// planSize is the number of query nodes and terms in the plan. The cost of matching one document against the plan
	// grows with it.
	planSize int

	positions     []uint32   // scratch space for withinSlop
	positionLists [][]uint32 // scratch space for withinSlop

	pooledSets []*[segment.MaxDocs / 64]uint64 // to be returned to bitsetPool
	origins    map[operator]query.Node         // the query node of each operator; nil unless profiling
}

// newSearcher starts a search of ix. The caller must close the searcher.
func newSearcher(ix *index.Index, o *Options) *searcher {
	s := &searcher{options: o, checkAt: checkInterval, ownsSnapshot: o.Snapshot == nil}
	if s.ownsSnapshot {
		s.Snapshot.Acquire(ix, o.Keys)
	} else {
		s.Snapshot = *o.Snapshot
	}
	return s
}

// bitsetPool recycles large bitsets. Allocating them would take longer than many searches do.
var bitsetPool = sync.Pool{New: func() any { return new([segment.MaxDocs / 64]uint64) }}

// newBitset returns an empty bitset for the given number of documents. It is valid until the searcher is closed.
func (s *searcher) newBitset(documents int) segment.Bitset {
	// Allocate the bitset even if that exceeds the memory budget. In that case alloc stops the search, so little more
	// will be allocated.
	s.alloc(documents / 8)
	if documents < segment.MaxDocs/8 {
		return segment.NewBitset(documents)
	}
	memory := bitsetPool.Get().(*[segment.MaxDocs / 64]uint64)
	s.pooledSets = append(s.pooledSets, memory)
	empty := segment.Bitset(memory[:]).Prefix(documents)
	clear(empty)
	return empty
}

// scratchBitset returns an empty bitset that is large enough for any segment.
func (s *searcher) scratchBitset() segment.Bitset {
	maxDoc := 0
	for segIdx := range s.Views {
		maxDoc = max(maxDoc, s.Views[segIdx].MaxDoc)
	}
	return s.newBitset(maxDoc)
}

// liveDocs returns the set of live documents of segment segIdx.
func (s *searcher) liveDocs(segIdx int) segment.Bitset {
	live := s.newBitset(s.Views[segIdx].MaxDoc)
	live.Fill(s.Views[segIdx].MaxDoc)
	live.AndNot(s.Views[segIdx].Deleted)
	return live
}

// close releases the memory and the snapshot of the search.
func (s *searcher) close() {
	s.free(s.allocated)
	for _, memory := range s.pooledSets {
		bitsetPool.Put(memory)
	}
	if s.ownsSnapshot {
		s.Release()
	}
}

// postings returns the posting list of a term in segment segIdx. The list is empty if the segment lacks the term.
func (s *searcher) postings(segIdx int, term []byte) segment.PostingList {
	ord := s.FindTerm(segIdx, term)
	if ord < 0 {
		return segment.PostingList{}
	}
	return s.postingsAt(segIdx, ord)
}

// postingsAt returns the posting list for a term ordinal in segment segIdx. If the segment is not flushed yet, the list
// must be built from its write buffer, and that work is charged to the time budget. If it would exceed the budget, the
// list is empty.
func (s *searcher) postingsAt(segIdx, ord int) segment.PostingList {
	if s.budget == 0 {
		return s.Postings(segIdx, ord, nil)
	}
	return s.Postings(segIdx, ord, func(tokens int) bool { return s.spend(tokens, costScore) })
}

// locate returns the segment index and document number for an ID. segIdx is negative if the snapshot does not contain
// the ID.
func (s *searcher) locate(id uint64) (segIdx int, doc uint16) {
	segIdx = sort.Search(len(s.Views), func(segIdx int) bool {
		return s.Views[segIdx].MaxDoc == 0 || s.Views[segIdx].FirstID > id
	}) - 1
	if segIdx >= 0 {
		if doc, found := s.Views[segIdx].Find(id); found {
			return segIdx, doc
		}
	}
	return -1, 0
}

// lastDocID returns the highest document ID in the snapshot. RediSearch uses it as the estimated number of matches of
// NOT and OPTIONAL.
func (s *searcher) lastDocID() float64 {
	for _, view := range slices.Backward(s.Views) {
		if view.MaxDoc > 0 {
			return float64(view.ID(uint16(view.MaxDoc - 1)))
		}
	}
	return 0
}
