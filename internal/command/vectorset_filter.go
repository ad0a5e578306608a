package command

import (
	"math/bits"

	"vermilion/internal/types"
	"vermilion/internal/vector/filter"
	"vermilion/internal/vector/hnsw"
)

// The strategy for a filtered search depends on the filter's selectivity. If few elements match, a brute-force scan of
// the matches is fast and exact. If many match, traversing the HNSW graph is faster, because the traversal soon finds
// enough matches. Each element of the set is one node of that graph.
const (
	maxBruteForceMatches = 12000 // up to this many matches are scanned by brute force
	maxCountedBlocks     = 1024  // matches are counted exactly if the set has at most this many blocks of 64 nodes
	sampledBlocks        = 64    // number of blocks sampled to estimate the count in a larger set
	// sampledNodes is the number of nodes that filterPredicate samples to estimate the filter's selectivity.
	sampledNodes = 256
)

// search returns the nearest neighbors that pass the filter. It needs no lock.
func (q *similarityQuery) search(view *types.VectorSearch) []hnsw.Hit {
	g, query := view.Graph(), hnsw.Float32Bytes(q.vector)
	if q.filter == nil {
		if q.exact {
			return g.SearchExact(nil, query, q.count, nil)
		}
		return g.Search(nil, query, q.count, q.efSearch, nil)
	}
	if q.filterEF != 0 && q.filterEF < q.efSearch && !q.exact {
		return q.searchPostFilter(view, query)
	}
	if m := q.columnMatches(view); m != nil {
		if q.exact || m.count() <= maxBruteForceMatches {
			return g.SearchAmong(nil, query, q.count, m.nodes())
		}
		return g.Search(nil, query, q.count, q.efSearch, m.accept)
	}
	accept, selective := q.filterPredicate(view)
	if q.exact || selective {
		return g.SearchExact(nil, query, q.count, accept)
	}
	return g.Search(nil, query, q.count, q.efSearch, accept)
}

// searchPostFilter handles a query whose FILTER-EF option is smaller than efSearch. It finds the FILTER-EF nearest
// elements and then filters them.
//
// Redis always limits a filtered search to FILTER-EF candidates. This server applies the limit only here. If FILTER-EF
// is at least efSearch, the search examines as many candidates as it needs.
func (q *similarityQuery) searchPostFilter(view *types.VectorSearch, query []byte) (hits []hnsw.Hit) {
	for _, h := range view.Graph().Search(nil, query, q.filterEF, q.efSearch, nil) {
		if a := view.Attributes(h.Node); len(hits) < q.count && len(a) != 0 && q.matcher.Match(a) {
			hits = append(hits, h)
		}
	}
	return hits
}

// columnMatches returns the nodes that match the filter. It evaluates the filter on q.columns, which holds one array of
// values for each attribute field that the filter reads. It returns nil if q.columns is nil.
func (q *similarityQuery) columnMatches(view *types.VectorSearch) *matchBitset {
	if q.columns == nil {
		return nil
	}
	attributes := func(row int) []byte { return view.Attributes(hnsw.Node(row)) }
	// cannot fail, because q.columns is set only for a filter that can be evaluated on columns
	s, _ := filter.NewScan(q.matcher, q.columns, attributes)
	words := view.NodeLimit()/64 + 1
	return &matchBitset{Scan: s, graph: view.Graph(), words: make([]uint64, words), computed: make([]bool, words)}
}

// filterPredicate returns a predicate that evaluates the filter on a node's attributes. selective is true if a sample
// suggests that few nodes match, so that brute force is the better strategy.
func (q *similarityQuery) filterPredicate(view *types.VectorSearch) (accept func(n hnsw.Node) bool, selective bool) {
	accept = func(n hnsw.Node) bool {
		a := view.Attributes(n)
		return len(a) != 0 && q.matcher.Match(a)
	}
	found, step := 0, max(view.NodeLimit()/sampledNodes, 1)
	for n := 0; n < view.NodeLimit(); n += step {
		if accept(hnsw.Node(n)) {
			found++
		}
	}
	return accept, found*step <= 2*q.efSearch
}

// matchBitset is a lazily computed bitset of the nodes that match a filter, with 64 nodes per word.
type matchBitset struct {
	*filter.Scan
	graph    *hnsw.Graph
	words    []uint64
	computed []bool
}

func (m *matchBitset) accept(n hnsw.Node) bool {
	return int(n)/64 < len(m.words) && m.word(int(n)/64)>>(n%64)&1 != 0
}

func (m *matchBitset) word(i int) uint64 {
	if !m.computed[i] {
		m.words[i], m.computed[i] = m.Block(i), true
	}
	return m.words[i]
}

// nodes returns all matching nodes.
func (m *matchBitset) nodes() (all []hnsw.Node) {
	for i := range m.words {
		if i%64 == 0 && m.graph.Closed() {
			break
		}
		for word := m.word(i); word != 0; word &= word - 1 {
			all = append(all, hnsw.Node(64*i+bits.TrailingZeros64(word)))
		}
	}
	return all
}

// count returns the number of matching nodes. For a large set, the result is estimated from a sample.
func (m *matchBitset) count() (n int) {
	step := 1
	if len(m.words) > maxCountedBlocks {
		step = len(m.words) / sampledBlocks
	}
	for i := 0; i < len(m.words); i += step {
		n += bits.OnesCount64(m.word(i))
	}
	return n * step
}
