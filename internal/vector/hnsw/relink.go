package hnsw

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/crc"
	"vermilion/internal/base/prefetch"
)

// The vectors of a search index are already persisted in the indexed keys, so the index saves only its links. After the
// vectors have been added again, RestoreLinks reattaches these links, which is several hundred times faster than
// inserting the vectors:
//
//	EncodeLinks ──> file ──> DeferLinking, Add, Add, ..., RestoreLinks
//
// Links are encoded in pages of nodesPerPage nodes. Each node has one of two forms:
//
//	level count | fingerprint (8 bytes) | level-0 degree | for each level from 0: neighbors ..., 0
//	0 (a free slot or an unlinked node)
//
// A node lists only its neighbors with a lower node number, so each link is stored once. A neighbor is encoded as the
// difference between the node numbers. All numbers but the fingerprint are varints.
//
// The fingerprint is a checksum of the vector and its owner (see OwnerFunc). RestoreLinks uses it to match the nodes of
// the file with those of the graph. A stale, corrupt or incomplete file is harmless: a vector whose fingerprint is not
// found is inserted normally.

const nodesPerPage = 1 << 12

// An OwnerFunc fills owners with the owner IDs of consecutive nodes, starting at node first. An owner ID identifies
// what a vector belongs to, such as its document. It must be stable across processes, and is 0 for a node without an
// owner.
type OwnerFunc func(first Node, owners []uint64)

// EncodeLinks yields the graph's links as encoded pages. Each page is valid until the next is yielded. The graph may
// change meanwhile, but the slots of deleted vectors are not reused until the iteration ends.
func (g *Graph) EncodeLinks(owners OwnerFunc) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		s := g.enter()
		if s == nil {
			return
		}
		defer s.leave()
		var page []byte
		for n, fingerprint := range s.fingerprints(owners) {
			page = s.view.appendLinks(page, n, fingerprint)
			if n%nodesPerPage == 0 {
				if !yield(page) {
					return
				}
				page = page[:0]
			}
		}
		if len(page) > 0 {
			yield(page)
		}
	}
}

// fingerprints yields all nodes with their fingerprints, which are 0 for free slots. It stops early if the graph is
// closed.
func (s *searcher) fingerprints(owners OwnerFunc) iter.Seq2[Node, uint64] {
	return func(yield func(Node, uint64) bool) {
		var ids [batchSize]uint64
		for first := Node(1); uint32(first) < s.view.slots && !s.interrupted(); first += batchSize {
			batch := ids[:min(batchSize, s.view.slots-uint32(first))]
			owners(first, batch)
			for i, owner := range batch {
				if n := first + Node(i); !yield(n, s.view.fingerprint(n, owner)) {
					return
				}
			}
			cores.Yield()
		}
	}
}

// fingerprint returns a nonzero checksum of the node's owner, element type, metric and vector, or 0 if the node is
// deleted or has no owner.
func (v *view) fingerprint(n Node, owner uint64) uint64 {
	if owner == 0 || v.state(n).load()&alive == 0 {
		return 0
	}
	sum := crc.CRC64(owner, []byte{byte(v.options.Type), byte(v.options.Metric)})
	return max(1, crc.CRC64(sum, v.raw(n)))
}

func (v *view) appendLinks(dst []byte, n Node, fingerprint uint64) []byte {
	flags := v.state(n).load()
	if fingerprint == 0 || flags&linked == 0 {
		return append(dst, 0)
	}
	levels := int(flags&levelBits) + 1
	dst = binary.LittleEndian.AppendUint64(append(dst, byte(levels)), fingerprint)
	dst = binary.AppendUvarint(dst, uint64(degree(v.links(n, 0))))
	for level := range levels {
		links := v.links(n, level)
		for i := range links {
			if other := atomic.LoadUint32(&links[i]); other != 0 && other < uint32(n) {
				dst = binary.AppendUvarint(dst, uint64(uint32(n)-other))
			}
		}
		dst = append(dst, 0)
	}
	return dst
}

