package hnsw

import (
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"
)

// A graph has two arrays (see array.go). A Node is an index into the node array, whose records have these columns:
//
//	vector      in the stored format, followed by its trailer (scale or sums), if any
//	quantized   the quantized copy of the vector, if the graph has them
//	links       2*M level-0 neighbors of 4 bytes each; unused entries are 0 and come last
//	state       12 bytes; see state
//
// A record of the second array is called a run. It holds a node's M neighbors on one upper level, followed by the index
// of the node's run for the next level, or 0.

// state is the per-node metadata.
type state struct {
	norm  float32
	upper uint32 // index of the node's level-1 run, or 0
	flags uint32 // top level and the alive and linked bits; written under Graph.mu, read without it
}

const (
	stateBytes = unsafe.Sizeof(state{})

	levelBits = 1<<5 - 1
	alive     = 1 << 5
	linked    = 1 << 6 // the node has been inserted into the graph
)

func (s *state) load() uint32       { return atomic.LoadUint32(&s.flags) }
func (s *state) store(flags uint32) { atomic.StoreUint32(&s.flags, flags) }

// view is an immutable snapshot of a graph's chunk directories, and is replaced when the graph grows. The addresses
// that it returns are valid while the caller holds a searcher in the graph. If the caller holds only Graph.mu, they are
// valid until a node is added or the graph is trimmed.
type view struct {
	*layout
	slots  uint32 // number of node slots that the chunks cover
	runs   uint32 // number of runs that the chunks cover
	chunks directory
	upper  directory // directory of the run array
}

// layout describes the record formats of a graph.
type layout struct {
	options   Options
	kernel    kernel
	size      int     // vector length, as passed to the kernel
	body      uintptr // offset of a vector's trailer, in bytes
	stride    uintptr // size of a vector including its trailer, in bytes
	linkBytes uintptr // size of a level-0 link list; upper-level lists are half as large
	nodeShape shape
	runShape  shape
	quantized *layout // layout of the quantized copies, or nil
}

func newLayout(o Options) *layout {
	l := &layout{options: o, kernel: o.kernel(), size: o.Dim, linkBytes: uintptr(o.M) * 8}
	if o.Type == BIN {
		l.size = (o.Dim + 63) / 64
	}
	l.body = (uintptr(vectorBytes(o)) + 3) &^ 3
	l.stride = l.body + uintptr(trailerBytes(o.Type))
	l.quantized = quantizedLayout(o)
	columns := [...]uintptr{l.stride, l.quantizedStride(), l.linkBytes, stateBytes}
	l.nodeShape = newShape(l.stride+l.quantizedStride(), columns)
	l.runShape = newShape(0, [4]uintptr{l.linkBytes/2 + 4})
	return l
}

// column returns the address of one column of a node's record, like shape.address. It has a fast path for the large
// dense chunks that hold nearly all nodes.
func (v *view) column(n Node, colOffset, width uintptr) unsafe.Pointer {
	shift := v.nodeShape.shift & 31
	if c := uint32(n) >> shift; c != 0 {
		if p := atomic.LoadPointer(&v.chunks[int(c)+int(shift)-firstChunk]); uintptr(p)&denseTag != 0 {
			return unsafe.Add(p, colOffset<<shift+uintptr(uint32(n)&(1<<shift-1))*width-denseTag)
		}
	}
	return v.nodeShape.address(v.chunks, uint32(n), colOffset, width)
}

func (v *view) vector(n Node) unsafe.Pointer { return v.column(n, 0, v.stride) }

// addresses is like column for several nodes. It reuses buf for the result.
func (v *view) addresses(buf []unsafe.Pointer, nodes []Node, colOffset, width uintptr) []unsafe.Pointer {
	to := slices.Grow(buf[:0], len(nodes))[:len(nodes)]
	chunks, shift := v.chunks, v.nodeShape.shift&31
	large := int(shift) - firstChunk
	mask := uint32(1)<<shift - 1
	offset := colOffset<<shift - denseTag
	for k, n := range nodes {
		if c := uint32(n) >> shift; c != 0 {
			if p := atomic.LoadPointer(&chunks[int(c)+large]); uintptr(p)&denseTag != 0 {
				to[k] = unsafe.Add(p, offset+uintptr(uint32(n)&mask)*width)
				continue
			}
		}
		to[k] = v.nodeShape.address(chunks, uint32(n), colOffset, width)
	}
	return to
}

func (v *view) state(n Node) *state {
	return (*state)(v.column(n, v.nodeShape.width-stateBytes, stateBytes))
}

func (v *view) level(n Node) int { return int(v.state(n).load() & levelBits) }

