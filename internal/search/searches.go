package search

import (
	"slices"

	"vermilion/internal/search/query"
)

// search is a search that is being carried out.
type search struct {
	ix        *Index
	options   *Options
	views     []view
	began     uint64
	documents int     // that live
	average   float64 // length of a document, in words
	name      []byte  // scratch
	err       error
	late      bool // the deadline came before all parts of the query were ready
	cut       bool // see Result

	origins map[part]query.Node // for what parts stand; nil: nobody wants to know
}

// begin notes the state of the index for a search, which must end.
func (ix *Index) begin(o *Options) *search {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s := &search{ix: ix, options: o, views: make([]view, len(ix.segments)), began: ix.searches.begin()}
	length := 0
	for i, of := range ix.segments {
		s.views[i] = of.view(i == len(ix.segments)-1)
		s.documents += of.living
		length += of.length
	}
	if s.documents > 0 {
		s.average = float64(length) / float64(s.documents)
	}
	return s
}

func (s *search) end() {
	s.ix.mu.Lock()
	s.ix.searches.end(s.began)
	s.ix.unlock()
}

// list returns the list of a name in a view.
func (s *search) list(v int, name []byte) list {
	of, i := &s.views[v], 0
	if of.journal == nil {
		i = of.names.find(name)
	} else {
		d := digestOf(kindOf(name), name[kindBytes:])
		s.ix.mu.Lock()
		i = of.journal.numbers.find(d)
		s.ix.mu.Unlock()
	}
	if i < 0 || i >= of.names.len() { // the name may have come after the search began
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
	s.ix.mu.Lock()
	t := of.journal.trail(i)
	s.ix.mu.Unlock()
	return of.journal.list(&t, kindOf(of.names.at(i)) == ofWords).before(of.n)
}

// locate returns where the search sees a document, or a negative view.
func (s *search) locate(id uint64) (v int, doc uint16) {
	for v := range s.views {
		if ids := s.views[v].ids[:s.views[v].n]; len(ids) > 0 && ids[len(ids)-1] >= id {
			if doc, found := slices.BinarySearch(ids, id); found {
				return v, uint16(doc)
			}
			break
		}
	}
	return -1, 0
}

// lastDocument is the number of the last document, which is what RediSearch expects Not and Optional to match.
func (s *search) lastDocument() float64 {
	for _, v := range slices.Backward(s.views) {
		if v.n > 0 {
			return float64(v.ids[v.n-1])
		}
	}
	return 0
}

// named are the documents of Options.Keys.
func (s *search) named() *matching {
	keys := s.options.Keys
	m := &matching{views: make([]set, len(s.views)), own: record{kind: ofNothing, weight: 1}}
	for v := range s.views {
		m.views[v] = newSet(s.views[v].n)
	}
	s.ix.mu.Lock()
	ids := make([]uint64, len(keys))
	for i, k := range keys {
		ids[i] = s.ix.keys.find(s.ix, k)
	}
	s.ix.mu.Unlock()
	for _, id := range ids {
		if v, doc := s.locate(id); v >= 0 {
			m.views[v].add(doc)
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
	return unused
}