// DeferLinking suspends linking until RestoreLinks is called. Until then all searches use brute force. The graph must
// be empty.
func (g *Graph) DeferLinking() { g.deferredFrom.Store(1) }

// isDeferred reports whether n is still waiting for RestoreLinks, which either restores its links or queues it for
// normal insertion.
func (g *Graph) isDeferred(n Node) bool {
	from := g.deferredFrom.Load()
	return from != 0 && uint32(n) >= from
}

// RestoreLinks applies the pages from EncodeLinks and returns the number of vectors that need no further links. It
// queues the other vectors for normal insertion by Link. The pages may be corrupt, so it creates only links that are
// bidirectional and connect existing vectors.
func (g *Graph) RestoreLinks(pages [][]byte, owners OwnerFunc) (complete int) {
	s := g.enter() // prevents slots from being reused
	if s == nil {
		return 0
	}
	defer s.leave()
	r := linkRestorer{g: g, unmatched: make(map[uint64]Node, g.Len()), savedDegree: make([]uint32, s.view.slots)}
	for n, fingerprint := range s.fingerprints(owners) {
		if fingerprint != 0 {
			r.unmatched[fingerprint] = n
		}
	}
	for _, data := range pages {
		r.readPage(data)
	}
	return r.finish()
}

// linkRestorer holds the state of RestoreLinks. Neighbors are scattered in memory, so it decodes a batch of nodes,
// prefetches their records, and then creates the links.
type linkRestorer struct {
	g           *Graph
	unmatched   map[uint64]Node // nodes not yet found in the file, keyed by fingerprint
	pages       [][]Node        // pages[p][i] is the graph node that matches the i-th node of page p, or 0
	savedDegree []uint32        // level-0 degree according to the file, indexed by node

	// The current batch, decoded but not yet applied:
	nodes     []decodedNode
	links     []decodedLink
	addresses []unsafe.Pointer // scratch space for prefetchBatch
}

// decodedNode is a node from a file, with its top level.
type decodedNode struct {
	node  Node
	level int
}

// decodedLink is a link from a file.
type decodedLink struct {
	from, to Node
	position uint64 // position of the target node in the file
	level    int
}

const restoreBatch = 128 // approximate number of links per batch

// readPage decodes and applies a page. It stops at the first corrupt node.
func (r *linkRestorer) readPage(data []byte) {
	r.pages = append(r.pages, nil)
	for page := &r.pages[len(r.pages)-1]; len(data) > 0 && len(*page) < nodesPerPage; {
		n, rest, ok := r.readNode(data)
		if !ok {
			break
		}
		*page, data = append(*page, n), rest
		if len(r.links) >= restoreBatch {
			r.applyBatch()
		}
		if len(*page)%batchSize == 0 {
			cores.Yield()
		}
	}
	r.applyBatch()
}

// readNode decodes one node. n is 0 if the graph has no matching vector.
func (r *linkRestorer) readNode(data []byte) (n Node, rest []byte, ok bool) {
	levels := int(data[0])
	if levels == 0 {
		return 0, data[1:], true
	}
	if levels > maxLevel+1 || len(data) < 9 {
		return 0, nil, false
	}
	fingerprint := binary.LittleEndian.Uint64(data[1:])
	links, size := binary.Uvarint(data[9:])
	if size <= 0 {
		return 0, nil, false
	}
	n, prevLen := r.unmatched[fingerprint], len(r.links)
	if rest, ok = r.readNeighbors(data[9+size:], n, levels); !ok || n == 0 {
		r.links = r.links[:prevLen]
		return 0, rest, ok
	}
	delete(r.unmatched, fingerprint)
	r.nodes, r.savedDegree[n] = append(r.nodes, decodedNode{n, levels - 1}), uint32(min(links, 1<<30))
	return n, rest, true
}

