package hnsw

import (
	"slices"
	"sync/atomic"

	"vermilion/internal/base/crash"
)

// Link links as many of the vectors that wait for it as most says, and returns how many are left, those included that
// others are linking at this moment. Before Relink it does nothing.
func (g *Graph) Link(most int) (left int) {
	if g.postponed.Load() != 0 {
		return 0
	}
	for ; most > 0; most-- {
		s := g.enter() // before it takes a node, so that the node's place stays its own
		if s == nil {
			return 0
		}
		if !g.linkOne(s) {
			break
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.waiting.left()
}

// OnLinkPanic makes Link recover from a panic and call failed with it, without holding a lock. The links may be
// inconsistent afterwards, so this is only for a graph that its owner can discard. Call it before the first Add.
func (g *Graph) OnLinkPanic(failed func(*crash.Panic)) { g.onPanic = failed }

// linkOne links the next waiting vector and ends the search s. It reports whether it has linked one.
func (g *Graph) linkOne(s *searcher) (linked bool) {
	defer s.leave()
	if g.onPanic != nil {
		defer g.recoverLink()
	}
	n, effort := g.takeWaiting()
	if n == 0 {
		return false
	}
	s.refresh(g)
	s.link(g, n, effort)
	return true
}

// recoverLink is deferred by linkOne. After a panic it empties the backlog, or writers would wait for it forever.
func (g *Graph) recoverLink() {
	reason := recover()
	if reason == nil {
		return
	}
	g.onPanic(crash.Recovered(reason))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting.forget()
}

// takeWaiting returns the next node to link, or 0, and the effort of the search for its neighbours.
func (g *Graph) takeWaiting() (n Node, effort int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n = g.waiting.take()
	effort, own := g.efforts[n]
	if !own {
		return n, min(g.Options().EFConstruction, mostEffort)
	}
	delete(g.efforts, n)
	return n, effort
}

// refresh has the search see what the graph has now.
func (s *searcher) refresh(g *Graph) {
	s.view = g.store.view.Load()
	if n := int(s.view.places)/64 + 1; n > len(s.marks) {
		s.marks = make([]uint64, n+n/4)
	}
}

// link finds neighbours for a node on each of its levels, without the lock, and then links them.
func (s *searcher) link(g *Graph, n Node, effort int) {
	level := int(s.view.state(n).load() & levelBits)
	s.exhaustive = g.Len() <= s.view.options.M/2+1
	for done := false; !done; {
		s.query = s.view.vector(n)
		top := s.descend(g, level)
		for l := range s.chosen {
			s.chosen[l] = s.chosen[l][:0]
		}
		for l := min(level, top); l >= 0; l-- {
			s.walkQuickly(l, effort)
			s.chosen[l] = s.choose(s.chosen[l], n, l)
		}
		duplicate := Node(0)
		if !s.exhaustive {
			duplicate = s.queuedDuplicate(n)
		}
		done = g.connectAll(s, n, duplicate, level, top)
	}
}

// choice is a node to be linked with another one, and the neighbour that it gives up for that, or 0.
type choice struct {
	candidate
	victim Node
}

// choose appends those of the queue to chosen, which is empty, that are to be neighbours of n on a level: the nearest
// first, and none that is nearer to one that was taken than to n, because the way leads over that one. So there are
// neighbours in each direction. On level 0 they are three quarters of what has room, so that some is left for nodes
// that come later. In a graph of a few nodes all are chosen, as in Redis.
//
// Vectors that are the same as n but for rounding show no direction. They get few links and drive nobody away; else a
// thousand of them would know each other only, and a search that comes there would not get out again.
func (s *searcher) choose(chosen []choice, n Node, level int) []choice {
	most, duplicates := s.view.options.M, 0
	if level == 0 {
		most += most / 2
	}
	s.collect(n)
	_, distances := s.measure(s.query)
	own := distances[0] // which the next call of measure overwrites
	for _, c := range s.queue {
		c &^= followed
		m := c.node()
		if m == n {
			continue
		}
		if s.view.areDuplicates(own, c) {
			if links := s.view.links(m, level); duplicates < most/3 && degree(links) < len(links) {
				chosen = append(chosen, choice{c, 0})
				duplicates++
			}
			continue
		}
		if !s.exhaustive && s.hasNearer(m, c, chosen[duplicates:]) {
			continue
		}
		if victim, ok := s.makeRoom(m, c, level, s.view.options.M/2); ok {
			chosen = append(chosen, choice{c, victim})
		}
		if len(chosen) == most {
			break
		}
	}
	return chosen
}

// rounding is more than what two ways to compute an angle differ by.
const rounding = 1e-6

// areDuplicates says whether a node at some distance has the vector of another one, which is so far from itself.
func (v *view) areDuplicates(own float32, c candidate) bool {
	switch d := c.distance(); v.options.Metric {
	case L2:
		return d == 0
	case IP: // a longer vector is nearer than the same one
		return d <= own+rounding && v.distance(c.node(), v.vector(c.node())) >= own-rounding
	default:
		return d < own+rounding
	}
}

// hasNearer says whether m is nearer to one of those that were chosen than c says.
func (s *searcher) hasNearer(m Node, c candidate, chosen []choice) bool {
	for _, other := range chosen {
		s.collect(other.node())
	}
	_, distances := s.measure(s.view.vector(m))
	return slices.ContainsFunc(distances, func(d float32) bool { return d < c.distance() })
}

// makeRoom finds the neighbour that m can give up for another one: the farthest that is farther than that and has more
// than enough links. It is 0 if m has room.
func (s *searcher) makeRoom(m Node, than candidate, level, enough int) (victim Node, ok bool) {
	links := s.view.links(m, level)
	if degree(links) < len(links) {
		return 0, true
	}
	for i := range links {
		if other := atomic.LoadUint32(&links[i]); other != 0 && other < s.view.places {
			s.collect(Node(other))
		}
	}
	worst := candidate(0)
	nodes, distances := s.measure(s.view.vector(m))
	for i, d := range distances {
		c := candidateOf(d, nodes[i])
		if c > max(than, worst) && degree(s.view.links(nodes[i], level)) > enough {
			worst = c
		}
	}
	return worst.node(), worst != 0
}

// connectAll links a node with its duplicate if it has one, or else with those that were chosen for it. It says no if
// another search is needed, because the graph had no links when that for the node began.
func (g *Graph) connectAll(s *searcher, n, duplicate Node, own, top int) (done bool) {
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
		own = 0
	} else {
		for level, near := range s.chosen {
			for _, c := range near {
				g.connect(s, n, c, level)
			}
		}
	}
	links := s.view.links(n, 0)
	for i := 0; i < len(s.queue) && links[0] == 0; i++ {
		g.squeezeIn(s, n, s.queue[i].node())
	}
	g.waiting.remove(n)
	if entry != 0 && links[0] == 0 { // those that were found are deleted
		g.waiting.add(n)
		return true
	}
	if entry == 0 || own > highest {
		g.entry.set(n, own)
	}
	x.store(x.load() | linked)
	return true
}

// connect links n with a node that was chosen for it, unless that has changed meanwhile.
func (g *Graph) connect(s *searcher, n Node, c choice, level int) {
	m := c.node()
	if !s.view.has(m, level) {
		return
	}
	links, own := s.view.links(m, level), s.view.links(n, level)
	if slices.Contains(links, uint32(n)) || degree(own) == len(own) {
		return
	}
	if degree(links) == len(links) {
		victim, ok, enough := c.victim, true, s.view.options.M/2
		if !slices.Contains(links, uint32(victim)) || degree(s.view.links(victim, level)) <= enough {
			if victim, ok = s.makeRoom(m, c.candidate, level, enough); !ok {
				return
			}
		}
		g.disconnect(s.view, m, victim, level)
	}
	g.join(s.view, n, m, level)
}

// squeezeIn links n with m on level 0 although n is farther than all neighbours of m, or these have few links: a node
// without links would not be found.
func (g *Graph) squeezeIn(s *searcher, n, m Node) {
	if m == n || !s.view.has(m, 0) {
		return
	}
	links := s.view.links(m, 0)
	if victim, ok := s.makeRoom(m, 0, 0, 1); !ok {
		m = Node(links[0]) // it has no other link than that with m, and so it has room
	} else if victim != 0 {
		g.disconnect(s.view, m, victim, 0)
	}
	g.join(s.view, n, m, 0)
}

// degree is how many links there are. They come first.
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

// join links two nodes that have room for it.
func (g *Graph) join(v *view, a, b Node, level int) {
	g.preserve(a)
	g.preserve(b)
	to, from := v.links(a, level), v.links(b, level)
	atomic.StoreUint32(&to[degree(to)], uint32(b))
	atomic.StoreUint32(&from[degree(from)], uint32(a))
}

// disconnect takes a link away.
func (g *Graph) disconnect(v *view, a, b Node, level int) {
	g.preserve(a)
	g.preserve(b)
	removeLink(v.links(a, level), b)
	removeLink(v.links(b, level), a)
}

// removeLink has the last link take the place of one. A search may see it twice, but never a hole.
func removeLink(links []uint32, to Node) {
	i, last := slices.Index(links, uint32(to)), degree(links)-1
	atomic.StoreUint32(&links[i], links[last])
	atomic.StoreUint32(&links[last], 0)
}
