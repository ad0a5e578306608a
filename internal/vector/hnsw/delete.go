package hnsw

import "slices"

// Delete removes a vector. Searches that are already running may still return it.
func (g *Graph) Delete(n Node) {
	g.remove(n)
	// Trim only after remove has returned. remove counts as a running search, so it would keep the node from being
	// freed.
	g.trimStep()
}

// remove unlinks a node from the graph and retires it, so that it is freed once running searches have ended.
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
		g.pending.remove(n)
		delete(g.efByNode, n)
	}
	for level := int(flags & levelBits); level >= 0; level-- {
		g.repairNeighbors(s, n, level)
	}
	if entry, _ := g.entry.get(); entry == n {
		g.replaceEntryPoint(s.view, n)
	}
	g.store.nodes.retire(uint32(n))
	g.retired = append(g.retired, retired{n, epoch.Add(1)})
}

// repairNeighbors removes n from the link lists of its neighbors on a level, and links these neighbors to each other to
// replace the paths through n. The links of n stay in place for searches that are currently at n.
func (g *Graph) repairNeighbors(s *searcher, n Node, level int) {
	neighbors := s.view.neighbors(nil, n, level)
	for _, m := range neighbors {
		g.preserve(m)
		removeLink(s.view.links(m, level), n)
	}
	orphans := neighbors
	if level == 0 {
		if heir := s.view.linkedDuplicate(n); heir != 0 {
			orphans = g.inherit(s.view, heir, slices.Clone(neighbors))
		}
	}
	for _, m := range orphans {
		g.linkNearest(s, m, neighbors, level)
	}
	if level == 0 {
		for _, m := range neighbors {
			if s.view.links(m, 0)[0] == 0 {
				g.requeue(s.view, m)
			}
		}
	}
}

// requeue adds a node that has lost all its links to the pending queue, so that it is linked again. It does nothing if
// the node is already pending. If the node is the entry point, requeue chooses another one.
func (g *Graph) requeue(v *view, n Node) {
	x := v.state(n)
	if x.load()&linked == 0 {
		return
	}
	x.store(x.load() &^ linked)
	g.pending.add(n)
	if entry, _ := g.entry.get(); entry == n {
		g.replaceEntryPoint(v, n)
	}
}

// linkNearest links m to the nearest of the candidates that has a free link and is not yet a neighbor of m.
func (g *Graph) linkNearest(s *searcher, m Node, candidates []Node, level int) {
	links := s.view.links(m, level)
	have := links[:degree(links)]
	if len(have) == len(links) {
		return
	}
	for _, other := range candidates {
		otherLinks := s.view.links(other, level)
		if other != m && otherLinks[len(otherLinks)-1] == 0 && !slices.Contains(have, uint32(other)) {
			s.collect(other)
		}
	}
	nearest := ^candidate(0)
	nodes, distances := s.computeDistances(s.view.vector(m))
	for i, d := range distances {
		nearest = min(nearest, candidateOf(d, nodes[i]))
	}
	if len(nodes) > 0 {
		g.addLink(s.view, m, nearest.node(), level)
	}
}

// replaceEntryPoint chooses a new entry point, which must be a linked node. It prefers a neighbor of the old entry
// point, on the highest level that has one, and falls back to a node on the graph's highest level.
func (g *Graph) replaceEntryPoint(v *view, old Node) {
	for level := int(v.state(old).load() & levelBits); level >= 0; level-- {
		if n := Node(v.links(old, level)[0]); n != 0 && v.state(n).load()&linked != 0 {
			g.entry.set(n, int(v.state(n).load()&levelBits))
			return
		}
	}
	g.entry.set(0, 0)
	for n := Node(1); uint32(n) < v.slots; n++ {
		if f := v.state(n).load(); f&alive != 0 && f&linked != 0 {
			if entry, level := g.entry.get(); entry == 0 || int(f&levelBits) > level {
				g.entry.set(n, int(f&levelBits))
			}
		}
	}
}
