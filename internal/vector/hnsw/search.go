package hnsw

import (
	"math"
	"slices"
	"unsafe"
)

func candidateOf(distance float32, n Node) candidate {
	b := math.Float32bits(distance)
	switch {
	case distance != distance: // something in a vector was no number: it is nowhere near
		b = math.MaxUint32
	case b>>31 != 0:
		b = ^b
	default:
		b |= 1 << 31
	}
	return candidate(b)<<32 | candidate(n)<<1
}

func (c candidate) node() Node { return Node(c>>1) &^ (1 << 31) }

func (c candidate) distance() float32 {
	b := uint32(c >> 32)
	if b>>31 != 0 {
		return math.Float32frombits(b &^ (1 << 31))
	}
	return math.Float32frombits(^b)
}

// btoi is 1 or 0, without a jump.
func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// insert puts c into a sorted list of at most so many, unless it is there, and says where: most if it is not new or too
// far away.
func insert(list []candidate, c candidate, most int) ([]candidate, int) {
	if len(list) >= most && (most == 0 || c >= list[most-1]) {
		return list, most
	}
	return insertAt(list, rank(list, c), c, most)
}

// rank returns how many candidates of a sorted list are less than c.
func rank(list []candidate, c candidate) (low int) {
	for n := len(list); n > 0; { // without jumps that depend on c: the processor would guess half of them wrong
		half := (n + 1) / 2
		low += half & -btoi(list[low+half-1] < c)
		n -= half
	}
	return low
}

// insertAt is insert for a candidate whose rank is known.
func insertAt(list []candidate, at int, c candidate, most int) ([]candidate, int) {
	if at >= most || at < len(list) && list[at] == c {
		return list, most
	}
	if len(list) < most {
		list = append(list, 0)
	}
	copy(list[at+1:], list[at:])
	list[at] = c
	return list, at
}

// encode has the search look for a vector from outside.
func (s *searcher) encode(query []byte) {
	s.code, _ = s.view.encode(s.code, query)
	s.query = unsafe.Pointer(unsafe.SliceData(s.code))
}

// collect notes a node that measure is to measure.
func (s *searcher) collect(n Node) { s.near = append(s.near, n) }

// measure finds the distances of the nodes that were collected and empties the collection. What it returns is valid
// until the next call.
func (s *searcher) measure(to unsafe.Pointer) (nodes []Node, distances []float32) {
	s.vectors = s.view.addresses(s.vectors, s.near, 0, s.view.stride)
	return s.measureBy(s.view.layout, to)
}

// measureBy is measure for vectors that have some layout, and whose addresses are in s.vectors.
func (s *searcher) measureBy(l *layout, to unsafe.Pointer) (nodes []Node, distances []float32) {
	nodes = s.near
	if cap(s.out) < len(nodes) {
		s.out = make([]float32, 2*len(nodes))
	}
	distances = s.out[:len(nodes)]
	if len(nodes) > 0 {
		l.distances(distances, to, s.vectors)
	}
	s.near = s.near[:0]
	return nodes, distances
}

// distances measures some vectors, at least one, against another.
func (l *layout) distances(out []float32, to unsafe.Pointer, vectors []unsafe.Pointer) {
	l.kernel(&out[0], to, &vectors[0], len(vectors), l.size)
	o := &l.options
	switch o.Type {
	case FP32, FP16, BF16:
		if o.Metric == L2 {
			return
		}
		for i, products := range out {
			out[i] = 1 - products
		}
	case Q8:
		if o.Metric == L2 {
			l.roughSquares(out, to, vectors)
			return
		}
		l.scaleProducts(out, *l.scale(to)/127, vectors)
	case BIN:
		for i, differ := range out {
			out[i] = differ * 2 / float32(o.Dim)
		}
	case INT8, UINT8:
		for i, x := range out {
			out[i] = o.wholeDistance(int32(math.Float32bits(x)), *l.sums(to), *l.sums(vectors[i]))
		}
	}
}

// scaleProducts makes distances of what the kernel of Q8 has found. step is that of the query's numbers.
func (l *layout) scaleProducts(out []float32, step float32, vectors []unsafe.Pointer) {
	body, isAnswered := l.body, !l.options.Quantize // rough distances keep their errors, so that endRough sees these
	for i, p := range vectors[:len(out)] {
		products := float32(int32(math.Float32bits(out[i])))
		d := 1 - products*(step*(*(*float32)(unsafe.Add(p, body))/127))
		if math.Float32bits(d) > math.Float32bits(2) && isAnswered { // less than 0, too
			d = min(max(d, 0), 2)
		}
		out[i] = d
	}
}

