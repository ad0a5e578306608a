package graph

import (
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"
)

// A node's number is its place in three arrays outside Go's heap, and the first of its runs of links for higher levels
// is a place in a fourth:
//
//	vectors   the vector in the graph's code; with some its scale or sums follow
//	          behind those of a chunk their rough copies, if the graph has any
//	links     twice Links neighbours on level 0, 4 bytes each, those that are not used are 0 and come last
//	states    12 bytes: see state
//	upper     Links neighbours on one level; the runs of a node for levels 1, 2 ... follow each other
//
// The arrays consist of chunks, which never move, so that searches read them without a lock. The first chunks are
// small, because many graphs are.

const (
	firstChunk = 4       // log2 of the places in the first chunk and in the second, from which on they double
	chunkBytes = 1 << 18 // about the size of the largest chunks
	mostPlaces = 1 << 31 // one bit of a candidate says whether its links were followed
)

// state is what a node has beside its vector and its links.
type state struct {
	norm  float32
	upper uint32 // number of the run of links on level 1
	flags uint32 // level, and what follows; changed under the graph's lock, read without it
}

const (
	levelBits = 1<<5 - 1
	alive     = 1 << 5
	linked    = 1 << 6 // its links were chosen
)

func (s *state) load() uint32       { return atomic.LoadUint32(&s.flags) }
func (s *state) store(flags uint32) { atomic.StoreUint32(&s.flags, flags) }

// chunk is a piece of the first three arrays.
type chunk struct{ vectors, links, states unsafe.Pointer }

// view is the memory of a graph at one moment. It never changes: a graph that grows gets another one.
type view struct {
	*layout
	places uint32 // for which there are chunks
	chunks []chunk
	upper  []unsafe.Pointer // chunks of the array upper
}

// layout is how the arrays of a graph are cut.
type layout struct {
	options    Options
	kernel     kernel
	size       int     // of a vector, as the kernel wants it
	body       uintptr // bytes from the beginning of a vector to what follows it: its scale or sums
	stride     uintptr // bytes between two vectors
	linkBytes  uintptr // of a run of links on level 0; half of it on the others
	shift      uint8   // log2 of the places in the largest chunks
	upperShift uint8   // the same for runs in the array upper
	rough      *layout // of the rough copies; nil: there are none
}

func newLayout(o Options) *layout {
	l := &layout{options: o, kernel: o.kernel(), size: o.Dim, linkBytes: uintptr(o.Links) * 8}
	if o.Code == BIN {
		l.size = (o.Dim + 63) / 64
	}
	l.body = (uintptr(vectorBytes(o)) + 3) &^ 3
	l.stride = l.body + uintptr(trailerBytes(o.Code))
	l.rough = roughLayout(o)
	l.shift = shiftFor(l.stride + l.roughStride() + l.linkBytes + unsafe.Sizeof(state{}))
	l.upperShift = shiftFor(l.linkBytes / 2)
	return l
}

// shiftFor is the log2 of how many things of a size go into one of the largest chunks.
func shiftFor(size uintptr) uint8 { return uint8(max(bits.Len(uint(chunkBytes/size))-1, firstChunk)) }

// locate says in which chunk a place is, and where there.
func locate(place uint32, shift uint8) (chunk int, at uintptr) {
	if place>>(shift&31) != 0 {
		return int(place>>(shift&31)) + int(shift) - firstChunk, uintptr(place & (1<<(shift&31) - 1))
	}
	chunk = bits.Len32(place >> firstChunk)
	if chunk == 0 {
		return 0, uintptr(place)
	}
	return chunk, uintptr(place) - 1<<(chunk+firstChunk-1)
}

// chunkSize is how many places chunk i has.
func chunkSize(i int, shift uint8) int {
	return 1 << min(max(i-1, 0)+firstChunk, int(shift))
}

func (v *view) vector(n Node) unsafe.Pointer {
	c, i := locate(uint32(n), v.shift)
	return unsafe.Add(v.chunks[c].vectors, i*v.stride)
}

// addresses returns where some nodes lie in an array of their chunks, which has stride bytes for each place. The arrays
// in front of it have so many together. It uses the memory of room.
func (v *view) addresses(room []unsafe.Pointer, nodes []Node, before, stride uintptr) []unsafe.Pointer {
	to := slices.Grow(room[:0], len(nodes))[:len(nodes)]
	chunks, shift := v.chunks, v.shift&31
	large, mask, offset := int(shift)-firstChunk, uint32(1)<<shift-1, before<<shift
	for k, n := range nodes {
		if c := uint32(n) >> shift; c != 0 {
			to[k] = unsafe.Add(chunks[int(c)+large].vectors, offset+uintptr(uint32(n)&mask)*stride)
		} else {
			c, i := locate(uint32(n), shift)
			to[k] = unsafe.Add(chunks[c].vectors, before*uintptr(chunkSize(c, shift))+i*stride)
		}
	}
	return to
}

func (v *view) state(n Node) *state {
	c, i := locate(uint32(n), v.shift)
	return (*state)(unsafe.Add(v.chunks[c].states, i*unsafe.Sizeof(state{})))
}

