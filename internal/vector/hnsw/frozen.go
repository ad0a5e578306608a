package hnsw

import (
	"slices"
)

// SavedNode is the serialized form of a node.
type SavedNode struct {
	ID     uint64     // unique within the graph; Frozen uses the Node number
	Vector []byte     // as returned by Raw
	Scale  float32    // as returned by Raw
	Norm   float32    // Euclidean norm of the vector as it was added
	Links  [][]uint64 // neighbor IDs by level, starting at level 0
}

// Frozen is a copy-on-write snapshot of a graph, which can be read slowly while the graph changes. Before a writer
// changes a node that has not been read, it copies the node's links, so that the snapshot's links stay bidirectional.
// The slots of unread nodes are not reused.
//
// A saved file must have links for all vectors, but Freeze must return quickly, so it cannot wait until the pending
// vectors (added but not yet linked) have been linked. The Frozen therefore links these vectors itself, in its private
// copies of the link lists; see LinkNext.
type Frozen struct {
	g      *Graph
	len    int
	next   Node              // first unread node
	end    Node              // first slot that had never been used at the time of Freeze
	copied map[Node][][]Node // copied links of changed nodes; nil for nodes added after Freeze

	pending   []Node // nodes that were pending at the time of Freeze
	numLinked int    // number of pending nodes that LinkNext has processed
}

// Freeze returns a snapshot of the graph. Until it is closed, the graph retains the memory of most deleted vectors.
func (g *Graph) Freeze() *Frozen {
	g.mu.Lock()
	defer g.mu.Unlock()
	f := &Frozen{g: g, len: g.Len(), next: 1, end: g.store.next, copied: map[Node][][]Node{}}
	for n := range g.pending.all() {
		if len(f.pending) == maxFrozenPending {
			break
		}
		f.pending = append(f.pending, n)
	}
	g.frozen = append(g.frozen, f)
	return f
}

// maxFrozenPending is the maximum number of pending vectors that a Frozen links. Any further ones are saved without
// links. A graph has that many only after loading a file without links, or after a large transaction.
const maxFrozenPending = 10 * maxPending

// LinkNext links one of the vectors that were pending at the time of Freeze, which costs about one search. It returns
// false if none was left. The first call of Frozen.Next links all remaining vectors at once, so a latency-sensitive
// reader should first call LinkNext until it returns false.
func (f *Frozen) LinkNext() (more bool) {
	if f.numLinked == len(f.pending) {
		return false
	}
	if s := f.g.enter(); s != nil { // nil if the graph is closed; its vectors are no longer needed then
		f.link(s, f.pending[f.numLinked])
		s.leave()
	}
	f.numLinked++
	return true
}

// link links the pending node n within the snapshot. To keep the snapshot connected, the candidates are the nodes that
// were linked at the time of Freeze and the pending nodes processed before n.
func (f *Frozen) link(s *searcher, n Node) {
	if f.chain(s.view, n) {
		return
	}
	o := &s.view.options
	s.query = s.view.vector(n)
	s.descend(f.g, 0)
	s.searchLevel(0, o.EFConstruction)
	f.g.mu.Lock()
	s.queue = slices.DeleteFunc(s.queue, func(c candidate) bool {
		return !f.isUnread(c.node()) || slices.Contains(f.pending, c.node())
	})
	f.g.mu.Unlock()
	for _, m := range f.pending[:f.numLinked] {
		s.collect(m)
	}
	nodes, distances := s.computeDistances(s.query)
	s.enqueue(nodes, distances, o.EFConstruction)
	chosen := s.chosen[0][:0]
	for _, c := range s.queue {
		if len(chosen) < o.M && !s.hasNearer(c.node(), c, chosen) {
			chosen = append(chosen, choice{candidate: c &^ expanded})
		}
	}
	s.chosen[0] = chosen

	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	nodeLinks := f.copyLinks(n)
	for _, c := range chosen {
		if otherLinks := f.copyLinks(c.node()); len(otherLinks[0]) < 2*o.M {
			f.addLink(nodeLinks, otherLinks, n, c.node())
		}
	}
	// If all chosen neighbors are full, exceed the link limit rather than leave n unreachable. Redis accepts files in
	// which a node has up to 50% more links than the limit.
	for _, c := range chosen {
		if otherLinks := f.copyLinks(c.node()); len(nodeLinks[0]) == 0 && len(otherLinks[0]) < 3*o.M {
			f.addLink(nodeLinks, otherLinks, n, c.node())
		}
	}
}