// readNeighbors decodes the neighbors of n, the node at the next position in the file.
func (r *linkRestorer) readNeighbors(data []byte, n Node, levels int) (rest []byte, ok bool) {
	position := uint64(len(r.pages)-1)*nodesPerPage + uint64(len(r.pages[len(r.pages)-1]))
	// at least twice as many links as the node can hold; more than that means a corrupt page
	limit := len(r.links) + 2*(levels+1)*r.g.Options().M
	for level := 0; level < levels; {
		delta, size := binary.Uvarint(data)
		if size <= 0 || delta > position || len(r.links) > limit {
			return nil, false
		}
		data = data[size:]
		if delta == 0 {
			level++
			continue
		}
		r.links = append(r.links, decodedLink{from: n, position: position - delta, level: level})
	}
	return data, true
}

// applyBatch sets the levels and creates the links of the current batch.
func (r *linkRestorer) applyBatch() {
	g := r.g
	r.prefetchBatch(g.store.view.Load())
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range r.nodes {
		if g.store.view.Load().has(n.node, 0) {
			g.store.setLevel(n.node, n.level)
		}
	}
	v := g.store.view.Load()
	for _, l := range r.links {
		if l.to == 0 || !v.has(l.from, l.level) || !v.has(l.to, l.level) {
			continue
		}
		nodeLinks, otherLinks := v.links(l.from, l.level), v.links(l.to, l.level)
		if nodeLinks[len(nodeLinks)-1] == 0 && otherLinks[len(otherLinks)-1] == 0 &&
			!slices.Contains(nodeLinks, uint32(l.to)) {
			g.addLink(v, l.from, l.to, l.level)
		}
	}
	r.nodes, r.links = r.nodes[:0], r.links[:0]
}

// prefetchBatch resolves the link targets of the current batch and prefetches the records that applyBatch accesses.
func (r *linkRestorer) prefetchBatch(v *view) {
	for i := range r.links {
		l := &r.links[i]
		if page := r.pages[l.position/nodesPerPage]; l.position%nodesPerPage < uint64(len(page)) {
			l.to = page[l.position%nodesPerPage]
		}
	}
	r.addresses = r.addresses[:0]
	addNode := func(n Node) {
		links := v.links(n, 0)
		r.addresses = append(r.addresses, unsafe.Pointer(v.state(n)), unsafe.Pointer(&links[0]),
			unsafe.Pointer(&links[len(links)/2]), unsafe.Pointer(&links[len(links)-1]))
	}
	for _, n := range r.nodes {
		addNode(n.node)
	}
	for _, l := range r.links {
		addNode(l.to)
	}
	prefetch.Lines(r.addresses)
}

// finish ends the deferral that DeferLinking started. It queues a vector for normal insertion if more than half of the
// vector's saved links could not be restored. It also does so if one of only two links is missing. Identical vectors
// are linked in a chain, with two links each (see duplicates.go), so a missing link would split the chain.
func (r *linkRestorer) finish() (complete int) {
	for r.g.deferredFrom.Load() != 0 {
		complete += r.finishBatch()
		cores.Yield()
	}
	return complete
}

// hasEnoughLinks reports whether a node needs no further links, given its number of links now and when it was saved.
func hasEnoughLinks(links, savedLinks int) bool {
	return 2*links >= savedLinks && links >= min(savedLinks, 2)
}

// finishBatch processes the next few deferred nodes, and returns how many of them need no further links.
func (r *linkRestorer) finishBatch() (complete int) {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	v, n := g.store.view.Load(), Node(g.deferredFrom.Load())
	for end := min(n+batchSize, g.store.next); n < end; n++ {
		if v.state(n).load()&alive == 0 {
			continue
		}
		links := degree(v.links(n, 0))
		if links > 0 && int(n) < len(r.savedDegree) && hasEnoughLinks(links, int(r.savedDegree[n])) {
			g.markLinked(v, n)
			complete++
		} else {
			g.pending.add(n)
		}
	}
	if n == g.store.next {
		n = 0
	}
	g.deferredFrom.Store(uint32(n))
	return complete
}
