package search

import (
	"cmp"
	"sort"
	"sync/atomic"
	"time"

	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/vector/hnsw"
)

// vectors are those of a field. Each is a node of a graph, which a column has for the document.
type vectors struct {
	*hnsw.Graph
	size    int     // of a vector, in bytes
	effort  int     // of searches that do not say it
	margin  float64 // EPSILON of searches that do not say it
	owners  owners
	retired int      // vectors in searches.retired; needs the index's lock
	saved   [][]byte // the links in a file, until the vectors take them up; changed with the index's lock
}

// usualEffort finds more than RediSearch does with the 10 that it has for it, and takes less time.
const usualEffort = 32

const (
	usualMargin = 0.01 // of a radius, as in RediSearch
	leastAround = 100  // effort of a search within a radius, which has no EF_RUNTIME by which a client could add to it
)

func newVectors(v *schema.Vector) *vectors {
	o := hnsw.Options{Dim: v.Dim, M: v.M, EFConstruction: v.EFConstruction, Flat: v.Algorithm == "FLAT", Quantize: true}
	bytes := 4
	switch v.Type {
	case "FLOAT64":
		o.Type, bytes = hnsw.FP64, 8
	case "FLOAT16":
		o.Type, bytes = hnsw.FP16, 2
	case "BFLOAT16":
		o.Type, bytes = hnsw.BF16, 2
	case "INT8":
		o.Type, bytes = hnsw.INT8, 1
	case "UINT8":
		o.Type, bytes = hnsw.UINT8, 1
	}
	switch v.Metric {
	case "L2":
		o.Metric = hnsw.L2
	case "IP":
		o.Metric = hnsw.IP
	default:
		o.Metric = hnsw.Cosine
	}
	return &vectors{
		Graph: hnsw.New(o), size: v.Dim * bytes,
		effort: cmp.Or(v.EFRuntime, usualEffort), margin: cmp.Or(v.Epsilon, usualMargin),
	}
}

// bytes returns the memory of the vectors. It needs the index's lock.
func (in *vectors) bytes() int64 { return int64(in.Bytes()) + 8*ownersTogether*int64(len(in.owners)) }

// around finds the vectors within a radius by the links of the graph. It asks for more and more of the nearest, until
// half of them are beyond the radius and its margin. It says no if it is quicker to measure all vectors. It asks spend
// before each walk, and finds nothing if that says no.
func (in *vectors) around(n *query.VectorRange, spend func(int, time.Duration) bool) (hits []hnsw.Hit, walked bool) {
	reach := n.Radius * (1 + cmp.Or(n.Epsilon, in.margin))
	for k := max(in.effort, leastAround); !in.Options().Flat && !in.UsesBruteForce(2*k); k *= 4 {
		if !spend(k*perEffort, in.price()) {
			return nil, true
		}
		hits = in.Search(hits[:0], n.Vector, k, k, nil)
		near := sort.Search(len(hits), func(i int) bool { return float64(hits[i].Distance) > reach })
		if near <= k/2 {
			return hits[:near], true
		}
	}
	return nil, false
}

// claim looks whether the last version of a document has the same vector. Its node then belongs to the version that is
// being put: to link another one would take longer than all else.
func (ix *Index) claim(key []byte, field int, vector []byte) (n hnsw.Node, same bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	id, in := ix.keys.find(ix, key), ix.vectors[field]
	s, doc := ix.locate(id)
	if s == nil {
		return 0, false
	}
	from, to := s.columns[field].entries(doc)
	for _, n := range s.columns[field].nodes[from:to] {
		if node := hnsw.Node(n); in.owners.of(node) == id && in.VectorEquals(node, vector) {
			in.owners.set(n, 0)
			return node, true
		}
	}
	return 0, false
}

// owners are the documents to which vectors belong, by node; 0 is one that is being put. They need the index's lock,
// but a copy may be read without it.
type owners [][]atomic.Uint64

const ownersTogether = 1 << 9

func (o *owners) set(n uint32, id uint64) {
	for int(n/ownersTogether) >= len(*o) {
		*o = append(*o, make([]atomic.Uint64, ownersTogether))
	}
	(*o)[n/ownersTogether][n%ownersTogether].Store(id)
}

func (o owners) of(n hnsw.Node) uint64 {
	if int(n/ownersTogether) >= len(o) {
		return 0
	}
	return o[n/ownersTogether][n%ownersTogether].Load()
}
