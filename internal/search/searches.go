package search

import (
	"slices"
	"sort"
	"sync"
	"time"

	"vermilion/internal/search/query"
)

// searcher is a search that is being carried out.
type searcher struct {
	Snapshot
	options      *Options
	ownsSnapshot bool
	termBuf      []byte     // scratch
	trail        termChains // likewise
	err          error
	timedOut     bool // the deadline came before all parts of the query were ready
	truncated    bool // see Result

	budget, spent time.Duration // see cost.go; a budget of 0 is none

	// See limits.go.
	maxWork   time.Duration // of spent, beyond which the search fails; 0: none
	checkAt   time.Duration // of spent, at which the deadline and maxWork are checked next
	stopped   bool          // in the middle of a step: parts and records are incomplete from now on
	allocated int           // bytes that Options.Budget was charged
	planSize  int           // nodes and words of the query: at most so many are asked for the record of a document

	positions     []uint32   // scratch of withinSlop
	positionLists [][]uint32 // likewise

	pooledSets []*[MaxDocs / 64]uint64 // see newBitset
	origins    map[operator]query.Node // for what parts stand; nil: nobody wants to know
}

// begin begins a search, which must end.
func (ix *Index) begin(o *Options) *searcher {
	s := &searcher{options: o, checkAt: checkInterval, ownsSnapshot: o.Snapshot == nil}
	if s.ownsSnapshot {
		s.Snapshot.Acquire(ix, o.Keys)
	} else {
		s.Snapshot = *o.Snapshot
	}
	return s
}

// bitsetPool are memory for the sets of searches. To get it anew for each takes longer than many searches do.
var bitsetPool = sync.Pool{New: func() any { return new([MaxDocs / 64]uint64) }}

// newBitset returns an empty set for so many documents, which is valid until the search ends.
func (s *searcher) newBitset(documents int) Bitset {
	s.alloc(documents / 8) // if that fails, the search stops before it makes many more
	if documents < MaxDocs/8 {
		return NewBitset(documents)
	}
	memory := bitsetPool.Get().(*[MaxDocs / 64]uint64)
	s.pooledSets = append(s.pooledSets, memory)
	empty := Bitset(memory[:]).Prefix(documents)
	clear(empty)
	return empty
}

// scratchBitset is newBitset for any one view.
func (s *searcher) scratchBitset() Bitset {
	maxDoc := 0
	for v := range s.Views {
		maxDoc = max(maxDoc, s.Views[v].MaxDoc)
	}
	return s.newBitset(maxDoc)
}

// liveDocs returns the documents of a view that live.
func (s *searcher) liveDocs(v int) Bitset {
	live := s.newBitset(s.Views[v].MaxDoc)
	live.Fill(s.Views[v].MaxDoc)
	live.AndNot(s.Views[v].Deleted)
	return live
}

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

// locate returns where the search sees a document, or a negative view.
func (s *searcher) locate(id uint64) (v int, doc uint16) {
	v = sort.Search(len(s.Views), func(v int) bool { return s.Views[v].MaxDoc == 0 || s.Views[v].FirstID > id }) - 1
	if v >= 0 {
		if doc, found := s.Views[v].Find(id); found {
			return v, doc
		}
	}
	return -1, 0
}

// lastDocID is the number of the last document, which is what RediSearch expects Not and Optional to match.
func (s *searcher) lastDocID() float64 {
	for _, v := range slices.Backward(s.Views) {
		if v.MaxDoc > 0 {
			return float64(v.ID(uint16(v.MaxDoc - 1)))
		}
	}
	return 0
}

// planKeys are the documents of Options.Keys.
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

// restrictToKeys restricts a search to Options.Keys.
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

// snapshotTracker are those that run. A vector of a dead document is removed when all of them have ended that began
// while the document lived.
type snapshotTracker struct {
	clock   uint64   // counts deaths
	active  []uint64 // when each search did
	retired []retiredVector
}

// retiredVector is a vector of a document that is dead. A newer version of the document may have it now.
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

// takeUnreferenced returns the vectors that no search looks at any more, and forgets them.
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
		s.retired = nil // the array has grown during a long search
	}
	return unused
}
