package index

import (
	"cmp"
	"sync/atomic"

	"vermilion/internal/search/schema"
	"vermilion/internal/vector/hnsw"
)

// VectorField is the vector index of one field. Each vector is a node of the graph, and the segments' columns map
// documents to nodes.
type VectorField struct {
	*hnsw.Graph
	VectorBytes int     // size of one vector
	EFRuntime   int     // default efSearch for queries without EF_RUNTIME
	Epsilon     float64 // default for range queries without EPSILON
	owners      NodeOwners
	retired     int      // number of this field's vectors in snapshotTracker.retired; guarded by the index lock
	savedGraph  [][]byte // links loaded by BeginGraphRestore; written with the index lock held
}

// defaultEFRuntime gives better recall than RediSearch's default of 10. Even with this higher value, searches are
// faster than in RediSearch.
const defaultEFRuntime = 32

// defaultEpsilon is the default margin of a range query, relative to its radius, as in RediSearch.
const defaultEpsilon = 0.01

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

// bytes returns the memory of the vector index. The caller must hold the index lock.
func (vf *VectorField) bytes() int64 {
	return int64(vf.Bytes()) + 8*ownersPerChunk*int64(len(vf.owners))
}

// reuseVector reports whether the currently indexed version of a document contains the given vector. If so, it returns
// that vector's node for use by the new version, because inserting a vector into the graph takes longer than all other
// indexing work.
func (ix *Index) reuseVector(key []byte, field int, vector []byte) (n hnsw.Node, reused bool) {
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

// NodeOwners maps each graph node to the ID of the document that owns it. The ID is 0 while Put is still adding that
// document. Writes need the index lock, but a copy of the NodeOwners value can be read without the lock.
type NodeOwners [][]atomic.Uint64

const ownersPerChunk = 1 << 9

func (o *NodeOwners) set(n uint32, id uint64) {
	for int(n/ownersPerChunk) >= len(*o) {
		*o = append(*o, make([]atomic.Uint64, ownersPerChunk))
	}
	(*o)[n/ownersPerChunk][n%ownersPerChunk].Store(id)
}

// Get returns the ID of the document that owns node n, or 0.
func (o NodeOwners) Get(n hnsw.Node) uint64 {
	if int(n/ownersPerChunk) >= len(o) {
		return 0
	}
	return o[n/ownersPerChunk][n%ownersPerChunk].Load()
}

// VectorField returns the vector index of a field, or nil if the field is not a VECTOR field.
func (ix *Index) VectorField(field int) *VectorField { return ix.vectors[field] }

// Graphs returns the HNSW graphs of the vector fields. Put only queues new vectors, so the caller must arrange for them
// to be linked into these graphs.
func (ix *Index) Graphs() []*hnsw.Graph { return ix.graphs }

// DocIDs returns the ID of the document that currently owns each hit of a search in vf. See NodeOwners.
func (ix *Index) DocIDs(vf *VectorField, hits []hnsw.Hit) []uint64 {
	ids := make([]uint64, len(hits))
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for i, h := range hits {
		ids[i] = vf.owners.Get(h.Node)
	}
	return ids
}

// NodeOwners returns the owners of the nodes of vf, for reading without the lock. The result may report 0 for nodes
// that are added later.
func (ix *Index) NodeOwners(vf *VectorField) NodeOwners {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return vf.owners
}