// wholeDistance is that of two vectors of whole numbers, of which a and b are the sums.
func (o *Options) wholeDistance(products int32, a, b sums) float32 {
	p, x, y := int64(products), int64(a.squares), int64(b.squares)
	if o.Metric == L2 { // the numbers of UINT8 are kept 128 less, which makes no difference
		return float32(x + y - 2*p)
	}
	if o.Type == UINT8 {
		all := 128 * 128 * int64(o.Dim)
		p += 128*(int64(a.plain)+int64(b.plain)) + all
		x += 256*int64(a.plain) + all
		y += 256*int64(b.plain) + all
	}
	if o.Metric == IP {
		return float32(1 - p)
	}
	return float32(1 - float64(p)/rootOf(float64(x)*float64(y)))
}

// Search appends to dst the k vectors nearest to the query, the nearest first, of those that accept lets through (nil:
// all). It may miss some; the higher effort is, the fewer. Redis calls effort EF. There are less than k only if there
// are no more in the graph. accept must not use the graph.
func (g *Graph) Search(dst []Hit, query []byte, k, effort int, accept func(Node) bool) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.encode(query)
	// No graph has more nodes than this, and the estimates of costs must not overflow.
	k, effort = min(k, math.MaxInt32), min(effort, math.MaxInt32)
	if !s.search(g, k, max(effort, k), accept) {
		s.lookAtAll(k, accept)
	}
	return s.answer(dst)
}

// search finds hits by the links. It says no if it has not found enough, or if it is quicker to look at all vectors.
func (s *searcher) search(g *Graph, k, effort int, accept func(Node) bool) (enough bool) {
	if g.UsesBruteForce(effort) {
		return false
	}
	s.lookAtWaiting(g, k, accept)
	s.beginRough()
	walked := s.walkDown(g, effort, accept)
	if walked && !s.endRough(k, accept) {
		walked = s.walkDown(g, effort, accept)
	}
	s.isRough = false
	if !walked {
		return false
	}
	s.admit(k, accept)
	s.admitDuplicates(k, accept)
	return len(s.hits) >= min(k, g.Len())
}

// walkDown fills the queue, beginning at the graph's entry. It says no if it is quicker to look at all vectors.
func (s *searcher) walkDown(g *Graph, effort int, accept func(Node) bool) bool {
	s.descend(g, 0)
	if accept != nil {
		return s.walkFiltered(g, effort, accept)
	}
	s.walk(0, effort)
	return true
}

// walkFiltered is walk on level 0 for as many nodes which accept lets through as effort says. A first walk shows how
// rare they are near the query. It then goes on with a longer queue, and measures no vector twice. It says no if it is
// quicker to look at all vectors.
func (s *searcher) walkFiltered(g *Graph, effort int, accept func(Node) bool) bool {
	s.met, s.remembers = append(s.met[:0], s.queue...), true
	s.walk(0, effort)
	s.remembers = false
	accepted := 1
	for _, c := range s.queue {
		if accept(c.node()) {
			accepted++
		}
	}
	effort = effort * (len(s.queue) + 1) / accepted
	if g.UsesBruteForce(effort) {
		return false
	}
	s.lengthen(effort)
	s.goOn(0, effort)
	return true
}

// lengthen gives the queue of a walk that has ended those nodes back for which it had no room, up to an effort.
func (s *searcher) lengthen(effort int) {
	if len(s.queue) == 0 {
		return
	}
	last := s.queue[len(s.queue)-1] >> 32 // its distance, which nodes both in and outside of the queue may have
	for _, c := range s.met {
		c &^= followed
		if c>>32 > last || c>>32 == last && !slices.Contains(s.queue, c|followed) {
			s.queue, _ = insert(s.queue, c, effort)
		}
	}
}

// UsesBruteForce says that a search of some effort looks at every vector and misses none, because that is quicker or
// there are no links yet.
func (g *Graph) UsesBruteForce(effort int) bool {
	return g.postponed.Load() != 0 || walkCost(effort) > g.Len()
}

// walkCost is how many vectors can be looked at one after the other in the time that a walk takes, at least. The queue
// of a very long one becomes slow.
func walkCost(effort int) int { return effort * (25 + effort/16) }