// links returns the link list of n on one of its levels, including unused entries. The entries must be accessed
// atomically. The result is nil if the list was allocated after the view was taken.
func (v *view) links(n Node, level int) []uint32 {
	if level == 0 {
		return unsafe.Slice((*uint32)(v.column(n, v.nodeShape.uninitWidth, v.linkBytes)), 2*v.options.M)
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

// run returns the link list of run i and a pointer to the index of the next run.
func (v *view) run(i uint32) (links []uint32, next *uint32) {
	m := v.options.M
	record := unsafe.Slice((*uint32)(v.runShape.address(v.upper, i, 0, v.runShape.width)), m+1)
	return record[:m:m], &record[m]
}

// neighbors appends the neighbors of n on a level to dst.
func (v *view) neighbors(dst []Node, n Node, level int) []Node {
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

// has reports whether n is live and present on a level.
func (v *view) has(n Node, level int) bool {
	f := v.state(n).load()
	return f&alive != 0 && int(f&levelBits) >= level
}

// store allocates node slots and runs. Its methods require Graph.mu.
type store struct {
	view     atomic.Pointer[view]
	heap     heap
	nodes    array
	runs     array
	next     Node              // this slot and all later ones have never been used
	levels   [maxLevel + 1]int // number of live nodes by top level
	rngState uint64            // SplitMix64 state for randomLevel
}

func (s *store) open(o Options) {
	l := newLayout(o)
	s.view.Store(&view{layout: l})
	s.nodes, s.runs = array{shape: &l.nodeShape, heap: &s.heap}, array{shape: &l.runShape, heap: &s.heap}
	s.next, s.rngState = 1, 1
}

// currentView returns the view, after replacing it if an array has grown.
func (s *store) currentView() *view {
	v := s.view.Load()
	if len(v.chunks) != len(s.nodes.directory) || len(v.upper) != len(s.runs.directory) {
		v = &view{v.layout, s.nodes.len(), s.runs.len(), s.nodes.directory, s.runs.directory}
		s.view.Store(v)
	}
	return v
}

// allocNode allocates a node slot. Its level-0 links are empty, its vector is undefined, and it is not yet live.
func (s *store) allocNode() Node {
	n := Node(s.nodes.alloc())
	v := s.currentView()
	if n < s.next {
		clearLinks(v.links(n, 0))
	}
	s.next = max(s.next, n+1)
	return n
}

// initNode stores an encoded vector in slot n, allocates empty link lists for levels 1 to level, and marks n as live.
func (s *store) initNode(n Node, code []byte, norm float32, level int) {
	upper := s.allocRuns(level)
	v := s.view.Load()
	copy(unsafe.Slice((*byte)(v.vector(n)), len(code)), code)
	if v.quantized != nil {
		v.quantize(v.quantizedVector(n), v.vector(n))
	}
	x := v.state(n)
	x.norm = norm
	atomic.StoreUint32(&x.upper, upper)
	x.store(uint32(level) | alive)
	s.levels[level]++
}

// setLevel changes the top level of a live node that has no links above level 0.
func (s *store) setLevel(n Node, level int) {
	s.releaseRuns(n)
	x := s.view.Load().state(n)
	atomic.StoreUint32(&x.upper, s.allocRuns(level))
	s.levels[x.load()&levelBits]--
	s.levels[level]++
	x.store(x.load()&^levelBits | uint32(level))
}

func clearLinks(links []uint32) {
	for i := range links {
		if links[i] != 0 { // skip links that are already 0, because an atomic store is much slower than the comparison
			atomic.StoreUint32(&links[i], 0)
		}
	}
}

// allocRuns allocates a linked list of empty runs, one per level, and returns the first.
func (s *store) allocRuns(levels int) (first uint32) {
	for range levels {
		i := s.runs.alloc()
		links, next := s.currentView().run(i)
		clearLinks(links)
		if *next != first {
			atomic.StoreUint32(next, first)
		}
		first = i
	}
	return first
}

// freeNode frees the slot and the runs of a node that no reader can reach.
func (s *store) freeNode(n Node) {
	s.releaseRuns(n)
	s.nodes.releaseRetired(uint32(n))
}

func (s *store) releaseRuns(n Node) {
	v := s.view.Load()
	for i := v.state(n).upper; i != 0; {
		_, next := v.run(i)
		s.runs.release(i)
		i = *next
	}
}

// randomLevel draws a level from a geometric distribution in which each level has a quarter of the nodes of the level
// below. Every graph uses the same seed, so that results are reproducible.
func (s *store) randomLevel() int {
	s.rngState += 0x9E3779B97F4A7C15
	x := s.rngState
	x = (x ^ x>>30) * 0xBF58476D1CE4E5B9
	x = (x ^ x>>27) * 0x94D049BB133111EB
	return min(bits.TrailingZeros64(x^x>>31)/2, maxLevel)
}
