package hnsw

import (
	"slices"
)

// SavedNode is all that a file keeps of a node.
type SavedNode struct {
	ID     uint64     // a number of its own; in a Frozen it is that of the Node
	Vector []byte     // as Raw returns it
	Scale  float32    // as Raw returns it
	Norm   float32    // the length of the vector that was added
	Links  [][]uint64 // the neighbours' IDs on each level, the lowest level first
}

// Frozen is a graph as it was at one moment. It may be read slowly while the graph changes: what changes a node that
// was not read yet keeps its links for the reader, so that they stay mutual, and the place of such a node is not used
// again.
//
// A file must have links for all vectors, but whoever freezes a graph can't wait for that. So the vectors that wait to
// be linked at that moment get other links afterwards, which only the Frozen has: see Settle.
type Frozen struct {
	g    *Graph
	len  int
	next Node              // the first that was not read
	end  Node              // the first place that was not in use
	kept map[Node][][]Node // links of nodes that have changed; nil for a node that was not there

	late    []Node // those that waited
	settled int    // how many of them have got links
}

// Freeze returns the present state of the graph, which keeps much of what is deleted until the Frozen is closed.
func (g *Graph) Freeze() *Frozen {
	g.mu.Lock()
	defer g.mu.Unlock()
	f := &Frozen{g: g, len: g.Len(), next: 1, end: g.store.next, kept: map[Node][][]Node{}}
	for n := range g.waiting.all() {
		if len(f.late) == mostLate {
			break
		}
		f.late = append(f.late, n)
	}
	g.frozen = append(g.frozen, f)
	return f
}

// mostLate is how many vectors a Frozen links itself. More wait only if a file has brought them without links, or a
// transaction has added them.
const mostLate = 10 * mostWaiting

// LinkNext links one of the vectors that waited, which takes about as long as a search. It says no if there was none. A
// reader who has to be quick may call it before Next, which else links all that are left.
func (f *Frozen) LinkNext() (more bool) {
	if f.settled == len(f.late) {
		return false
	}
	if s := f.g.enter(); s != nil { // else the graph is closed, and nobody wants its vectors
		f.link(s, f.late[f.settled])
		s.leave()
	}
	f.settled++
	return true
}

// link finds neighbours for a node that waited: among the nodes that had links when the graph was frozen and those that
// have got some since, so that there is a way from each to all others.
func (f *Frozen) link(s *searcher, n Node) {
	if f.chain(s.view, n) {
		return
	}
	o := &s.view.options
	s.query = s.view.vector(n)
	s.descend(f.g, 0)
	s.walk(0, o.EFConstruction)
	f.g.mu.Lock()
	s.queue = slices.DeleteFunc(s.queue, func(c candidate) bool {
		return !f.ahead(c.node()) || slices.Contains(f.late, c.node())
	})
	f.g.mu.Unlock()
	for _, m := range f.late[:f.settled] {
		s.collect(m)
	}
	nodes, distances := s.measure(s.query)
	s.enqueue(nodes, distances, o.EFConstruction)
	chosen := s.chosen[0][:0]
	for _, c := range s.queue {
		if len(chosen) < o.M && !s.hasNearer(c.node(), c, chosen) {
			chosen = append(chosen, choice{candidate: c &^ followed})
		}
	}
	s.chosen[0] = chosen

	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	own := f.keep(n)
	for _, c := range chosen {
		if theirs := f.keep(c.node()); len(theirs[0]) < 2*o.M {
			f.join(own, theirs, n, c.node())
		}
	}
	// A link more than there is room for is better than none. Redis accepts files with half as many more.
	for _, c := range chosen {
		if theirs := f.keep(c.node()); len(own[0]) == 0 && len(theirs[0]) < 3*o.M {
			f.join(own, theirs, n, c.node())
		}
	}
}

// chain links a node that waited with the last duplicate that was settled before it, and reports whether there is one.
func (f *Frozen) chain(v *view, n Node) bool {
	for _, m := range slices.Backward(f.late[:f.settled]) {
		if v.isDuplicate(n, m) {
			f.g.mu.Lock()
			defer f.g.mu.Unlock()
			own, theirs := f.keep(n), f.keep(m)
			if len(theirs[0]) >= 2*v.options.M || slices.Contains(own[0], m) {
				return false
			}
			f.join(own, theirs, n, m)
			return true
		}
	}
	return false
}

func (f *Frozen) join(ofA, ofB [][]Node, a, b Node) {
	ofA[0], ofB[0] = append(ofA[0], b), append(ofB[0], a)
}

// keep is the links of a node that was there and was not read yet. They may be changed: the graph has its own.
func (f *Frozen) keep(n Node) [][]Node {
	links, kept := f.kept[n]
	if !kept {
		links = f.g.linksOf(n)
		f.kept[n] = links
	}
	return links
}

// preserve keeps a node's links for those who have yet to read them, before they change.
func (g *Graph) preserve(n Node) {
	for _, f := range g.frozen {
		if n >= f.next && n < f.end {
			f.keep(n)
		}
	}
}

func (g *Graph) linksOf(n Node) [][]Node {
	v := g.store.view.Load()
	links := make([][]Node, 1+v.level(n))
	for level := range links {
		links[level] = v.neighbours(nil, n, level)
	}
	return links
}

// born notes that a node was not there when the graph was frozen.
func (f *Frozen) born(n Node) {
	if n >= f.next && n < f.end {
		f.kept[n] = nil
	}
}

// isAhead says that somebody has yet to read a node.
func (g *Graph) isAhead(n Node) bool {
	return slices.ContainsFunc(g.frozen, func(f *Frozen) bool { return f.ahead(n) })
}

func (f *Frozen) ahead(n Node) bool {
	if n < f.next || n >= f.end {
		return false
	}
	links, changed := f.kept[n]
	if changed {
		return links != nil
	}
	return f.g.store.view.Load().state(n).load()&alive != 0
}

// Len is the number of vectors.
func (f *Frozen) Len() int { return f.len }

// Next fills s with the next node, in the order of their numbers, and says whether there was one. What s had is used
// again, so the caller may keep nothing of it beyond the next call.
func (f *Frozen) Next(s *SavedNode) bool {
	for f.LinkNext() {
	}
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	for ; f.next < f.end; f.next++ {
		if !f.ahead(f.next) {
			continue
		}
		n := f.next
		links, changed := f.kept[n]
		if !changed {
			links = f.g.linksOf(n)
		}
		v := f.g.store.view.Load()
		s.ID, s.Norm = uint64(n), v.state(n).norm
		s.Vector, s.Scale = append(s.Vector[:0], v.raw(n)...), v.scaleOf(n)
		s.Links = slices.Grow(s.Links[:0], len(links))[:len(links)]
		for level, near := range links {
			s.Links[level] = s.Links[level][:0]
			for _, m := range near {
				s.Links[level] = append(s.Links[level], uint64(m))
			}
		}
		delete(f.kept, n)
		f.next++
		return true
	}
	return false
}

// IsUnread says that Next will still return node n: if it is deleted now, what the caller knows of it has to be kept.
func (f *Frozen) IsUnread(n Node) bool {
	f.g.mu.Lock()
	defer f.g.mu.Unlock()
	return f.ahead(n)
}

// Close ends the reading, at any point.
func (f *Frozen) Close() {
	f.g.mu.Lock()
	f.g.frozen = slices.DeleteFunc(f.g.frozen, func(o *Frozen) bool { return o == f })
	f.g.mu.Unlock()
	if f.g.closed.Load() {
		f.g.release()
	}
}