// admit puts what is in the queue among the hits, if accept lets it through.
func (s *searcher) admit(k int, accept func(Node) bool) {
	for _, c := range s.queue {
		if len(s.hits) >= k && c >= s.hits[len(s.hits)-1] {
			return
		}
		if s.mayAnswer(c.node(), accept) {
			s.hits, _ = insert(s.hits, c&^followed, k)
		}
	}
}

// mayAnswer says whether a node of the search's view is there, and accept lets it through.
func (s *searcher) mayAnswer(n Node, accept func(Node) bool) bool {
	return s.view.state(n).load()&alive != 0 && (accept == nil || accept(n))
}

func (s *searcher) answer(dst []Hit) []Hit {
	dst = slices.Grow(dst, len(s.hits))
	for _, c := range s.hits {
		dst = append(dst, Hit{c.node(), c.distance()})
	}
	return dst
}

// SearchExact is Search that looks at every vector and misses none.
func (g *Graph) SearchExact(dst []Hit, query []byte, k int, accept func(Node) bool) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.encode(query)
	s.lookAtAll(k, accept)
	return s.answer(dst)
}

// SearchAmong is Exact that looks at some nodes only, and passes over those that were deleted.
func (g *Graph) SearchAmong(dst []Hit, query []byte, k int, nodes []Node) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.encode(query)
	s.hits = s.hits[:0]
	for i, n := range nodes {
		if i%restEvery == restEvery-1 && s.interrupted() {
			break
		}
		s.consider(n, k, nil)
	}
	s.settle(k)
	return s.answer(dst)
}

// Bounds says which of some nodes matter: the nearest K, and of these only those within Radius.
type Bounds struct {
	K      int
	Radius float32
}

// Distances appends to dst some nodes with their distances, in the order in which they are given; none of them may have
// been deleted. It may leave out nodes that are certainly not wanted, and has none if the graph is closed.
func (g *Graph) Distances(dst []Hit, query []byte, nodes []Node, wanted Bounds) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.encode(query)
	if s.sifts(len(nodes), wanted) {
		nodes = s.sift(nodes, wanted)
	}
	dst = slices.Grow(dst, len(nodes))
	for some := range slices.Chunk(nodes, together) {
		s.near = append(s.near, some...)
		_, distances := s.measure(s.query)
		for i, d := range distances {
			dst = append(dst, Hit{some[i], d})
		}
	}
	return dst
}

// lookAtAll finds the nearest k by measuring every vector.
func (s *searcher) lookAtAll(k int, accept func(Node) bool) {
	s.hits = s.hits[:0]
	for n := Node(1); uint32(n) < s.view.places; n++ {
		if n%restEvery == 0 && s.interrupted() {
			break
		}
		s.consider(n, k, accept)
	}
	s.settle(k)
}

// lookAtWaiting finds the nearest k among the vectors that wait to be linked. It must come before the walk over links:
// what is linked meanwhile is found by one or the other.
func (s *searcher) lookAtWaiting(g *Graph, k int, accept func(Node) bool) {
	s.hits = s.hits[:0]
	for n := range g.waiting.all() {
		s.consider(n, k, accept)
	}
	s.settle(k)
}

// together is how many vectors are measured in one call where there are many.
const together = 64

// consider puts a node among the hits, sooner or later, if it is there, accept lets it through and it is near enough.
func (s *searcher) consider(n Node, k int, accept func(Node) bool) {
	if uint32(n) >= s.view.places || !s.mayAnswer(n, accept) {
		return
	}
	s.collect(n)
	if len(s.near) == together {
		s.keep(k)
	}
}

// sortedHits is up to how many hits are kept in order while more are found.
const sortedHits = 1000

// keep measures what was collected and puts it among the hits.
func (s *searcher) keep(k int) {
	nodes, distances := s.measure(s.query)
	for i, d := range distances {
		c := candidateOf(d, nodes[i])
		if k <= sortedHits {
			s.hits, _ = insert(s.hits, c, k)
		} else {
			s.hits = append(s.hits, c)
			if len(s.hits) >= 2*k {
				s.cut(k)
			}
		}
	}
}

// settle leaves the nearest k that were considered among the hits, in their order.
func (s *searcher) settle(k int) {
	s.keep(k)
	s.cut(k)
}

func (s *searcher) cut(k int) {
	if k > sortedHits {
		slices.Sort(s.hits)
		s.hits = slices.Compact(s.hits)
		s.hits = s.hits[:min(k, len(s.hits))]
	}
}
