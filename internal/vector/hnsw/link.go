package hnsw

import (
	"slices"
	"sync/atomic"

	"vermilion/internal/base/crash"
)

// Link inserts up to limit pending vectors into the graph. It returns the number still pending, including those that
// other goroutines are linking. Between DeferLinking and RestoreLinks it does nothing.
func (g *Graph) Link(limit int) (left int) {
	if g.deferredFrom.Load() != 0 {
		return 0
	}
	for ; limit > 0; limit-- {
		// enter before dequeuing a node, so that the node's slot cannot be reused if the node is deleted meanwhile
		s := g.enter()
		if s == nil {
			return 0
		}
		if !g.linkOne(s) {
			break
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pending.len()
}

// OnLinkPanic makes Link recover from a panic and pass the panic to handler, which runs without locks. The links may be
// inconsistent afterwards, so this is only for a graph that its owner can discard. Call it before the first Add.
func (g *Graph) OnLinkPanic(handler func(*crash.Panic)) { g.onPanic = handler }

// linkOne links the next pending vector and releases s. It reports whether there was such a vector.
func (g *Graph) linkOne(s *searcher) (linked bool) {
	defer s.leave()
	if g.onPanic != nil {
		defer g.recoverLink()
	}
	n, ef := g.takePending()
	if n == 0 {
		return false
	}
	s.refresh(g)
	s.link(g, n, ef)
	return true
}

// recoverLink is deferred by linkOne. After a panic it clears the pending queue; otherwise writers would wait forever
// for the queue to drain.
func (g *Graph) recoverLink() {
	reason := recover()
	if reason == nil {
		return
	}
	g.onPanic(crash.Recovered(reason))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pending.reset()
}

// takePending dequeues the next node to link and returns it with its efConstruction. n is 0 if there is none.
func (g *Graph) takePending() (n Node, ef int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n = g.pending.take()
	ef, hasOverride := g.efByNode[n]
	if !hasOverride {
		return n, min(g.Options().EFConstruction, maxEFConstruction)
	}
	delete(g.efByNode, n)
	return n, ef
}

// refresh switches the searcher to the graph's current view.
func (s *searcher) refresh(g *Graph) {
	s.view = g.store.view.Load()
	if n := int(s.view.slots)/64 + 1; n > len(s.visited) {
		s.visited = make([]uint64, n+n/4)
	}
}

// link inserts n into the graph (INSERT, algorithm 1 of the HNSW paper). It selects neighbors on each level without the
// lock, then takes the lock to create the links.
func (s *searcher) link(g *Graph, n Node, ef int) {
	level := int(s.view.state(n).load() & levelBits)
	s.exhaustive = g.Len() <= s.view.options.M/2+1
	for done := false; !done; {
		s.query = s.view.vector(n)
		top := s.descend(g, level)
		for l := range s.chosen {
			s.chosen[l] = s.chosen[l][:0]
		}
		for l := min(level, top); l >= 0; l-- {
			s.searchLevelQuantized(l, ef)
			s.chosen[l] = s.selectNeighbors(s.chosen[l], n, l)
		}
		duplicate := Node(0)
		if !s.exhaustive {
			duplicate = s.queuedDuplicate(n)
		}
		done = g.connectAll(s, n, duplicate, level, top)
	}
}

// choice is a selected neighbor. If the neighbor's link list is full, victim is the node to evict from that list;
// otherwise victim is 0.
type choice struct {
	candidate
	victim Node
}

// selectNeighbors picks the neighbors of n on a level from the queue and appends them to chosen, which must be empty.
// It uses the diversity heuristic (algorithm 4 of the paper): candidates are taken nearest first, and a candidate is
// skipped if it is nearer to an already selected neighbor than to n. On level 0 it selects at most 1.5*M of the 2*M
// possible neighbors, to leave space for later nodes. In a very small graph it selects all nodes, as Redis does.
//
// Near-duplicates of n get only a few links and do not exclude other candidates. Otherwise a large group of
// near-duplicates would link only to each other, and a search could not leave the group.
func (s *searcher) selectNeighbors(chosen []choice, n Node, level int) []choice {
	limit, duplicates := s.view.options.M, 0
	if level == 0 {
		limit += limit / 2
	}
	s.collect(n)
	_, distances := s.computeDistances(s.query)
	selfDistance := distances[0] // copied, because the next computeDistances overwrites the slice
	for _, c := range s.queue {
		c &^= expanded
		m := c.node()
		if m == n {
			continue
		}
		if s.view.isNearDuplicate(selfDistance, c) {
			if links := s.view.links(m, level); duplicates < limit/3 && degree(links) < len(links) {
				chosen = append(chosen, choice{c, 0})
				duplicates++
			}
			continue
		}
		if !s.exhaustive && s.hasNearer(m, c, chosen[duplicates:]) {
			continue
		}
		if victim, ok := s.findVictim(m, c, level, s.view.options.M/2); ok {
			chosen = append(chosen, choice{c, victim})
		}
		if len(chosen) == limit {
			break
		}
	}
	return chosen
}

// epsilon is an upper bound on the rounding difference between two computations of a cosine distance.
const epsilon = 1e-6

// isNearDuplicate reports whether candidate c equals the query node up to rounding. selfDistance is the distance from
// the query node to itself.
func (v *view) isNearDuplicate(selfDistance float32, c candidate) bool {
	switch d := c.distance(); v.options.Metric {
	case L2:
		return d == 0
	case IP:
		// under the inner product, a longer vector can be nearer than an identical one, so also check that c is not
		// shorter than the query
		return d <= selfDistance+epsilon && v.distance(c.node(), v.vector(c.node())) >= selfDistance-epsilon
	default:
		return d < selfDistance+epsilon
	}
}

// hasNearer reports whether m is nearer to any of the selected neighbors than to the query. c holds the distance from m
// to the query.
func (s *searcher) hasNearer(m Node, c candidate, chosen []choice) bool {
	for _, other := range chosen {
		s.collect(other.node())
	}
	_, distances := s.computeDistances(s.view.vector(m))
	return slices.ContainsFunc(distances, func(d float32) bool { return d < c.distance() })
}

// findVictim returns the neighbor that m can drop in favor of newcomer. Among the neighbors of m that have more than
// minDegree links, it picks the farthest, provided that newcomer is nearer. If m has a free link, findVictim returns 0
// and true.
func (s *searcher) findVictim(m Node, newcomer candidate, level, minDegree int) (victim Node, ok bool) {
	links := s.view.links(m, level)
	if degree(links) < len(links) {
		return 0, true
	}
	for i := range links {
		if other := atomic.LoadUint32(&links[i]); other != 0 && other < s.view.slots {
			s.collect(Node(other))
		}
	}
	worst := candidate(0)
	nodes, distances := s.computeDistances(s.view.vector(m))
	for i, d := range distances {
		c := candidateOf(d, nodes[i])
		if c > max(newcomer, worst) && degree(s.view.links(nodes[i], level)) > minDegree {
			worst = c
		}
	}
	return worst.node(), worst != 0
}

// connectAll takes the lock and links n to its duplicate, if it has one, or else to the selected neighbors. It returns
// false if the search must be repeated, because the graph was empty when the search started but no longer is.
func (g *Graph) connectAll(s *searcher, n, duplicate Node, nodeLevel, top int) (done bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s.refresh(g)
	x := s.view.state(n)
	if x.load()&alive == 0 {
		return true
	}
	entry, highest := g.entry.get()
	if entry != 0 && top < 0 {
		return false
	}
	if duplicate != 0 && s.view.isUnlinked(n) && g.chain(s, n, duplicate) {
		nodeLevel = 0
	} else {
		for level, neighbors := range s.chosen {
			for _, c := range neighbors {
				g.connect(s, n, c, level)
			}
		}
	}
	links := s.view.links(n, 0)
	for i := 0; i < len(s.queue) && links[0] == 0; i++ {
		g.forceLink(s, n, s.queue[i].node())
	}
	g.pending.remove(n)
	if entry != 0 && links[0] == 0 { // all candidate neighbors have been deleted meanwhile, so queue n again
		g.pending.add(n)
		return true
	}
	if entry == 0 || nodeLevel > highest {
		g.entry.set(n, nodeLevel)
	}
	x.store(x.load() | linked)
	return true
}

// connect links n to a selected neighbor. It validates the choice again, because the graph may have changed since the
// search.
func (g *Graph) connect(s *searcher, n Node, c choice, level int) {
	m := c.node()
	if !s.view.has(m, level) {
		return
	}
	links, nodeLinks := s.view.links(m, level), s.view.links(n, level)
	if slices.Contains(links, uint32(n)) || degree(nodeLinks) == len(nodeLinks) {
		return
	}
	if degree(links) == len(links) {
		victim := c.victim
		ok := true
		minDegree := s.view.options.M / 2
		if !slices.Contains(links, uint32(victim)) || degree(s.view.links(victim, level)) <= minDegree {
			if victim, ok = s.findVictim(m, c.candidate, level, minDegree); !ok {
				return
			}
		}
		g.disconnect(s.view, m, victim, level)
	}
	g.addLink(s.view, n, m, level)
}

// forceLink gives n a level-0 link to m, or failing that to a neighbor of m, because n would otherwise be unreachable.
// Unlike connect, it may evict a neighbor of m that is nearer than n or has few links.
func (g *Graph) forceLink(s *searcher, n, m Node) {
	if m == n || !s.view.has(m, 0) {
		return
	}
	links := s.view.links(m, 0)
	if victim, ok := s.findVictim(m, 0, 0, 1); !ok {
		m = Node(links[0]) // every neighbor of m has m as its only link, so this one has a free link
	} else if victim != 0 {
		g.disconnect(s.view, m, victim, 0)
	}
	g.addLink(s.view, n, m, 0)
}

// degree returns the number of links in use. Used links precede unused ones, so it uses binary search.
func degree(links []uint32) (n int) {
	for left := len(links); left > 0; {
		half := (left + 1) / 2
		if atomic.LoadUint32(&links[n+half-1]) != 0 {
			n += half
		}
		left -= half
	}
	return n
}

// addLink links a and b in both directions. Both must have a free link.
func (g *Graph) addLink(v *view, a, b Node, level int) {
	g.preserve(a)
	g.preserve(b)
	to, from := v.links(a, level), v.links(b, level)
	atomic.StoreUint32(&to[degree(to)], uint32(b))
	atomic.StoreUint32(&from[degree(from)], uint32(a))
}

// disconnect removes the link between a and b in both directions.
func (g *Graph) disconnect(v *view, a, b Node, level int) {
	g.preserve(a)
	g.preserve(b)
	removeLink(v.links(a, level), b)
	removeLink(v.links(b, level), a)
}

// removeLink removes the link to target by overwriting it with the last link. A concurrent search may see the last link
// twice, but never a gap.
func removeLink(links []uint32, target Node) {
	i, last := slices.Index(links, uint32(target)), degree(links)-1
	atomic.StoreUint32(&links[i], links[last])
	atomic.StoreUint32(&links[last], 0)
}
