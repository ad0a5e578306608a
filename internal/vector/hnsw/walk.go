package hnsw

import (
	"slices"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/prefetch"
)

// descend goes down from the graph's entry to a level, by the nearest node of each, and leaves that in the queue, where
// there is nothing if the graph has no links yet.
func (s *searcher) descend(g *Graph, to int) (top int) {
	s.queue = s.queue[:0]
	entry, top := g.entry.get()
	if entry == 0 || uint32(entry) >= s.view.places {
		return -1
	}
	s.collect(entry)
	_, d := s.measureNear()
	s.queue = append(s.queue, candidateOf(d[0], entry))
	for level := top; level > to; level-- {
		s.walk(level, 1)
	}
	return top
}

// walk looks on one level for the nodes nearest to the query, starting with those in the queue, and leaves as many of
// them there as effort says.
func (s *searcher) walk(level, effort int) {
	s.forget()
	for i, c := range s.queue {
		s.queue[i] = c &^ followed
		s.see(c.node())
	}
	s.goOn(level, effort)
}

// A walk follows the links of several nodes in one step, so that their waits for memory overlap: of one more for each
// effortAbreast of its effort. It then follows a few that it would have left out, and finds a little more.
const (
	effortAbreast = 25
	mostAbreast   = 4
)

// goOn follows the links of the nodes in the queue, the nearest first, until that was done for all.
func (s *searcher) goOn(level, effort int) {
	abreast := min(1+effort/effortAbreast, mostAbreast)
	for next, step := 0, 1; next < len(s.queue); step++ {
		if step%(restEvery/32/mostAbreast) == 0 && s.interrupted() {
			return
		}
		for taken := 0; taken < abreast && next < len(s.queue); next++ {
			if c := s.queue[next]; c&followed == 0 {
				s.queue[next] |= followed
				s.meet(s.view.links(c.node(), level))
				taken++
			}
		}
		s.seen = append(s.seen, s.near...)
		nodes, distances := s.measureNear()
		if s.remembers {
			for i, d := range distances {
				s.met = append(s.met, candidateOf(d, nodes[i]))
			}
		}
		next = min(next, s.enqueue(nodes, distances, effort))
		if level == 0 {
			s.expect(s.queue[next:], 2*abreast)
		}
	}
}

// expect asks the caches for the links on level 0 of the first n nodes of a queue that were not followed yet.
func (s *searcher) expect(queue []candidate, n int) {
	var room [4 * mostAbreast]unsafe.Pointer
	lines := room[:0]
	for i := 0; i < len(queue) && len(lines) < 2*n; i++ {
		if queue[i]&followed == 0 {
			links := s.view.links(queue[i].node(), 0)
			lines = append(lines, unsafe.Pointer(&links[0]), unsafe.Pointer(&links[len(links)/2]))
		}
	}
	prefetch.Lines(lines)
}

// meet adds those neighbours of a node to s.near that the walk has not seen yet, and marks them.
func (s *searcher) meet(links []uint32) {
	had := len(s.near)
	s.near = slices.Grow(s.near, len(links))
	s.near = s.near[:had+markNew(s.near[had:had+len(links)], links, s.marks, s.view.places)]
}

// markNew marks the nodes of some links, puts those into fresh that had no mark, and returns how many these are. Nodes
// from places on are younger than the search. Inside its caller the loop would not have enough registers.
//
//go:noinline
func markNew(fresh []Node, links []uint32, marks []uint64, places uint32) (n int) {
	fresh = fresh[:len(links)]
	for i := range links {
		other := atomic.LoadUint32(&links[i])
		if other == 0 {
			break
		}
		if other < places {
			before := marks[other/64]
			after := before | 1<<(other%64)
			marks[other/64], fresh[n] = after, Node(other)
			n += btoi(after != before) // half of them are new: the processor could not foretell a jump
		}
	}
	return n
}

// measureNear is measure for the nodes in s.near, by their rough copies if the walk goes by these.
func (s *searcher) measureNear() (nodes []Node, distances []float32) {
	if !s.isRough {
		return s.measure(s.query)
	}
	v := s.view
	s.vectors = v.addresses(s.vectors, s.near, v.stride, v.rough.stride)
	if v.options.Metric == IP {
		s.noteCoarsest(s.vectors)
	}
	return s.measureBy(v.rough, unsafe.Pointer(&s.roughCode[0]))
}

// enqueue puts nodes into the queue that are near enough and returns the first place that changed. The nodes and
// their distances are lost.
func (s *searcher) enqueue(nodes []Node, distances []float32, effort int) (first int) {
	n := len(nodes)
	if len(s.queue) == effort {
		limit := s.queue[effort-1].distance()
		n = 0
		for i, d := range distances { // few are near enough, and the processor could not foretell which
			nodes[n], distances[n] = nodes[i], d
			n += btoi(!(d > limit))
		}
	}
	first = effort
	for i, d := range distances[:n] {
		c, queue := candidateOf(d, nodes[i]), s.queue
		if len(queue) >= effort && c>>32 > queue[effort-1]>>32 {
			continue
		}
		at := rank(queue, c)
		isTie := at > 0 && queue[at-1]>>32 == c>>32 || at < len(queue) && queue[at]>>32 == c>>32
		if isTie && !s.exhaustive && s.hasDuplicateAround(c, at) {
			s.postponeDuplicate(c)
			continue
		}
		if len(queue) >= effort && c>>32 == queue[effort-1]>>32 {
			continue
		}
		s.queue, at = insertAt(queue, at, c, effort)
		first = min(first, at)
	}
	return first
}
