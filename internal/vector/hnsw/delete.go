package hnsw

import "slices"

// Delete removes a vector. Searches that have begun before may still find it.
func (g *Graph) Delete(n Node) {
	g.remove(n)
	g.trimStep() // once remove has left the graph, or its searcher would keep the node from being freed
}

// remove takes a node out of the graph and retires it.
func (g *Graph) remove(n Node) {
	s := g.enter()
	if s == nil {
		return
	}
	defer s.leave()
	g.mu.Lock()
	defer g.mu.Unlock()
	s.refresh(g)
	x := s.view.state(n)
	flags := x.load()
	g.preserve(n)
	x.store(flags &^ alive)
	g.count.Add(-1)
	g.store.levels[flags&levelBits]--
	if flags&linked == 0 {
		g.waiting.remove(n)
		delete(g.efforts, n)
	}
	for level := int(flags & levelBits); level >= 0; level-- {
		g.bridge(s, n, level)
	}
	if entry, _ := g.entry.get(); entry == n {
		g.findEntry(s.view, n)
	}
	g.retired = append(g.retired, retired{n, clock.Add(1)})
}

// bridge takes a node out of its neighbours' links and links these with each other where the way led over the node. The
// node's own links stay for the searches that are there.
func (g *Graph) bridge(s *searcher, n Node, level int) {
	near := s.view.neighbours(nil, n, level)
	for _, m := range near {
		g.preserve(m)
		removeLink(s.view.links(m, level), n)
	}
	unbridged := near
	if level == 0 {
		if heir := s.view.linkedDuplicate(n); heir != 0 {
			unbridged = g.inherit(s.view, heir, slices.Clone(near))
		}
	}
	for _, m := range unbridged {
		g.linkNearest(s, m, near, level)
	}
	if level == 0 {
		for _, m := range near {
			if s.view.links(m, 0)[0] == 0 {
				g.wait(s.view, m)
			}
		}
	}
}

// wait has a node that has lost all links wait for others, unless it does already. No search can begin there.
func (g *Graph) wait(v *view, n Node) {
	x := v.state(n)
	if x.load()&linked == 0 {
		return
	}
	x.store(x.load() &^ linked)
	g.waiting.add(n)
	if entry, _ := g.entry.get(); entry == n {
		g.findEntry(v, n)
	}
}

// linkNearest links m with the nearest of some nodes that has room and is not linked with m yet.
func (g *Graph) linkNearest(s *searcher, m Node, others []Node, level int) {
	links := s.view.links(m, level)
	have := links[:degree(links)]
	if len(have) == len(links) {
		return
	}
	for _, other := range others {
		theirs := s.view.links(other, level)
		if other != m && theirs[len(theirs)-1] == 0 && !slices.Contains(have, uint32(other)) {
			s.collect(other)
		}
	}
	nearest := ^candidate(0)
	nodes, distances := s.measure(s.view.vector(m))
	for i, d := range distances {
		nearest = min(nearest, candidateOf(d, nodes[i]))
	}
	if len(nodes) > 0 {
		g.join(s.view, m, nearest.node(), level)
	}
}

// findEntry finds another node for searches to begin with: a neighbour of the old one on the highest level that it had
// any, or else any node of the highest level. It must have links.
func (g *Graph) findEntry(v *view, old Node) {
	for level := int(v.state(old).load() & levelBits); level >= 0; level-- {
		if n := Node(v.links(old, level)[0]); n != 0 && v.state(n).load()&linked != 0 {
			g.entry.set(n, int(v.state(n).load()&levelBits))
			return
		}
	}
	g.entry.set(0, 0)
	for n := Node(1); uint32(n) < v.places; n++ {
		if f := v.state(n).load(); f&alive != 0 && f&linked != 0 {
			if entry, level := g.entry.get(); entry == 0 || int(f&levelBits) > level {
				g.entry.set(n, int(f&levelBits))
			}
		}
	}
}
