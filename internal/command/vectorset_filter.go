package command

import (
	"math/bits"

	"vermilion/internal/types"
	"vermilion/internal/vector/filter"
	"vermilion/internal/vector/hnsw"
)

// How a search with a filter goes depends on how many elements match. To look at each of a few thousand is quick, and
// misses none. Where many match, the way through the graph is quicker, because it meets enough of them.
const (
	fewMatches    = 12000 // so many are looked at one by one
	countedBlocks = 1024  // of 64 elements; in a larger set some of them tell about how many match,
	sampledBlocks = 64    // so many
	sampledNodes  = 256   // and so many where an element takes longer
)

// search finds the nearest elements. It needs no lock.
func (q *similar) search(look *types.VectorSearch) []hnsw.Hit {
	g, to := look.Graph(), hnsw.Float32Bytes(q.to)
	if q.filter == nil {
		if q.exact {
			return g.SearchExact(nil, to, q.count, nil)
		}
		return g.Search(nil, to, q.count, q.effort, nil)
	}
	if q.filterEF != 0 && q.filterEF < q.effort && !q.exact {
		return q.searchFew(look, to)
	}
	if m := q.scan(look); m != nil {
		if q.exact || m.count() <= fewMatches {
			return g.SearchAmong(nil, to, q.count, m.nodes())
		}
		return g.Search(nil, to, q.count, q.effort, m.accept)
	}
	accept, few := q.matches(look)
	if q.exact || few {
		return g.SearchExact(nil, to, q.count, accept)
	}
	return g.Search(nil, to, q.count, q.effort, accept)
}

// searchFew is for a client that wants only some of the nearest elements to be looked at, fewer than any search meets.
// Redis stops there whatever FILTER-EF is; here a larger one makes no difference, because no match is missed.
func (q *similar) searchFew(look *types.VectorSearch, to []byte) (hits []hnsw.Hit) {
	for _, h := range look.Graph().Search(nil, to, q.filterEF, q.effort, nil) {
		if a := look.Attributes(h.Node); len(hits) < q.count && len(a) != 0 && q.matcher.Match(a) {
			hits = append(hits, h)
		}
	}
	return hits
}

// scan finds matches by columns. It returns nil if these can't tell.
func (q *similar) scan(look *types.VectorSearch) *scanned {
	if q.columns == nil {
		return nil
	}
	attributes := func(row int) []byte { return look.Attributes(hnsw.Node(row)) }
	s, _ := filter.NewScan(q.matcher, q.columns, attributes) // there are columns only if it can
	words := look.NodeLimit()/64 + 1
	return &scanned{Scan: s, of: look.Graph(), words: make([]uint64, words), known: make([]bool, words)}
}

// matches is a function that says which nodes match, and whether these are so few that each should be looked at.
func (q *similar) matches(look *types.VectorSearch) (accept func(n hnsw.Node) bool, few bool) {
	accept = func(n hnsw.Node) bool {
		a := look.Attributes(n)
		return len(a) != 0 && q.matcher.Match(a)
	}
	found, step := 0, max(look.NodeLimit()/sampledNodes, 1)
	for n := 0; n < look.NodeLimit(); n += step {
		if accept(hnsw.Node(n)) {
			found++
		}
	}
	return accept, found*step <= 2*q.effort
}

// scanned are the matches as far as somebody has asked for them, 64 nodes in a word.
type scanned struct {
	*filter.Scan
	of    *hnsw.Graph
	words []uint64
	known []bool
}

func (m *scanned) accept(n hnsw.Node) bool {
	return int(n)/64 < len(m.words) && m.word(int(n)/64)>>(n%64)&1 != 0
}

func (m *scanned) word(i int) uint64 {
	if !m.known[i] {
		m.words[i], m.known[i] = m.Block(i), true
	}
	return m.words[i]
}

// nodes are all that match.
func (m *scanned) nodes() (all []hnsw.Node) {
	for i := range m.words {
		if i%64 == 0 && m.of.Closed() {
			break
		}
		for word := m.word(i); word != 0; word &= word - 1 {
			all = append(all, hnsw.Node(64*i+bits.TrailingZeros64(word)))
		}
	}
	return all
}

// count is how many nodes match, about if there are many.
func (m *scanned) count() (n int) {
	step := 1
	if len(m.words) > countedBlocks {
		step = len(m.words) / sampledBlocks
	}
	for i := 0; i < len(m.words); i += step {
		n += bits.OnesCount64(m.word(i))
	}
	return n * step
}
