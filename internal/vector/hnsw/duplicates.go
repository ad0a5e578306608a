package hnsw

import (
	"bytes"
	"slices"
	"sync/atomic"
)

// Duplicates are nodes with identical vectors. A large group of duplicates would fill the candidate queue and displace
// the candidates that lead to the true neighbors. It would also use up the links of nearby nodes. A group therefore
// acts as one node:
//
//   - A search keeps one member of a group in its queue and postpones the others. If the group is near enough to be in
//     the result, the search then follows the links between its members.
//   - Only the first member is linked as usual. Later members are inserted into a level-0 chain that starts at the
//     first.
//   - When a node is deleted, a duplicate inherits its level-0 links.

// isDuplicate reports whether two nodes have identical vectors.
func (v *view) isDuplicate(a, b Node) bool { return bytes.Equal(v.raw(a), v.raw(b)) }

// linkedDuplicate returns a duplicate of n among its neighbors on level 0, or 0.
func (v *view) linkedDuplicate(n Node) Node {
	links := v.links(n, 0)
	for _, m := range links[:degree(links)] {
		if v.isDuplicate(n, Node(m)) {
			return Node(m)
		}
	}
	return 0
}

// maxTies is how many queue entries on each side of a new candidate are checked for being duplicates. Vectors of bits
// or small integers often have equal distances without being identical.
const maxTies = 4

// hasDuplicateAround reports whether the queue has a duplicate of c near pos, the insertion point of c.
func (s *searcher) hasDuplicateAround(c candidate, pos int) bool {
	for _, other := range s.queue[max(pos-maxTies, 0):min(pos+maxTies, len(s.queue))] {
		if other>>32 == c>>32 && other.node() != c.node() && s.view.isDuplicate(other.node(), c.node()) {
			return true
		}
	}
	return false
}

// postponeDuplicate sets c aside because the queue already has a duplicate of it.
func (s *searcher) postponeDuplicate(c candidate) {
	s.duplicates = append(s.duplicates, c.node())
	if !s.keepHistory {
		return
	}
	// remove c from the history of visited candidates; otherwise growQueue would add c to the queue
	for i, seen := range slices.Backward(s.history) {
		if seen == c {
			s.history = slices.Delete(s.history, i, i+1)
			return
		}
	}
}

// admitDuplicates adds the postponed nodes and their duplicates to the hits, if they are among the k nearest.
func (s *searcher) admitDuplicates(k int, accept func(Node) bool) {
	for step := 1; len(s.duplicates) > 0 && k > 0; step++ {
		if step%pauseEvery == 0 && s.interrupted() {
			return
		}
		n := s.duplicates[len(s.duplicates)-1]
		s.duplicates = s.duplicates[:len(s.duplicates)-1]
		s.collect(n)
		_, distances := s.computeDistances(s.query)
		c := candidateOf(distances[0], n)
		if len(s.hits) >= k && c>>32 >= s.hits[k-1]>>32 {
			continue
		}
		if s.isEligible(n, accept) {
			s.hits, _ = insert(s.hits, c, k)
		}
		links := s.view.links(n, 0)
		for i := range links {
			m := Node(atomic.LoadUint32(&links[i]))
			if m != 0 && uint32(m) < s.view.slots && !s.isVisited(m) && s.view.isDuplicate(n, m) {
				s.visit(m)
				s.duplicates = append(s.duplicates, m)
			}
		}
	}
}

// queuedDuplicate returns a duplicate of n from the queue, or 0. The current query must be the vector of n.
func (s *searcher) queuedDuplicate(n Node) Node {
	s.collect(n)
	_, distances := s.computeDistances(s.query)
	self := candidateOf(distances[0], n)
	for _, c := range s.queue {
		if c>>32 == self>>32 && c.node() != n && s.view.isDuplicate(n, c.node()) {
			return c.node()
		}
	}
	return 0
}

// chain inserts the unlinked node n into the chain of its duplicate dup, right after dup. It returns false if dup has
// been deleted or unlinked.
func (g *Graph) chain(s *searcher, n, dup Node) bool {
	v := s.view
	if !v.has(dup, 0) || v.state(dup).load()&linked == 0 {
		return false
	}
	g.preserve(n)
	g.store.setLevel(n, 0)
	next := v.linkedDuplicate(dup)
	if next == 0 {
		g.forceLink(s, n, dup)
		return true
	}
	// Each link is replaced by a single atomic store, so that a search never sees a broken chain.
	g.preserve(dup)
	g.preserve(next)
	nodeLinks := v.links(n, 0)
	prevLinks := v.links(dup, 0)
	nextLinks := v.links(next, 0)
	atomic.StoreUint32(&nodeLinks[0], uint32(dup))
	atomic.StoreUint32(&nodeLinks[1], uint32(next))
	atomic.StoreUint32(&prevLinks[slices.Index(prevLinks, uint32(next))], uint32(n))
	atomic.StoreUint32(&nextLinks[slices.Index(nextLinks, uint32(dup))], uint32(n))
	return true
}

// inherit links heir, a duplicate of a deleted node, to the former neighbors of that node. It returns the neighbors
// that it could not link because heir's link list was full.
func (g *Graph) inherit(v *view, heir Node, neighbors []Node) []Node {
	links := v.links(heir, 0)
	return slices.DeleteFunc(neighbors, func(m Node) bool {
		if m == heir || slices.Contains(links, uint32(m)) {
			return true
		}
		if degree(links) == len(links) {
			return false
		}
		g.addLink(v, heir, m, 0)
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
