package hnsw

import (
	"slices"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
)

// descend searches greedily from the entry point down to targetLevel, and leaves the nearest node found in the queue.
// It returns the top level of the graph, or -1 with an empty queue if the graph has no entry point.
func (s *searcher) descend(g *Graph, targetLevel int) (top int) {
	s.queue = s.queue[:0]
	entry, top := g.entry.get()
	if entry == 0 || uint32(entry) >= s.view.slots {
		return -1
	}
	s.collect(entry)
	_, d := s.computeQueryDistances()
	s.queue = append(s.queue, candidateOf(d[0], entry))
	for level := top; level > targetLevel; level-- {
		s.searchLevel(level, 1)
	}
	return top
}

// searchLevel runs a beam search on one level (SEARCH-LAYER, algorithm 2 of the HNSW paper). It starts from the nodes
// in the queue and leaves the ef nearest nodes there.
func (s *searcher) searchLevel(level, ef int) {
	s.resetVisited()
	for i, c := range s.queue {
		s.queue[i] = c &^ expanded
		s.visit(c.node())
	}
	s.expandQueue(level, ef)
}

// A search expands several nodes per step, so that their cache misses overlap. The number is 1 + ef/efPerParallel, up
// to maxParallel. As a side effect, the search expands a few nodes that a sequential search would skip, which slightly
// raises recall.
const (
	efPerParallel = 25
	maxParallel   = 4
)

// expandQueue expands the nodes in the queue, nearest first, until all have been expanded.
func (s *searcher) expandQueue(level, ef int) {
	parallel := min(1+ef/efPerParallel, maxParallel)
	for next, step := 0, 1; next < len(s.queue); step++ {
		if step%(pauseEvery/32/maxParallel) == 0 && s.interrupted() {
			return
		}
		for taken := 0; taken < parallel && next < len(s.queue); next++ {
			if c := s.queue[next]; c&expanded == 0 {
				s.queue[next] |= expanded
				s.collectUnvisited(s.view.links(c.node(), level))
				taken++
			}
		}
		s.visitedNodes = append(s.visitedNodes, s.batch...)
		nodes, distances := s.computeQueryDistances()
		if s.keepHistory {
			for i, d := range distances {
				s.history = append(s.history, candidateOf(d, nodes[i]))
			}
		}
		next = min(next, s.enqueue(nodes, distances, ef))
		if level == 0 {
			s.prefetchLinks(s.queue[next:], 2*parallel)
		}
	}
}

// prefetchLinks prefetches the level-0 links of the first n unexpanded nodes of queue.
func (s *searcher) prefetchLinks(queue []candidate, n int) {
	var buf [4 * maxParallel]unsafe.Pointer
	lines := buf[:0]
	for i := 0; i < len(queue) && len(lines) < 2*n; i++ {
		if queue[i]&expanded == 0 {
			links := s.view.links(queue[i].node(), 0)
			lines = append(lines, unsafe.Pointer(&links[0]), unsafe.Pointer(&links[len(links)/2]))
		}
	}
	prefetch.Lines(lines)
}

// collectUnvisited adds the unvisited nodes in links to the batch and marks them as visited.
func (s *searcher) collectUnvisited(links []uint32) {
	prevLen := len(s.batch)
	s.batch = slices.Grow(s.batch, len(links))
	s.batch = s.batch[:prevLen+markNew(s.batch[prevLen:prevLen+len(links)], links, s.visited, s.view.slots)]
}

// markNew marks the nodes in links as visited, writes the previously unvisited ones to dst, and returns their number.
// It skips nodes >= numSlots, which were added after the search started. It is not inlined, because the loop would run
// out of registers in its caller.
//
//go:noinline
func markNew(dst []Node, links []uint32, visited []uint64, numSlots uint32) (n int) {
	dst = dst[:len(links)]
	for i := range links {
		other := atomic.LoadUint32(&links[i])
		if other == 0 {
			break
		}
		if other < numSlots {
			before := visited[other/64]
			after := before | 1<<(other%64)
			visited[other/64], dst[n] = after, Node(other)
			n += boolToInt(after != before) // a branch would be unpredictable, because about half of the nodes are new
		}
	}
	return n
}

// computeQueryDistances is computeDistances for the query. It uses the quantized copies if useQuantized is set.
func (s *searcher) computeQueryDistances() (nodes []Node, distances []float32) {
	if !s.useQuantized {
		return s.computeDistances(s.query)
	}
	v := s.view
	s.vectors = v.addresses(s.vectors, s.batch, v.stride, v.quantized.stride)
	if v.options.Metric == IP {
		s.trackMaxScale(s.vectors)
	}
	return s.computeDistancesIn(v.quantized, unsafe.Pointer(&s.quantizedQuery[0]))
}

// enqueue inserts the nodes that are near enough into the queue, and returns the first position that changed. It
// overwrites nodes and distances.
func (s *searcher) enqueue(nodes []Node, distances []float32, ef int) (first int) {
	n := len(nodes)
	if len(s.queue) == ef {
		limit := s.queue[ef-1].distance()
		n = 0
		for i, d := range distances { // branch-free filter: few nodes pass, and a branch would be unpredictable
			nodes[n], distances[n] = nodes[i], d
			n += boolToInt(!(d > limit))
		}
	}
	first = ef
	for i, d := range distances[:n] {
		c, queue := candidateOf(d, nodes[i]), s.queue
		if len(queue) >= ef && c>>32 > queue[ef-1]>>32 {
			continue
		}
		at := rank(queue, c)
		isTie := (at > 0 && queue[at-1]>>32 == c>>32) || (at < len(queue) && queue[at]>>32 == c>>32)
		if isTie && !s.exhaustive && s.hasDuplicateAround(c, at) {
			s.postponeDuplicate(c)
			continue
		}
		if len(queue) >= ef && c>>32 == queue[ef-1]>>32 {
			continue
		}
		s.queue, at = insertAt(queue, at, c, ef)
		first = min(first, at)
	}
	return first
}
