package hnsw

import (
	"math"
	"slices"
	"unsafe"
)

// candidateOf packs a distance and a node into an integer that sorts by distance.
func candidateOf(distance float32, n Node) candidate {
	b := math.Float32bits(distance)
	switch {
	case distance != distance: // NaN sorts after all other distances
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

// boolToInt returns 1 for true and 0 for false. It compiles to branch-free code.
func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// insert inserts c into a sorted list of at most limit candidates. It returns the list and the position of c. The
// position is limit if c is already present or too far away.
func insert(list []candidate, c candidate, limit int) ([]candidate, int) {
	if len(list) >= limit && (limit == 0 || c >= list[limit-1]) {
		return list, limit
	}
	return insertAt(list, rank(list, c), c, limit)
}

// rank returns the number of candidates in a sorted list that are less than c.
func rank(list []candidate, c candidate) (low int) {
	for n := len(list); n > 0; { // branch-free binary search; half of the branches would be mispredicted
		half := (n + 1) / 2
		low += half & -boolToInt(list[low+half-1] < c)
		n -= half
	}
	return low
}

// insertAt is like insert for a candidate whose rank is known.
func insertAt(list []candidate, at int, c candidate, limit int) ([]candidate, int) {
	if at >= limit || (at < len(list) && list[at] == c) {
		return list, limit
	}
	if len(list) < limit {
		list = append(list, 0)
	}
	copy(list[at+1:], list[at:])
	list[at] = c
	return list, at
}

// setQuery encodes an input vector and makes it the query.
func (s *searcher) setQuery(query []byte) {
	s.queryBuf, _ = s.view.encode(s.queryBuf, query)
	s.query = unsafe.Pointer(unsafe.SliceData(s.queryBuf))
}

// collect adds n to the batch for the next computeDistances.
func (s *searcher) collect(n Node) { s.batch = append(s.batch, n) }

// computeDistances returns the nodes of the batch and their distances to a vector, and empties the batch. The results
// are valid until the next call.
func (s *searcher) computeDistances(target unsafe.Pointer) (nodes []Node, distances []float32) {
	s.vectors = s.view.addresses(s.vectors, s.batch, 0, s.view.stride)
	return s.computeDistancesIn(s.view.layout, target)
}

// computeDistancesIn is like computeDistances for vectors in layout l, whose addresses must be in s.vectors.
func (s *searcher) computeDistancesIn(l *layout, target unsafe.Pointer) (nodes []Node, distances []float32) {
	nodes = s.batch
	if cap(s.out) < len(nodes) {
		s.out = make([]float32, 2*len(nodes))
	}
	distances = s.out[:len(nodes)]
	if len(nodes) > 0 {
		l.distances(distances, target, s.vectors)
	}
	s.batch = s.batch[:0]
	return nodes, distances
}

// distances computes the distance from the vector at target to each of the given vectors, and writes the results to
// out. There must be at least one vector.
func (l *layout) distances(out []float32, target unsafe.Pointer, vectors []unsafe.Pointer) {
	l.kernel(&out[0], target, &vectors[0], len(vectors), l.size)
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
			l.quantizedL2(out, target, vectors)
			return
		}
		l.scaleProducts(out, *l.scale(target)/127, vectors)
	case BIN:
		for i, differ := range out {
			out[i] = differ * 2 / float32(o.Dim)
		}
	case INT8, UINT8:
		for i, x := range out {
			out[i] = o.integerDistance(int32(math.Float32bits(x)), *l.sums(target), *l.sums(vectors[i]))
		}
	}
}

// scaleProducts converts the Q8 kernel's integer dot products to distances, in place. step is the quantization step of
// the query.
func (l *layout) scaleProducts(out []float32, step float32, vectors []unsafe.Pointer) {
	// Distances of quantized copies are not clamped, so that rerank can measure their errors.
	body, clamp := l.body, !l.options.Quantize
	for i, p := range vectors[:len(out)] {
		products := float32(int32(math.Float32bits(out[i])))
		d := 1 - products*(step*(*(*float32)(unsafe.Add(p, body))/127))
		// true for d > 2, and also for negative d because of the sign bit
		if math.Float32bits(d) > math.Float32bits(2) && clamp {
			d = min(max(d, 0), 2)
		}
		out[i] = d
	}
}

