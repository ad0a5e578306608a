package search

import (
	"slices"
	"sort"
	"sync"
	"time"

	"vermilion/internal/search/query"
)

// searcher holds the state of one search: its snapshot, limits and scratch memory.
type searcher struct {
	Snapshot
	options      *Options
	ownsSnapshot bool
	termBuf      []byte     // scratch space for a term or key
	trail        termChains // reads posting lists from write buffers
	err          error
	timedOut     bool // the deadline or the budget was exceeded
	truncated    bool // see Result.Truncated

	budget, spent time.Duration // see cost.go; a budget of 0 is unlimited

	// Resource limits; see limits.go.
	maxWork   time.Duration // the search fails if spent exceeds this; 0 for no limit
	checkAt   time.Duration // value of spent at which checkLimits runs next
	stopped   bool          // a step was aborted, so operators and matches are incomplete
	allocated int           // bytes charged to Options.Budget
	planSize  int           // number of query nodes and terms, which bounds the cost of one match tree

	positions     []uint32   // scratch space for withinSlop
	positionLists [][]uint32 // scratch space for withinSlop

	pooledSets []*[MaxDocs / 64]uint64 // to be returned to bitsetPool
	origins    map[operator]query.Node // the query node of each operator; nil unless profiling
}

// newSearcher starts a search of ix. The caller must close the searcher.
func (ix *Index) begin(o *Options) *searcher {
	s := &searcher{options: o, checkAt: checkInterval, ownsSnapshot: o.Snapshot == nil}
	if s.ownsSnapshot {
		s.Snapshot.Acquire(ix, o.Keys)
	} else {
		s.Snapshot = *o.Snapshot
	}
	return s
}

// bitsetPool recycles large bitsets. Allocating them would take longer than many searches do.
var bitsetPool = sync.Pool{New: func() any { return new([MaxDocs / 64]uint64) }}

// newBitset returns an empty bitset for the given number of documents. It is valid until the searcher is closed.
func (s *searcher) newBitset(documents int) Bitset {
	s.alloc(documents / 8) // if the budget is exceeded, the search stops before it allocates much more
	if documents < MaxDocs/8 {
		return NewBitset(documents)
	}
	memory := bitsetPool.Get().(*[MaxDocs / 64]uint64)
	s.pooledSets = append(s.pooledSets, memory)
	empty := Bitset(memory[:]).Prefix(documents)
	clear(empty)
	return empty
}

// scratchBitset returns an empty bitset that is large enough for any segment.
func (s *searcher) scratchBitset() Bitset {
	maxDoc := 0
	for v := range s.Views {
		maxDoc = max(maxDoc, s.Views[v].MaxDoc)
	}
	return s.newBitset(maxDoc)
}

// liveDocs returns the set of live documents of segment v.
func (s *searcher) liveDocs(v int) Bitset {
	live := s.newBitset(s.Views[v].MaxDoc)
	live.Fill(s.Views[v].MaxDoc)
	live.AndNot(s.Views[v].Deleted)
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

// postings returns the list of a name in a view.
func (s *searcher) postings(v int, term []byte) PostingList {
	view, i := &s.Views[v], 0
	if view.buffer == nil {
		i = view.Terms.Find(term)
	} else {
		s.Index.locked(func() { i = view.buffer.findTerm(&view.Terms, term) })
	}
	if i < 0 {
		return PostingList{}
	}
	return s.postingsAt(v, i)
}

// postingsAt returns the list of the name with a number.
func (s *searcher) postingsAt(v, i int) PostingList {
	view := &s.Views[v]
	if view.buffer == nil {
		return view.postings.at(i)
	}
	s.Index.locked(func() { view.buffer.loadChains(&s.trail, i) })
	if s.budget != 0 && !s.spend(view.buffer.unread(&s.trail), costScore) {
		return PostingList{}
	}
	l, known := view.buffer.postings(&s.trail, &s.Index.format, TermKind(view.Terms.At(i)) == KindText)
	view.infoTable.Infos = known // the view has a copy of such a segment
	return l.Truncate(view.MaxDoc)
}

// locate returns the segment index and document number for an ID. v is negative if the snapshot does not contain the
// ID.
func (s *searcher) locate(id uint64) (v int, doc uint16) {
	v = sort.Search(len(s.Views), func(v int) bool { return s.Views[v].MaxDoc == 0 || s.Views[v].FirstID > id }) - 1
	if v >= 0 {
		if doc, found := s.Views[v].Find(id); found {
			return v, doc
		}
	}
	return -1, 0
}

// lastDocID returns the highest document ID in the snapshot. RediSearch uses it as the estimate for NOT and OPTIONAL.
func (s *searcher) lastDocID() float64 {
	for _, v := range slices.Backward(s.Views) {
		if v.MaxDoc > 0 {
			return float64(v.ID(uint16(v.MaxDoc - 1)))
		}
	}
	return 0
}

// planKeys returns an operator that matches the documents of Options.Keys.
func (s *searcher) planKeys() *filterOp {
	docs := make([][]uint16, len(s.Views))
	op := &filterOp{result: match{kind: matchVirtual, weight: 1}, found: s.scratchBitset()}
	op.add = func(v int, to Bitset) { to.AddAll(docs[v]) }
	for _, id := range s.KeyIDs {
		if v, doc := s.locate(id); v >= 0 {
			docs[v] = append(docs[v], doc)
			op.estimated++
		}
	}
	return op
}

// restrictToKeys intersects root with the documents of Options.Keys.
func (s *searcher) restrictToKeys(root operator) operator {
	if root == nil {
		return nil
	}
	op := s.planKeys()
	if and, ok := root.(*intersectOp); ok {
		and.children = append([]operator{op}, and.children...)
		and.sortChildren()
		return and
	}
	return s.newIntersection([]operator{op, root}, &query.Attributes{Weight: 1, Slop: -1})
}

// snapshotTracker implements epoch-based reclamation of vectors. The vector of a deleted document is removed from its
// graph only after all snapshots that contain the document were released.
type snapshotTracker struct {
	clock   uint64   // the current epoch; incremented by retire
	active  []uint64 // the epoch of each unreleased snapshot
	retired []retiredVector
}

// retiredVector is a vector of a deleted document. A newer version of the document may have taken over its node.
type retiredVector struct {
	field     int
	node      uint32
	owner     uint64
	retiredAt uint64
}

func (s *snapshotTracker) acquire() uint64 {
	s.active = append(s.active, s.clock)
	return s.clock
}

func (s *snapshotTracker) release(epoch uint64) {
	i := slices.Index(s.active, epoch)
	s.active = slices.Delete(s.active, i, i+1)
}

func (s *snapshotTracker) retire(field int, nodes []uint32, owner uint64) {
	s.clock++
	for _, n := range nodes {
		s.retired = append(s.retired, retiredVector{field, n, owner, s.clock})
	}
}

// takeUnreferenced removes and returns the retired vectors that no snapshot can reach.
func (s *snapshotTracker) takeUnreferenced() []retiredVector {
	if len(s.retired) == 0 {
		return nil
	}
	oldest := s.clock
	for _, b := range s.active {
		oldest = min(oldest, b)
	}
	n := 0
	for n < len(s.retired) && s.retired[n].retiredAt <= oldest {
		n++
	}
	unused := slices.Clone(s.retired[:n])
	s.retired = s.retired[n:]
	if len(s.retired) == 0 && n > mergeCheckInterval {
		s.retired = nil // drop an array that grew during a long search
	}
	return unused
}
