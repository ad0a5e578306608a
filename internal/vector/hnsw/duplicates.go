package hnsw

import (
	"bytes"
	"slices"
	"sync/atomic"
)

// Duplicates are nodes with identical vectors. Many of them would fill the queue of a walk and push out the candidates
// that lead to the true neighbours, and they would use up the links of the nodes around them. So a group of duplicates
// acts as one node:
//
//   - A walk keeps only one of a group in its queue and postpones the others. If the group is near enough to be among
//     the hits, the search then follows the links between its members.
//   - Only the first of a group is linked as usual. Later ones are inserted into a chain that begins there, on level 0.
//   - When a node is deleted, its duplicate inherits its links on level 0.

// isDuplicate reports whether two nodes have identical vectors.
func (v *view) isDuplicate(a, b Node) bool { return bytes.Equal(v.raw(a), v.raw(b)) }

// linkedDuplicate returns a duplicate of n among its neighbours on level 0, or 0.
func (v *view) linkedDuplicate(n Node) Node {
	links := v.links(n, 0)
	for _, m := range links[:degree(links)] {
		if v.isDuplicate(n, Node(m)) {
			return Node(m)
		}
	}
	return 0
}

// maxTies is how many nodes at the same distance are compared with a new one, on each side. Vectors of bits or small
// integers have many such ties without being identical.
const maxTies = 4

// hasDuplicateAround reports whether the queue has a duplicate of c, which belongs in front of position at.
func (s *searcher) hasDuplicateAround(c candidate, at int) bool {
	for _, other := range s.queue[max(at-maxTies, 0):min(at+maxTies, len(s.queue))] {
		if other>>32 == c>>32 && other.node() != c.node() && s.view.isDuplicate(other.node(), c.node()) {
			return true
		}
	}
	return false
}

// postponeDuplicate keeps a node out of the queue, which has a duplicate of it.
func (s *searcher) postponeDuplicate(c candidate) {
	s.duplicates = append(s.duplicates, c.node())
	if !s.remembers {
		return
	}
	for i, met := range slices.Backward(s.met) { // or lengthen would bring it back
		if met == c {
			s.met = slices.Delete(s.met, i, i+1)
			return
		}
	}
}

// admitDuplicates adds to the hits the nodes that the walk has postponed and their duplicates, as far as they are near
// enough.
func (s *searcher) admitDuplicates(k int, accept func(Node) bool) {
	for step := 1; len(s.duplicates) > 0 && k > 0; step++ {
		if step%restEvery == 0 && s.interrupted() {
			return
		}
		n := s.duplicates[len(s.duplicates)-1]
		s.duplicates = s.duplicates[:len(s.duplicates)-1]
		s.collect(n)
		_, distances := s.measure(s.query)
		c := candidateOf(distances[0], n)
		if len(s.hits) >= k && c>>32 >= s.hits[k-1]>>32 {
			continue
		}
		if s.mayAnswer(n, accept) {
			s.hits, _ = insert(s.hits, c, k)
		}
		links := s.view.links(n, 0)
		for i := range links {
			m := Node(atomic.LoadUint32(&links[i]))
			if m != 0 && uint32(m) < s.view.places && !s.hasSeen(m) && s.view.isDuplicate(n, m) {
				s.see(m)
				s.duplicates = append(s.duplicates, m)
			}
		}
	}
}

// queuedDuplicate returns a duplicate of n in the queue, whose distances are from n; or 0.
func (s *searcher) queuedDuplicate(n Node) Node {
	s.collect(n)
	_, distances := s.measure(s.query)
	own := candidateOf(distances[0], n)
	for _, c := range s.queue {
		if c>>32 == own>>32 && c.node() != n && s.view.isDuplicate(n, c.node()) {
			return c.node()
		}
	}
	return 0
}

// chain links n, which has no links, directly after a duplicate, and reports whether that duplicate is still there.
func (g *Graph) chain(s *searcher, n, duplicate Node) bool {
	v := s.view
	if !v.has(duplicate, 0) || v.state(duplicate).load()&linked == 0 {
		return false
	}
	g.preserve(n)
	g.store.setLevel(n, 0)
	next := v.linkedDuplicate(duplicate)
	if next == 0 {
		g.squeezeIn(s, n, duplicate)
		return true
	}
	// Each link is replaced in one step, so that a search never finds the chain broken.
	g.preserve(duplicate)
	g.preserve(next)
	own, before, after := v.links(n, 0), v.links(duplicate, 0), v.links(next, 0)
	atomic.StoreUint32(&own[0], uint32(duplicate))
	atomic.StoreUint32(&own[1], uint32(next))
	atomic.StoreUint32(&before[slices.Index(before, uint32(next))], uint32(n))
	atomic.StoreUint32(&after[slices.Index(after, uint32(duplicate))], uint32(n))
	return true
}

// inherit links heir with the former neighbours of its deleted duplicate, and returns those for which that was not
// possible.
func (g *Graph) inherit(v *view, heir Node, near []Node) []Node {
	links := v.links(heir, 0)
	return slices.DeleteFunc(near, func(m Node) bool {
		if m == heir || slices.Contains(links, uint32(m)) {
			return true
		}
		if degree(links) == len(links) {
			return false
		}
		g.join(v, heir, m, 0)
		return true
	})
}

// isUnlinked reports whether a node has no links on any level.
func (v *view) isUnlinked(n Node) bool {
	for level := range v.level(n) + 1 {
		if v.links(n, level)[0] != 0 {
			return false
		}
	}
	return true
}
