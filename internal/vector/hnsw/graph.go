package hnsw

import (
	"bytes"
	"sync"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/crash"
)

// Node names a vector of a graph. The name of a deleted one is given to another later. 0 names none.
type Node uint32

// Options say what a graph is like.
type Options struct {
	Dim    int // of each vector, at least 1
	Type   ElementType
	Metric Metric
	M      int // that a node has on each level, twice as many on level 0; 0 stands for 16. Redis calls it M
	// EFConstruction is that of the search for a new vector's neighbours. Redis calls it EF and has 200 for it; 0
	// stands for 120, with which this graph finds more than Redis's.
	EFConstruction int
	// Flat says that vectors are never linked. Every search looks at all of them then.
	Flat bool
	// Quantize lets a graph of FP32 take a quarter more memory, where that makes searching and linking quicker: see
	// rough.go. It is not for Load.
	Quantize bool
}

// Hit is a vector that a search has found.
type Hit struct {
	Node Node
	// Distance is that of the graph's Metric. With BIN it is the share of dimensions whose signs differ, times 2.
	Distance float32
}

const maxLevel = 16

// Graph is a set of vectors. All methods may be called at the same time, but a deleted node must not be used.
//
// Whoever changes links, places or what waits has the lock. All else about a change, above all the search for the
// neighbours of a new vector, happens before.
type Graph struct {
	mu      sync.Mutex
	store   store
	retired []retired // deleted nodes whose places can't be used yet, the oldest first
	count   atomic.Int64
	entry   entry
	waiting waiting
	queued  atomic.Bool  // see Enqueue
	efforts map[Node]int // of those that wait and were added by AddWithEF
	frozen  []*Frozen
	// reclaimable is the result of Reclaimable.
	reclaimable atomic.Int64
	closed      atomic.Bool
	// postponed is the first node whose links Relink has yet to decide about; 0: there is none. See Postpone.
	postponed atomic.Uint32
	recall    atomic.Pointer[experience] // nil: Measure was not called yet
	onPanic   func(*crash.Panic)         // see OnLinkPanic
}

// entry is where searches begin: a node, and the highest level on which it is.
type entry struct{ v atomic.Uint64 }

func (e *entry) get() (n Node, level int) {
	v := e.v.Load()
	return Node(v), int(v >> 32)
}

func (e *entry) set(n Node, level int) { e.v.Store(uint64(level)<<32 | uint64(n)) }

// raise has searches begin with a node if it is the first one, or on a higher level than the one before.
func (e *entry) raise(n Node, level int) {
	if before, highest := e.get(); before == 0 || level > highest {
		e.set(n, level)
	}
}

// New makes an empty graph, which Close frees.
func New(o Options) *Graph {
	if o.M == 0 {
		o.M = 16
	}
	if o.EFConstruction == 0 {
		o.EFConstruction = 120
	}
	g := &Graph{efforts: map[Node]int{}}
	g.store.open(o)
	return g
}

// Add adds a vector, whose numbers are little-endian, as many as Options say and in the form of the Code. Searches find
// it from now on; Link links it. Whoever adds many sees to it that few wait for that: see Crowded.
func (g *Graph) Add(vector []byte) Node { return g.AddWithEF(0, vector) }

// mostEffort is from where on the search for a new vector's neighbours finds none that it would choose.
const mostEffort = 2000

// AddWithEF is Add with another effort than that of Options for this vector, unless it is 0.
func (g *Graph) AddWithEF(effort int, vector []byte) Node {
	code, norm := g.store.view.Load().encode(nil, vector)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reclaim()
	n := g.store.place()
	for _, f := range g.frozen {
		f.born(n)
	}
	g.store.settle(n, code, norm, g.store.randomLevel())
	g.count.Add(1)
	g.noteReclaimable()
	if !g.store.view.Load().options.Flat && !g.isPostponed(n) {
		g.waiting.add(n)
		if effort != 0 {
			g.efforts[n] = min(effort, mostEffort)
		}
	}
	return n
}

// Distance is that between a vector of the graph and another one, which has the form that Add wants.
func (g *Graph) Distance(n Node, query []byte) float32 {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, query)
	return v.distance(n, unsafe.Pointer(unsafe.SliceData(code)))
}

// Distance64 is Distance with all digits, in a graph of FP64, whose searches compare the first seven.
func (g *Graph) Distance64(n Node, query []byte) float64 {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, query)
	a, b := numbers[float64](code), numbers[float64](v.raw(n))
	if v.options.Metric == L2 {
		return squares(a, b)
	}
	return 1 - products(a, b)
}

// DistanceBetween is the distance between two vectors of the graph, as in Hit.
func (g *Graph) DistanceBetween(a, b Node) float32 {
	s := g.pin()
	defer s.leave()
	return s.view.distance(a, s.view.vector(b))
}

func (v *view) distance(n Node, to unsafe.Pointer) float32 {
	var out [1]float32
	v.distances(out[:], to, []unsafe.Pointer{v.vector(n)})
	return out[0]
}

// VectorEquals says whether a node's vector is the same as another one, as far as the graph can tell them apart.
func (g *Graph) VectorEquals(n Node, vector []byte) bool {
	s := g.pin()
	defer s.leave()
	v := s.view
	code, _ := v.encode(nil, vector)
	return bytes.Equal(v.raw(n), code[:vectorBytes(v.options)])
}

// Vector appends a vector to dst as far as a graph of FP32, Q8 or BIN knows it: of length 1 if the metric is an angle,
// and with the precision of its code, which for BIN leaves 1 and -1. The one that was added was Norm times as long.
func (g *Graph) Vector(dst []float32, n Node) []float32 {
	s := g.pin()
	defer s.leave()
	v := s.view
	return decode(dst, v.raw(n), v.scaleOf(n), v.options)
}

// Norm is the length of the vector that was added; 1 for one that is all zero, and if lengths do not matter.
func (g *Graph) Norm(n Node) float32 {
	s := g.pin()
	defer s.leave()
	return s.view.state(n).norm
}

// Raw appends to dst the bytes of a vector as they are kept: little-endian numbers, signed bytes (Q8), or words of 64
// bits, the first dimension in the lowest bit (BIN). UINT8 has each byte less 128. scale is the absolute value for
// which 127 stands in Q8, otherwise 0. Redis calls it range.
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

// Level is the highest level on which a node is, from 0 to 16. It may fall to 0 when the node is linked.
func (g *Graph) Level(n Node) int {
	s := g.pin()
	defer s.leave()
	return s.view.level(n)
}

// Levels returns, by level, the number of nodes that have no higher one.
func (g *Graph) Levels() [maxLevel + 1]int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.store.levels
}

// Neighbors appends to dst the nodes with which n is linked on a level. A node that waits to be linked has none.
func (g *Graph) Neighbors(dst []Node, n Node, level int) []Node {
	s := g.pin()
	defer s.leave()
	return s.view.neighbours(dst, n, level)
}

// Options are those that the graph was made with, defaults filled in.
func (g *Graph) Options() Options { return g.store.view.Load().options }

// Len is the number of vectors.
func (g *Graph) Len() int { return int(g.count.Load()) }

// Closed says that Close was called. A long search may look at it, because nobody wants its result then.
func (g *Graph) Closed() bool { return g.closed.Load() }

// Close frees the graph's memory when the last search has ended. The graph must not be used any more.
func (g *Graph) Close() {
	g.closed.Store(true)
	g.release()
}
