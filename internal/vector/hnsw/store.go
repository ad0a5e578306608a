package hnsw

import (
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"
)

// A graph has two arrays (see array.go). A node's number, its place, is the index of its record in the first one:
//
//	vector    in the graph's code; with some its scale or sums follow
//	rough     the quantized copy of the vector, if the graph has any
//	links     twice Links neighbours on level 0, 4 bytes each, those that are not used are 0 and come last
//	state     12 bytes: see state
//
// A record of the second one is a run: a node's Links neighbours on one higher level, followed by the index of its run
// for the next level, or 0.

// state is what a node has beside its vector and its links.
type state struct {
	norm  float32
	upper uint32 // index of the run of links on level 1, or 0
	flags uint32 // level, and what follows; changed under the graph's lock, read without it
}

const (
	stateBytes = unsafe.Sizeof(state{})

	levelBits = 1<<5 - 1
	alive     = 1 << 5
	linked    = 1 << 6 // its links were chosen
)

func (s *state) load() uint32       { return atomic.LoadUint32(&s.flags) }
func (s *state) store(flags uint32) { atomic.StoreUint32(&s.flags, flags) }

// view is the chunks of a graph at one moment: a graph that grows gets another view. Addresses that it returns are
// valid while the caller has a searcher in the graph. With only the graph's lock they are valid until a node is added
// or the graph is trimmed.
type view struct {
	*layout
	places uint32 // for which there are chunks
	runs   uint32 // likewise
	chunks directory
	upper  directory // of runs
}

// layout is how the arrays of a graph are cut.
type layout struct {
	options   Options
	kernel    kernel
	size      int     // of a vector, as the kernel wants it
	body      uintptr // bytes from the beginning of a vector to what follows it: its scale or sums
	stride    uintptr // bytes between two vectors
	linkBytes uintptr // of a node's links on level 0; half of it on the others
	nodeShape shape
	runShape  shape
	rough     *layout // of the rough copies; nil: there are none
}

func newLayout(o Options) *layout {
	l := &layout{options: o, kernel: o.kernel(), size: o.Dim, linkBytes: uintptr(o.M) * 8}
	if o.Type == BIN {
		l.size = (o.Dim + 63) / 64
	}
	l.body = (uintptr(vectorBytes(o)) + 3) &^ 3
	l.stride = l.body + uintptr(trailerBytes(o.Type))
	l.rough = roughLayout(o)
	l.nodeShape = newShape(l.stride+l.roughStride(), [...]uintptr{l.stride, l.roughStride(), l.linkBytes, stateBytes})
	l.runShape = newShape(0, [4]uintptr{l.linkBytes/2 + 4})
	return l
}

// column is shape.address for a node, with a fast path for the large dense chunks that nearly all nodes are in.
func (v *view) column(n Node, before, width uintptr) unsafe.Pointer {
	shift := v.nodeShape.shift & 31
	if c := uint32(n) >> shift; c != 0 {
		if p := atomic.LoadPointer(&v.chunks[int(c)+int(shift)-firstChunk]); uintptr(p)&denseTag != 0 {
			return unsafe.Add(p, before<<shift+uintptr(uint32(n)&(1<<shift-1))*width-denseTag)
		}
	}
	return v.nodeShape.address(v.chunks, uint32(n), before, width)
}

func (v *view) vector(n Node) unsafe.Pointer { return v.column(n, 0, v.stride) }

// addresses is column for several nodes. It uses the memory of room.
func (v *view) addresses(room []unsafe.Pointer, nodes []Node, before, width uintptr) []unsafe.Pointer {
	to := slices.Grow(room[:0], len(nodes))[:len(nodes)]
	chunks, shift := v.chunks, v.nodeShape.shift&31
	large, mask, offset := int(shift)-firstChunk, uint32(1)<<shift-1, before<<shift-denseTag
	for k, n := range nodes {
		if c := uint32(n) >> shift; c != 0 {
			if p := atomic.LoadPointer(&chunks[int(c)+large]); uintptr(p)&denseTag != 0 {
				to[k] = unsafe.Add(p, offset+uintptr(uint32(n)&mask)*width)
				continue
			}
		}
		to[k] = v.nodeShape.address(chunks, uint32(n), before, width)
	}
	return to
}

func (v *view) state(n Node) *state {
	return (*state)(v.column(n, v.nodeShape.width-stateBytes, stateBytes))
}

func (v *view) level(n Node) int { return int(v.state(n).load() & levelBits) }

