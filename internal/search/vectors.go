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

// VectorField are those of a field. Each is a node of a graph, which a column has for the document.
type VectorField struct {
	*hnsw.Graph
	VectorBytes int     // of a vector, in bytes
	EFRuntime   int     // of searches that do not say it
	Epsilon     float64 // EPSILON of searches that do not say it
	owners      NodeOwners
	retired     int      // vectors in searches.retired; needs the index's lock
	savedGraph  [][]byte // the links in a file, until the vectors take them up; changed with the index's lock
}

// defaultEFRuntime finds more than RediSearch does with the 10 that it has for it, and takes less time.
const defaultEFRuntime = 32

const (
	defaultEpsilon = 0.01 // of a radius, as in RediSearch
	// effort of a search within a radius, which has no EF_RUNTIME by which a client could add to it
	minRangeEF = 100
)

func newVectorField(v *schema.Vector) *VectorField {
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
	return &VectorField{
		Graph: hnsw.New(o), VectorBytes: v.Dim * bytes,
		EFRuntime: cmp.Or(v.EFRuntime, defaultEFRuntime), Epsilon: cmp.Or(v.Epsilon, defaultEpsilon),
	}
}

// bytes returns the memory of the vectors. It needs the index's lock.
func (vf *VectorField) bytes() int64 {
	return int64(vf.Bytes()) + 8*ownersPerChunk*int64(len(vf.owners))
}

// around finds the vectors within a radius by the links of the graph. It asks for more and more of the nearest, until
// half of them are beyond the radius and its margin. It says no if it is quicker to measure all vectors. It asks spend
// before each walk, and finds nothing if that says no.
func (vf *VectorField) around(n *query.VectorRange, spend func(int, time.Duration) bool) (hits []hnsw.Hit, usedGraph bool) {
	maxDistance := n.Radius * (1 + cmp.Or(n.Epsilon, vf.Epsilon))
	for k := max(vf.EFRuntime, minRangeEF); !vf.Options().Flat && !vf.UsesBruteForce(2*k); k *= 4 {
		if !spend(k*distancesPerEF, vf.price()) {
			return nil, true
		}
		hits = vf.Search(hits[:0], n.Vector, k, k, nil)
		near := sort.Search(len(hits), func(i int) bool { return float64(hits[i].Distance) > maxDistance })
		if near <= k/2 {
			return hits[:near], true
		}
	}
	return nil, false
}

// reuseVector looks whether the last version of a document has the same vector. Its node then belongs to the version
// that is being put: to link another one would take longer than all else.
func (ix *Index) reuseVector(key []byte, field int, vector []byte) (n hnsw.Node, same bool) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	id, vf := ix.keys.find(ix, key), ix.vectors[field]
	s, doc := ix.locate(id)
	if s == nil {
		return 0, false
	}
	from, to := s.Columns[field].Entries(doc)
	for _, n := range s.Columns[field].Nodes[from:to] {
		if node := hnsw.Node(n); vf.owners.Get(node) == id && vf.VectorEquals(node, vector) {
			vf.owners.set(n, 0)
			return node, true
		}
	}
	return 0, false
}

// NodeOwners are the documents to which vectors belong, by node; 0 is one that is being put. They need the index's
// lock, but a copy may be read without it.
type NodeOwners [][]atomic.Uint64

const ownersPerChunk = 1 << 9

func (o *NodeOwners) set(n uint32, id uint64) {
	for int(n/ownersPerChunk) >= len(*o) {
		*o = append(*o, make([]atomic.Uint64, ownersPerChunk))
	}
	(*o)[n/ownersPerChunk][n%ownersPerChunk].Store(id)
}

func (o NodeOwners) Get(n hnsw.Node) uint64 {
	if int(n/ownersPerChunk) >= len(o) {
		return 0
	}
	return o[n/ownersPerChunk][n%ownersPerChunk].Load()
}