// links are the places for the neighbours of a node on a level that it has. They are read and written by atomic
// instructions. There are none if the node is younger than the view.
func (v *view) links(n Node, level int) []uint32 {
	if level == 0 {
		c, i := locate(uint32(n), v.shift)
		return unsafe.Slice((*uint32)(unsafe.Add(v.chunks[c].links, i*v.linkBytes)), 2*v.options.Links)
	}
	return v.run(v.state(n).upper + uint32(level) - 1)
}

func (v *view) run(i uint32) []uint32 {
	c, at := locate(i, v.upperShift)
	if c >= len(v.upper) {
		return nil
	}
	return unsafe.Slice((*uint32)(unsafe.Add(v.upper[c], at*v.linkBytes/2)), v.options.Links)
}

// has says whether a node is there and on a level.
func (v *view) has(n Node, level int) bool {
	f := v.state(n).load()
	return f&alive != 0 && int(f&levelBits) >= level
}

// store gives out places. Its methods need the graph's lock.
type store struct {
	view      atomic.Pointer[view]
	blocks    []block
	bytes     int
	next      Node   // place that was never used, as all behind it
	nextRun   uint32 // the same in the array upper
	free      []Node // places of deleted nodes that nobody sees any more
	freeRuns  [maxLevel + 1][]uint32
	nextLevel uint64 // state of the generator of levels
}

func (s *store) open(o Options) {
	s.view.Store(&view{layout: newLayout(o)})
	s.next, s.nextLevel = 1, 1
}

func (s *store) allocate(size uintptr) unsafe.Pointer {
	b := allocate(int(size))
	s.blocks = append(s.blocks, b)
	s.bytes += b.size()
	return b.p
}

// place takes a place. Its links on level 0 are empty, the vector is undefined, and nobody lives there yet.
func (s *store) place() Node {
	last := len(s.free) - 1
	if last < 0 {
		return s.unusedPlace()
	}
	n := s.free[last]
	s.free = s.free[:last]
	clearLinks(s.view.Load().links(n, 0))
	return n
}

// unusedPlace is place, but takes the one behind all that were ever used.
func (s *store) unusedPlace() Node {
	n := s.next
	s.next++
	if uint32(n) >= s.view.Load().places {
		s.grow(func(_, rest []byte) { clear(rest) })
	}
	return n
}

// settle has a node live in a place, with empty links on the levels from 1 up to its own. code is what encode returns.
func (s *store) settle(n Node, code []byte, norm float32, level int) {
	x := s.view.Load().state(n)
	x.store(0)
	s.setLevel(n, level)
	v := s.view.Load()
	copy(unsafe.Slice((*byte)(v.vector(n)), len(code)), code)
	if v.rough != nil {
		v.roughen(v.roughVector(n), v.vector(n))
	}
	x.norm = norm
	x.store(uint32(level) | alive)
}

// setLevel puts a node without links on another level.
func (s *store) setLevel(n Node, level int) {
	x := s.view.Load().state(n)
	s.giveRunsBack(x)
	x.upper = 0
	if level > 0 {
		x.upper = s.takeRuns(level)
	}
	v := s.view.Load()
	for l := 1; l <= level; l++ {
		clearLinks(v.links(n, l))
	}
	x.store(x.load()&^levelBits | uint32(level))
}

func clearLinks(links []uint32) {
	for i := range links {
		atomic.StoreUint32(&links[i], 0)
	}
}

// grow adds a chunk of places. It calls prepare with the memory of the vectors and with the rest, which must be cleared
// before anybody looks at it: nobody lives there yet.
func (s *store) grow(prepare func(vectors, rest []byte)) {
	v := s.view.Load()
	if v.places >= mostPlaces {
		panic("graph: more than 2 billion vectors")
	}
	size := uintptr(chunkSize(len(v.chunks), v.shift))
	links := (v.stride + v.roughStride()) * size
	states := links + v.linkBytes*size
	all := states + unsafe.Sizeof(state{})*size
	p := s.allocate(all)
	memory := unsafe.Slice((*byte)(p), all)
	prepare(memory[:links], memory[links:])
	grown := *v
	grown.places += uint32(size)
	grown.chunks = append(v.chunks, chunk{p, unsafe.Add(p, links), unsafe.Add(p, states)})
	s.view.Store(&grown)
}

// takeRuns takes runs of links for so many levels.
func (s *store) takeRuns(levels int) (first uint32) {
	if free := s.freeRuns[levels]; len(free) > 0 {
		s.freeRuns[levels] = free[:len(free)-1]
		return free[len(free)-1]
	}
	first = s.nextRun
	s.nextRun += uint32(levels)
	for {
		v := s.view.Load()
		if c, _ := locate(s.nextRun-1, v.upperShift); c < len(v.upper) {
			return first
		}
		grown := *v
		grown.upper = append(v.upper, s.allocate(uintptr(chunkSize(len(v.upper), v.upperShift))*v.linkBytes/2))
		s.view.Store(&grown)
	}
}

// giveBack makes a place free whose node nobody sees any more.
func (s *store) giveBack(n Node) {
	s.giveRunsBack(s.view.Load().state(n))
	s.free = append(s.free, n)
}

func (s *store) giveRunsBack(x *state) {
	if level := x.load() & levelBits; level > 0 {
		s.freeRuns[level] = append(s.freeRuns[level], x.upper)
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