// integerDistance returns the distance between two integer vectors, given their dot product and their sums.
func (o *Options) integerDistance(products int32, a, b sums) float32 {
	p := int64(products)
	x := int64(a.squares)
	y := int64(b.squares)
	if o.Metric == L2 { // UINT8 components are stored minus 128, but that offset cancels out in a difference
		return float32(x + y - 2*p)
	}
	if o.Type == UINT8 {
		all := 128 * 128 * int64(o.Dim)
		p += 128*(int64(a.total)+int64(b.total)) + all
		x += 256*int64(a.total) + all
		y += 256*int64(b.total) + all
	}
	if o.Metric == IP {
		return float32(1 - p)
	}
	return float32(1 - float64(p)/sqrtOrOne(float64(x)*float64(y)))
}

// Search appends the approximate k nearest neighbors of query to dst, nearest first. If accept is not nil, only nodes
// for which it returns true are considered; accept must not call methods of the graph. ef is the size of the candidate
// queue (efSearch), and a larger value gives a higher recall. Search returns fewer than k hits only if fewer nodes
// qualify.
func (g *Graph) Search(dst []Hit, query []byte, k, ef int, accept func(Node) bool) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.setQuery(query)
	// Clamp k and ef so that traversalCost cannot overflow. The result is the same, because no graph has more than
	// MaxInt32 nodes.
	k, ef = min(k, math.MaxInt32), min(ef, math.MaxInt32)
	if !s.search(g, k, max(ef, k), accept) {
		s.bruteForce(k, accept)
	}
	return s.appendHits(dst)
}

// search fills s.hits by traversing the graph. It returns false if it found too few hits or if brute force is faster.
func (s *searcher) search(g *Graph, k, ef int, accept func(Node) bool) (enough bool) {
	if g.UsesBruteForce(ef) {
		return false
	}
	s.scanPending(g, k, accept)
	s.beginQuantized()
	walked := s.traverse(g, ef, accept)
	if walked && !s.rerank(k, accept) {
		walked = s.traverse(g, ef, accept)
	}
	s.useQuantized = false
	if !walked {
		return false
	}
	s.admit(k, accept)
	s.admitDuplicates(k, accept)
	return len(s.hits) >= min(k, g.Len())
}

// traverse fills the queue, starting at the entry point. It returns false if brute force is faster.
func (s *searcher) traverse(g *Graph, ef int, accept func(Node) bool) bool {
	s.descend(g, 0)
	if accept != nil {
		return s.searchFiltered(g, ef, accept)
	}
	s.searchLevel(0, ef)
	return true
}

// searchFiltered searches level 0 for about ef accepted nodes. A first pass estimates which fraction of the nodes near
// the query pass the filter. The search then continues with a queue of ef divided by that fraction, without computing
// any distance twice. It returns false if brute force is faster.
func (s *searcher) searchFiltered(g *Graph, ef int, accept func(Node) bool) bool {
	s.history, s.keepHistory = append(s.history[:0], s.queue...), true
	s.searchLevel(0, ef)
	s.keepHistory = false
	accepted := 1
	for _, c := range s.queue {
		if accept(c.node()) {
			accepted++
		}
	}
	ef = ef * (len(s.queue) + 1) / accepted
	if g.UsesBruteForce(ef) {
		return false
	}
	s.growQueue(ef)
	s.expandQueue(0, ef)
	return true
}

// growQueue refills the queue of a finished search, up to ef candidates, with visited nodes that did not fit before.
func (s *searcher) growQueue(ef int) {
	if len(s.queue) == 0 {
		return
	}
	last := s.queue[len(s.queue)-1] >> 32 // the largest queued distance; nodes outside the queue may tie with it
	for _, c := range s.history {
		c &^= expanded
		if c>>32 > last || (c>>32 == last && !slices.Contains(s.queue, c|expanded)) {
			s.queue, _ = insert(s.queue, c, ef)
		}
	}
}

// UsesBruteForce reports whether a search with the given efSearch scans all vectors and is therefore exact. That is the
// case if scanning is faster or if linking is deferred.
func (g *Graph) UsesBruteForce(ef int) bool {
	return g.deferredFrom.Load() != 0 || traversalCost(ef) > g.Len()
}

// traversalCost returns a lower bound on the cost of a traversal, expressed as the number of vectors that a scan covers
// in the same time. The quadratic term accounts for insertions into a long queue.
func traversalCost(ef int) int { return ef * (25 + ef/16) }

// admit copies the eligible nodes of the queue to the hits.
func (s *searcher) admit(k int, accept func(Node) bool) {
	for _, c := range s.queue {
		if len(s.hits) >= k && c >= s.hits[len(s.hits)-1] {
			return
		}
		if s.isEligible(c.node(), accept) {
			s.hits, _ = insert(s.hits, c&^expanded, k)
		}
	}
}

