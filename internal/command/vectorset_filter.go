package command

import (
	"math/bits"

	"vermilion/internal/types"
	"vermilion/internal/vector/filter"
	"vermilion/internal/vector/hnsw"
)

// The strategy for a filtered search depends on the filter's selectivity. If few elements match, a brute-force scan of
// the matches is fast and exact. If many match, HNSW traversal is faster, because it encounters enough matches.
const (
	fewMatches    = 12000 // up to this many matches are scanned by brute force
	countedBlocks = 1024  // matches are counted exactly in up to this many blocks of 64 nodes
	sampledBlocks = 64    // number of blocks sampled in a larger set
	sampledNodes  = 256   // number of nodes sampled if the filter cannot use columns
)

// search returns the nearest neighbors that pass the filter. It needs no lock.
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

// searchPostFilter handles a FILTER-EF below efSearch by filtering only the FILTER-EF nearest elements. Redis applies
// that limit for every FILTER-EF. Here, larger values have no effect, because the other strategies do not give up on
// matches.
func (q *similar) searchFew(look *types.VectorSearch, to []byte) (hits []hnsw.Hit) {
	for _, h := range look.Graph().Search(nil, to, q.filterEF, q.effort, nil) {
		if a := look.Attributes(h.Node); len(hits) < q.count && len(a) != 0 && q.matcher.Match(a) {
			hits = append(hits, h)
		}
	}
	return hits
}

// scan returns the filter's matches, evaluated on columns. It returns nil if the filter has no columns.
func (q *similar) scan(look *types.VectorSearch) *scanned {
	if q.columns == nil {
		return nil
	}
	attributes := func(row int) []byte { return look.Attributes(hnsw.Node(row)) }
	s, _ := filter.NewScan(q.matcher, q.columns, attributes) // columns are set only if the filter supports scanning
	words := look.NodeLimit()/64 + 1
	return &scanned{Scan: s, of: look.Graph(), words: make([]uint64, words), known: make([]bool, words)}
}

// matches returns a predicate that evaluates the filter on a node's attributes. few reports whether a sample suggests
// that brute force is the better strategy.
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

// matchBitset is a lazily computed bitset of the nodes that match a filter, with 64 nodes per word.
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

// nodes returns all matching nodes.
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

// count returns the number of matching nodes. For a large set, the result is estimated from a sample.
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