// links are the places for the neighbours of a node on a level that it has. They are read and written by atomic
// instructions. There are none if the node is younger than the view.
func (v *view) links(n Node, level int) []uint32 {
	if level == 0 {
		return unsafe.Slice((*uint32)(v.column(n, v.nodeShape.dirty, v.linkBytes)), 2*v.options.M)
	}
	for i := atomic.LoadUint32(&v.state(n).upper); i != 0 && i < v.runs; level-- {
		links, next := v.run(i)
		if level == 1 {
			return links
		}
		i = atomic.LoadUint32(next)
	}
	return nil
}

// run returns the links of a run, and where it has the index of the next one.
func (v *view) run(i uint32) (links []uint32, next *uint32) {
	m := v.options.M
	record := unsafe.Slice((*uint32)(v.runShape.address(v.upper, i, 0, v.runShape.width)), m+1)
	return record[:m:m], &record[m]
}

// neighbours appends to dst the nodes with which n is linked on a level.
func (v *view) neighbours(dst []Node, n Node, level int) []Node {
	links := v.links(n, level)
	for i := range links {
		other := Node(atomic.LoadUint32(&links[i]))
		if other == 0 {
			break
		}
		dst = append(dst, other)
	}
	return dst
}

// has says whether a node is there and on a level.
func (v *view) has(n Node, level int) bool {
	f := v.state(n).load()
	return f&alive != 0 && int(f&levelBits) >= level
}

// store gives out places. Its methods need the graph's lock.
type store struct {
	view      atomic.Pointer[view]
	heap      heap
	nodes     array
	runs      array
	next      Node              // place that was never used, as all behind it
	levels    [maxLevel + 1]int // by level, the living nodes that have no higher one
	nextLevel uint64            // state of the generator of levels
}

func (s *store) open(o Options) {
	l := newLayout(o)
	s.view.Store(&view{layout: l})
	s.nodes, s.runs = array{shape: &l.nodeShape, heap: &s.heap}, array{shape: &l.runShape, heap: &s.heap}
	s.next, s.nextLevel = 1, 1
}

// currentView returns the view, which it replaces first if an array has grown.
func (s *store) currentView() *view {
	v := s.view.Load()
	if len(v.chunks) != len(s.nodes.directory) || len(v.upper) != len(s.runs.directory) {
		v = &view{v.layout, s.nodes.len(), s.runs.len(), s.nodes.directory, s.runs.directory}
		s.view.Store(v)
	}
	return v
}

// place takes a place. Its links on level 0 are empty, the vector is undefined, and nobody lives there yet.
func (s *store) place() Node {
	n := Node(s.nodes.take())
	v := s.currentView()
	if n < s.next {
		clearLinks(v.links(n, 0))
	}
	s.next = max(s.next, n+1)
	return n
}

// settle has a node live in a place, with empty links on the levels from 1 up to its own. code is what encode returns.
func (s *store) settle(n Node, code []byte, norm float32, level int) {
	upper := s.takeRuns(level)
	v := s.view.Load()
	copy(unsafe.Slice((*byte)(v.vector(n)), len(code)), code)
	if v.rough != nil {
		v.roughen(v.roughVector(n), v.vector(n))
	}
	x := v.state(n)
	x.norm = norm
	atomic.StoreUint32(&x.upper, upper)
	x.store(uint32(level) | alive)
	s.levels[level]++
}

// setLevel puts a living node that has no links above level 0 on another level.
func (s *store) setLevel(n Node, level int) {
	s.releaseRuns(n)
	x := s.view.Load().state(n)
	atomic.StoreUint32(&x.upper, s.takeRuns(level))
	s.levels[x.load()&levelBits]--
	s.levels[level]++
	x.store(x.load()&^levelBits | uint32(level))
}

func clearLinks(links []uint32) {
	for i := range links {
		if links[i] != 0 { // an atomic store is much slower than the comparison
			atomic.StoreUint32(&links[i], 0)
		}
	}
}

// takeRuns returns the first of a chain of empty runs for so many levels.
func (s *store) takeRuns(levels int) (first uint32) {
	for range levels {
		i := s.runs.take()
		links, next := s.currentView().run(i)
		clearLinks(links)
		if *next != first {
			atomic.StoreUint32(next, first)
		}
		first = i
	}
	return first
}

// giveBack makes a place free whose node nobody sees any more.
func (s *store) giveBack(n Node) {
	s.releaseRuns(n)
	s.nodes.release(uint32(n))
}

func (s *store) releaseRuns(n Node) {
	v := s.view.Load()
	for i := v.state(n).upper; i != 0; {
		_, next := v.run(i)
		s.runs.release(i)
		i = *next
	}
}

// randomLevel is 0 for three of four nodes, 1 for three of four others, and so on. The numbers are the same in each
// graph, so that what was seen once can be seen again.
func (s *store) randomLevel() int {
	s.nextLevel += 0x9E3779B97F4A7C15
	x := s.nextLevel
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return min(bits.TrailingZeros64(x^x>>31)/2, maxLevel)
}