// isEligible reports whether n, which must be in the searcher's view, is live and passes accept.
func (s *searcher) isEligible(n Node, accept func(Node) bool) bool {
	return s.view.state(n).load()&alive != 0 && (accept == nil || accept(n))
}

func (s *searcher) appendHits(dst []Hit) []Hit {
	dst = slices.Grow(dst, len(s.hits))
	for _, c := range s.hits {
		dst = append(dst, Hit{c.node(), c.distance()})
	}
	return dst
}

// SearchExact is like Search, but scans all vectors and returns the exact nearest neighbors.
func (g *Graph) SearchExact(dst []Hit, query []byte, k int, accept func(Node) bool) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.setQuery(query)
	s.bruteForce(k, accept)
	return s.appendHits(dst)
}

// SearchAmong is like SearchExact, but scans only the given nodes. It skips deleted nodes.
func (g *Graph) SearchAmong(dst []Hit, query []byte, k int, nodes []Node) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.setQuery(query)
	s.hits = s.hits[:0]
	for i, n := range nodes {
		if i%pauseEvery == pauseEvery-1 && s.interrupted() {
			break
		}
		s.consider(n, k, nil)
	}
	s.finishScan(k)
	return s.appendHits(dst)
}

// Bounds limits a result to the K nearest nodes that are within Radius.
type Bounds struct {
	K      int
	Radius float32
}

// Distances appends the given nodes and their distances to dst, in input order. The nodes must not be deleted. It may
// omit nodes that are certainly outside bounds, and appends nothing if the graph is closed.
func (g *Graph) Distances(dst []Hit, query []byte, nodes []Node, bounds Bounds) []Hit {
	s := g.enter()
	if s == nil {
		return dst
	}
	defer s.leave()
	s.setQuery(query)
	if s.shouldPrune(len(nodes), bounds) {
		nodes = s.prune(nodes, bounds)
	}
	dst = slices.Grow(dst, len(nodes))
	for batch := range slices.Chunk(nodes, batchSize) {
		s.batch = append(s.batch, batch...)
		_, distances := s.computeDistances(s.query)
		for i, d := range distances {
			dst = append(dst, Hit{batch[i], d})
		}
	}
	return dst
}

// bruteForce finds the k nearest nodes by scanning all vectors.
func (s *searcher) bruteForce(k int, accept func(Node) bool) {
	s.hits = s.hits[:0]
	for n := Node(1); uint32(n) < s.view.slots; n++ {
		if n%pauseEvery == 0 && s.interrupted() {
			break
		}
		s.consider(n, k, accept)
	}
	s.finishScan(k)
}

// scanPending finds the k nearest pending (not yet linked) nodes. It must run before the graph traversal, so that a
// node that is linked concurrently is found by either the scan or the traversal.
func (s *searcher) scanPending(g *Graph, k int, accept func(Node) bool) {
	s.hits = s.hits[:0]
	for n := range g.pending.all() {
		s.consider(n, k, accept)
	}
	s.finishScan(k)
}

// batchSize is the number of vectors per kernel call in a scan.
const batchSize = 64

// consider adds n to the batch if it is eligible, and flushes the batch to the hits when it is full.
func (s *searcher) consider(n Node, k int, accept func(Node) bool) {
	if uint32(n) >= s.view.slots || !s.isEligible(n, accept) {
		return
	}
	s.collect(n)
	if len(s.batch) == batchSize {
		s.flushBatch(k)
	}
}

// maxSortedHits is the largest k for which a scan keeps its hits sorted. For a larger k, the scan appends the hits, and
// sorts and truncates them periodically.
const maxSortedHits = 1000

// flushBatch computes the distances of the batch and adds its nodes to the hits.
func (s *searcher) flushBatch(k int) {
	nodes, distances := s.computeDistances(s.query)
	for i, d := range distances {
		c := candidateOf(d, nodes[i])
		if k <= maxSortedHits {
			s.hits, _ = insert(s.hits, c, k)
		} else {
			s.hits = append(s.hits, c)
			if len(s.hits) >= 2*k {
				s.truncateHits(k)
			}
		}
	}
}

// finishScan flushes the batch and leaves the k nearest nodes in s.hits, sorted.
func (s *searcher) finishScan(k int) {
	s.flushBatch(k)
	s.truncateHits(k)
}

func (s *searcher) truncateHits(k int) {
	if k > maxSortedHits {
		slices.Sort(s.hits)
		s.hits = slices.Compact(s.hits)
		s.hits = s.hits[:min(k, len(s.hits))]
	}
}