// chain links the pending node n to its most recently processed duplicate, and reports whether it did.
func (f *Frozen) chain(v *view, n Node) bool {
	for _, m := range slices.Backward(f.pending[:f.numLinked]) {
		if v.isDuplicate(n, m) {
			f.g.mu.Lock()
			defer f.g.mu.Unlock()
			nodeLinks, otherLinks := f.copyLinks(n), f.copyLinks(m)
			if len(otherLinks[0]) >= 2*v.options.M || slices.Contains(nodeLinks[0], m) {
				return false
			}
			f.addLink(nodeLinks, otherLinks, n, m)
			return true
		}
	}
	return false
}

func (f *Frozen) addLink(linksA, linksB [][]Node, a, b Node) {
	linksA[0], linksB[0] = append(linksA[0], b), append(linksB[0], a)
}

// copyLinks returns the snapshot's private, mutable copy of the links of an unread node, creating it if needed.
func (f *Frozen) copyLinks(n Node) [][]Node {
	links, kept := f.copied[n]
	if !kept {
		links = f.g.linksOf(n)
		f.copied[n] = links
	}
	return links
}

// preserve must be called before the links of n change. It copies them for each Frozen that has not read n.
func (g *Graph) preserve(n Node) {
	for _, f := range g.frozen {
		if n >= f.next && n < f.end {
			f.copyLinks(n)
		}
	}
}

func (g *Graph) linksOf(n Node) [][]Node {
	v := g.store.view.Load()
	links := make([][]Node, 1+v.level(n))
	for level := range links {
		links[level] = v.neighbors(nil, n, level)
	}
	return links
}

// noteAdded records that n was added after Freeze.
func (f *Frozen) noteAdded(n Node) {
	if n >= f.next && n < f.end {
		f.copied[n] = nil
	}
}

// isUnread reports whether any Frozen has yet to read n.
func (g *Graph) isUnread(n Node) bool {
	return slices.ContainsFunc(g.frozen, func(f *Frozen) bool { return f.isUnread(n) })
}

func (f *Frozen) isUnread(n Node) bool {
	if n < f.next || n >= f.end {
		return false
	}
	links, changed := f.copied[n]
	if changed {
		return links != nil
	}
	return f.g.store.view.Load().state(n).load()&alive != 0
}

// Len returns the number of vectors in the snapshot.
func (f *Frozen) Len() int { return f.len }

// Next fills s with the next node, in ascending order, and reports whether there was one. It reuses the slices of s, so
// their contents are valid only until the next call.
func (f *Frozen) Next(s *SavedNode) bool {
	for f.LinkNext() {
	}
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	for ; f.next < f.end; f.next++ {
		if !f.isUnread(f.next) {
			continue
		}
		n := f.next
		links, changed := f.copied[n]
		if !changed {
			links = f.g.linksOf(n)
		}
		v := f.g.store.view.Load()
		s.ID, s.Norm = uint64(n), v.state(n).norm
		s.Vector, s.Scale = append(s.Vector[:0], v.raw(n)...), v.scaleOf(n)
		s.Links = slices.Grow(s.Links[:0], len(links))[:len(links)]
		for level, neighbors := range links {
			s.Links[level] = s.Links[level][:0]
			for _, m := range neighbors {
				s.Links[level] = append(s.Links[level], uint64(m))
			}
		}
		delete(f.copied, n)
		f.next++
		return true
	}
	return false
}

// IsUnread reports whether n is in the snapshot and has not been read yet. If so, a caller that deletes n must first
// copy any data that it associates with n, because Next will still return n.
func (f *Frozen) IsUnread(n Node) bool {
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	return f.isUnread(n)
}

// Close releases the snapshot. It may be called before all nodes have been read.
func (f *Frozen) Close() {
	f.g.mu.Lock()
	f.g.frozen = slices.DeleteFunc(f.g.frozen, func(o *Frozen) bool { return o == f })
	f.g.mu.Unlock()
	if f.g.closed.Load() {
		f.g.release()
	}
}
