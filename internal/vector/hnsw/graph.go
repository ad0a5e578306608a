package hnsw

import (
	"bytes"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/crash"
)

// Node identifies a vector in a graph. The numbers of deleted nodes are reused. 0 means no node.
type Node uint32

// Options configure a graph.
type Options struct {
	Dim    int // number of dimensions, at least 1
	Type   ElementType
	Metric Metric
	M      int // maximum links per node and level, doubled on level 0; 0 means 16
	// EFConstruction is the queue size of the search for a new vector's neighbors. 0 means 120, which gives this graph
	// a higher recall than Redis reaches with its default of 200.
	EFConstruction int
	// Flat disables linking, so that every search is a brute-force scan.
	Flat bool
	// Quantize lets an FP32 graph keep int8 copies of its vectors if that speeds up searches and insertions (see
	// quantize.go). The copies need a quarter more memory. NewLoader does not support this option.
	Quantize bool
}

// Hit is a search result.
type Hit struct {
	Node Node
	// Distance is the distance to the query under the graph's Metric. For BIN it is twice the fraction of dimensions
	// whose signs differ.
	Distance float32
}

const maxLevel = 16

// Graph is an HNSW index. All methods are safe for concurrent use, but a Node must not be used after its deletion.
//
// mu serializes changes to links, node slots and the pending queue. The expensive part of a change, the search for a
// new vector's neighbors, runs before mu is taken.
type Graph struct {
	mu        sync.Mutex
	store     store
	retired   []retired // deleted nodes whose slots cannot be reused yet, oldest first
	count     atomic.Int64
	entry     entryPoint
	pending   pendingQueue
	scheduled atomic.Bool  // see TrySchedule
	efByNode  map[Node]int // efConstruction of pending nodes that were added by AddWithEF
	frozen    []*Frozen
	// reclaimable is the result of Reclaimable.
	reclaimable atomic.Int64
	closed      atomic.Bool
	// deferredFrom is the first node that is still waiting for RestoreLinks, or 0 if linking is not deferred. See
	// DeferLinking.
	deferredFrom atomic.Uint32
	recall       atomic.Pointer[recallStats] // nil until MeasureRecall has been called
	onPanic      func(*crash.Panic)          // see OnLinkPanic
}

// entryPoint holds the node at which searches start, and its top level.
type entryPoint struct{ v atomic.Uint64 }

func (e *entryPoint) get() (n Node, level int) {
	v := e.v.Load()
	return Node(v), int(v >> 32)
}

func (e *entryPoint) set(n Node, level int) { e.v.Store(uint64(level)<<32 | uint64(n)) }

// raise makes n the entry point if there is none or if level is above the current top level.
func (e *entryPoint) raise(n Node, level int) {
	if current, highest := e.get(); current == 0 || level > highest {
		e.set(n, level)
	}
}

// New returns an empty graph. The caller must Close it to free its memory.
func New(o Options) *Graph {
	if o.M == 0 {
		o.M = 16
	}
	if o.EFConstruction == 0 {
		o.EFConstruction = 120
	}
	g := &Graph{efByNode: map[Node]int{}}
	g.store.open(o)
	return g
}

// Add adds a vector of Options.Dim little-endian components, in the input format of Options.Type. The vector is visible
// to searches immediately and stays pending until Link inserts it. Callers that add many vectors must limit the number
// of pending ones; see Backlogged.
func (g *Graph) Add(vector []byte) Node { return g.AddWithEF(0, vector) }

// maxEFConstruction caps efConstruction, because a longer queue would not change the selected neighbors.
const maxEFConstruction = 2000

// AddWithEF is like Add, but a nonzero ef overrides Options.EFConstruction for this vector.
func (g *Graph) AddWithEF(ef int, vector []byte) Node {
	code, norm := g.store.view.Load().encode(nil, vector)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reclaim()
	n := g.store.allocNode()
	for _, f := range g.frozen {
		f.noteAdded(n)
	}
	g.store.initNode(n, code, norm, g.store.randomLevel())
	g.count.Add(1)
	g.noteReclaimable()
	if !g.store.view.Load().options.Flat && !g.isDeferred(n) {
		g.pending.add(n)
		if ef != 0 {
			g.efByNode[n] = min(ef, maxEFConstruction)
		}
	}
	return n
}

