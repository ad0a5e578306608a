package search

import (
	"slices"
	"sort"
	"sync"
	"time"

	"vermilion/internal/search/query"
)

// search is a search that is being carried out.
type search struct {
	Snapshot
	options      *Options
	ownsSnapshot bool
	name         []byte // scratch
	trail        trail  // likewise
	err          error
	late         bool // the deadline came before all parts of the query were ready
	cut          bool // see Result

	budget, spent time.Duration // see cost.go; a budget of 0 is none

	// See limits.go.
	maxWork   time.Duration // of spent, beyond which the search fails; 0: none
	checkAt   time.Duration // of spent, at which the deadline and maxWork are checked next
	stopped   bool          // in the middle of a step: parts and records are incomplete from now on
	allocated int           // bytes that Options.Budget was charged
	width     int           // nodes and words of the query: at most so many are asked for the record of a document

	places   []uint32   // scratch of wordsAreNear
	placesOf [][]uint32 // likewise

	sets    []*[mostDocuments / 64]uint64 // see newSet
	origins map[part]query.Node           // for what parts stand; nil: nobody wants to know
}

// begin begins a search, which must end.
func (ix *Index) begin(o *Options) *search {
	s := &search{options: o, checkAt: checkInterval, ownsSnapshot: o.Snapshot == nil}
	if s.ownsSnapshot {
		s.Snapshot.take(ix, o.Keys)
	} else {
		s.Snapshot = *o.Snapshot
	}
	return s
}

// largeSets are memory for the sets of searches. To get it anew for each takes longer than many searches do.
var largeSets = sync.Pool{New: func() any { return new([mostDocuments / 64]uint64) }}

// newSet returns an empty set for so many documents, which is valid until the search ends.
func (s *search) newSet(documents int) set {
	s.alloc(documents / 8) // if that fails, the search stops before it makes many more
	if documents < mostDocuments/8 {
		return newSet(documents)
	}
	memory := largeSets.Get().(*[mostDocuments / 64]uint64)
	s.sets = append(s.sets, memory)
	empty := set(memory[:]).first(documents)
	clear(empty)
	return empty
}

// scratch is newSet for any one view.
func (s *search) scratch() set {
	most := 0
	for v := range s.views {
		most = max(most, s.views[v].n)
	}
	return s.newSet(most)
}

// living returns the documents of a view that live.
func (s *search) living(v int) set {
	living := s.newSet(s.views[v].n)
	living.fill(s.views[v].n)
	living.without(s.views[v].dead)
	return living
}

func (s *search) end() {
	s.free(s.allocated)
	for _, memory := range s.sets {
		largeSets.Put(memory)
	}
	if s.ownsSnapshot {
		s.Release()
	}
}

// list returns the list of a name in a view.
func (s *search) list(v int, name []byte) list {
	of, i := &s.views[v], 0
	if of.journal == nil {
		i = of.names.find(name)
	} else {
		s.ix.locked(func() { i = of.journal.find(&of.names, name) })
	}
	if i < 0 {
		return list{}
	}
	return s.listAt(v, i)
}

// listAt returns the list of the name with a number.
func (s *search) listAt(v, i int) list {
	of := &s.views[v]
	if of.journal == nil {
		return of.lists.at(i)
	}
	s.ix.locked(func() { of.journal.trail(&s.trail, i) })
	if s.budget != 0 && !s.spend(of.journal.unread(&s.trail), perScore) {
		return list{}
	}
	l, known := of.journal.list(&s.trail, &s.ix.marking, kindOf(of.names.at(i)) == ofWords)
	of.marks.known = known // the view has a copy of such a segment
	return l.before(of.n)
}

// locate returns where the search sees a document, or a negative view.
func (s *search) locate(id uint64) (v int, doc uint16) {
	v = sort.Search(len(s.views), func(v int) bool { return s.views[v].n == 0 || s.views[v].firstID > id }) - 1
	if v >= 0 {
		if doc, found := s.views[v].find(id); found {
			return v, doc
		}
	}
	return -1, 0
}

// lastDocument is the number of the last document, which is what RediSearch expects Not and Optional to match.
func (s *search) lastDocument() float64 {
	for _, v := range slices.Backward(s.views) {
		if v.n > 0 {
			return float64(v.id(uint16(v.n - 1)))
		}
	}
	return 0
}

// named are the documents of Options.Keys.
func (s *search) named() *matching {
	docs := make([][]uint16, len(s.views))
	m := &matching{own: record{kind: ofNothing, weight: 1}, found: s.scratch()}
	m.add = func(v int, to set) { to.addAll(docs[v]) }
	for _, id := range s.keyIDs {
		if v, doc := s.locate(id); v >= 0 {
			docs[v] = append(docs[v], doc)
			m.number++
		}
	}
	return m
}

// among restricts a search to Options.Keys.
func (s *search) among(root part) part {
	if root == nil {
		return nil
	}
	m := s.named()
	if in, ok := root.(*intersection); ok {
		in.parts = append([]part{m}, in.parts...)
		in.arrange()
		return in
	}
	return s.and([]part{m, root}, &query.Attributes{Weight: 1, Slop: -1})
}

// searches are those that run. A vector of a dead document is removed when all of them have ended that began while the
// document lived.
type searches struct {
	clock   uint64   // counts deaths
	began   []uint64 // when each search did
	retired []retired
}

// retired is a vector of a document that is dead. A newer version of the document may have it now.
type retired struct {
	field int
	node  uint32
	owner uint64
	at    uint64
}

func (s *searches) begin() uint64 {
	s.began = append(s.began, s.clock)
	return s.clock
}

func (s *searches) end(began uint64) {
	i := slices.Index(s.began, began)
	s.began = slices.Delete(s.began, i, i+1)
}

func (s *searches) retire(field int, nodes []uint32, owner uint64) {
	s.clock++
	for _, n := range nodes {
		s.retired = append(s.retired, retired{field, n, owner, s.clock})
	}
}

// unused returns the vectors that no search looks at any more, and forgets them.
func (s *searches) unused() []retired {
	if len(s.retired) == 0 {
		return nil
	}
	oldest := s.clock
	for _, b := range s.began {
		oldest = min(oldest, b)
	}
	n := 0
	for n < len(s.retired) && s.retired[n].at <= oldest {
		n++
	}
	unused := slices.Clone(s.retired[:n])
	s.retired = s.retired[n:]
	if len(s.retired) == 0 && n > reviewEvery {
		s.retired = nil // the array has grown during a long search
	}
	return unused
}