// Distance returns the distance between node n and query, which has the format that Add accepts.
func (g *Graph) Distance(n Node, query []byte) float32 {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, query)
	return v.distance(n, unsafe.Pointer(unsafe.SliceData(code)))
}

// Distance64 is like Distance but returns a float64. It is for FP64 graphs only. It provides the precision that their
// searches lose by rounding distances to float32.
func (g *Graph) Distance64(n Node, query []byte) float64 {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, query)
	a, b := asSlice[float64](code), asSlice[float64](v.raw(n))
	if v.options.Metric == L2 {
		return l2Squared(a, b)
	}
	return 1 - dot(a, b)
}

// DistanceBetween returns the distance between two nodes, as defined for Hit.
func (g *Graph) DistanceBetween(a, b Node) float32 {
	s := g.pin()
	defer s.leave()
	return s.view.distance(a, s.view.vector(b))
}

func (v *view) distance(n Node, target unsafe.Pointer) float32 {
	var out [1]float32
	v.distances(out[:], target, []unsafe.Pointer{v.vector(n)})
	return out[0]
}

// VectorEquals reports whether vector, once encoded, equals the stored vector of n.
func (g *Graph) VectorEquals(n Node, vector []byte) bool {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, vector)
	return bytes.Equal(v.raw(n), code[:vectorBytes(v.options)])
}

// Vector appends the stored vector of n to dst. The graph must be of type FP32, Q8 or BIN. The vector is normalized if
// the metric is angular, and has the precision of the element type; BIN yields 1 and -1. Multiply by Norm to recover
// the original length.
func (g *Graph) Vector(dst []float32, n Node) []float32 {
	s := g.pin()
	defer s.leave()
	v := s.view
	return decode(dst, v.raw(n), v.scaleOf(n), v.options)
}

// Norm returns the Euclidean norm of the vector as it was added. It returns 1 for a zero vector and for vectors that
// are stored without normalization.
func (g *Graph) Norm(n Node) float32 {
	s := g.pin()
	defer s.leave()
	return s.view.state(n).norm
}

// Raw appends the stored bytes of a vector to dst: little-endian numbers, signed bytes (Q8), or 64-bit words with the
// first dimension in the lowest bit (BIN). UINT8 components are stored with 128 subtracted. For Q8, scale is the
// absolute value that 127 represents, which Redis calls the range; for other types it is 0.
func (g *Graph) Raw(dst []byte, n Node) (raw []byte, scale float32) {
	s := g.pin()
	defer s.leave()
	return append(dst, s.view.raw(n)...), s.view.scaleOf(n)
}

func (v *view) scaleOf(n Node) float32 {
	if v.options.Type != Q8 {
		return 0
	}
	return *v.scale(v.vector(n))
}

func (v *view) raw(n Node) []byte {
	return unsafe.Slice((*byte)(v.vector(n)), vectorBytes(v.options))
}

// Level returns the top level of a node, from 0 to 16. The level drops to 0 if linking finds that the node is a
// duplicate of another (see duplicates.go).
func (g *Graph) Level(n Node) int {
	s := g.pin()
	defer s.leave()
	return s.view.level(n)
}

// Levels returns, for each level, the number of nodes that have it as their top level.
func (g *Graph) Levels() [maxLevel + 1]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.store.levels
}

// Neighbors appends the neighbors of n on a level to dst. A newly added node has none until it is linked.
func (g *Graph) Neighbors(dst []Node, n Node, level int) []Node {
	s := g.pin()
	defer s.leave()
	return s.view.neighbors(dst, n, level)
}

// Options returns the graph's options, with defaults filled in.
func (g *Graph) Options() Options { return g.store.view.Load().options }

// Len returns the number of vectors.
func (g *Graph) Len() int { return int(g.count.Load()) }

// Closed reports whether Close has been called. A long search can poll it to stop early.
func (g *Graph) Closed() bool { return g.closed.Load() }

// Close frees the graph's memory once the last running search has ended. The graph must not be used afterwards.
func (g *Graph) Close() {
	g.closed.Store(true)
	g.release()
}
