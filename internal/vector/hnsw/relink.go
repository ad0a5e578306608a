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

// The vectors of a search index are in a file already: in the keys that it covers. So the file has the links alone, and
// a graph that gets all vectors again takes these up, which is some hundred times quicker than to search for them:
//
//	Links ──> file ──> Postpone, Add, Add ..., Relink
//
// Links come in parts, each for partPlaces nodes:
//
//	levels | mark, 8 bytes | links on level 0 | for each level, from 0 on: neighbours that came before ..., 0
//	0 for a node that has no links, or no vector
//	...
//
// A neighbour is how many places it is in front of the node. All numbers but the mark are of variable length. The mark
// tells which vector it was, and whose. So a file may be older than the vectors, or damaged, and parts of it may be
// missing: what is not as it was is linked anew.

const partPlaces = 1 << 12

// OwnerFunc tells whose vectors the nodes from first on are. It fills in numbers that will be the same in another
// process, and 0 for nodes that belong to nobody.
type OwnerFunc func(first Node, owners []uint64)

// EncodeLinks returns the present links for a file. Changes meanwhile do no harm, but the places of vectors that are
// deleted are not used again before the last part was taken. A part is valid until the next one.
func (g *Graph) EncodeLinks(owners OwnerFunc) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		s := g.enter()
		if s == nil {
			return
		}
		defer s.leave()
		var part []byte
		for n, mark := range s.marked(owners) {
			part = s.view.appendLinks(part, n, mark)
			if n%partPlaces == 0 {
				if !yield(part) {
					return
				}
				part = part[:0]
			}
		}
		if len(part) > 0 {
			yield(part)
		}
	}
}

// marked are all nodes with their marks. That of a node without a vector is 0. They end early if the graph is closed.
func (s *searcher) marked(owners OwnerFunc) iter.Seq2[Node, uint64] {
	return func(yield func(Node, uint64) bool) {
		var marks [together]uint64
		for first := Node(1); uint32(first) < s.view.places && !s.interrupted(); first += together {
			some := marks[:min(together, s.view.places-uint32(first))]
			owners(first, some)
			for i, owner := range some {
				if n := first + Node(i); !yield(n, s.view.mark(n, owner)) {
					return
				}
			}
			cores.Yield()
		}
	}
}

// mark is what a node's vector is known by in a file. It also tells what is near in this graph.
func (v *view) mark(n Node, owner uint64) uint64 {
	if owner == 0 || v.state(n).load()&alive == 0 {
		return 0
	}
	sum := crc.CRC64(owner, []byte{byte(v.options.Type), byte(v.options.Metric)})
	return max(1, crc.CRC64(sum, v.raw(n)))
}

func (v *view) appendLinks(dst []byte, n Node, mark uint64) []byte {
	flags := v.state(n).load()
	if mark == 0 || flags&linked == 0 {
		return append(dst, 0)
	}
	levels := int(flags&levelBits) + 1
	dst = binary.LittleEndian.AppendUint64(append(dst, byte(levels)), mark)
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

// DeferLinking has the vectors that are added from now on wait for Relink. Until then every search looks at all of
// them. The graph must be empty.
func (g *Graph) DeferLinking() { g.postponed.Store(1) }

// isPostponed says that Relink has yet to decide whether a node gets links from a file or waits to be linked.
func (g *Graph) isPostponed(n Node) bool {
	from := g.postponed.Load()
	return from != 0 && uint32(n) >= from
}

// RestoreLinks gives vectors the links that they have in a file, and returns how many need no others. The rest wait to
// be linked. Nothing of the file is trusted: links go both ways, and to vectors that are there.
func (g *Graph) RestoreLinks(parts [][]byte, owners OwnerFunc) (complete int) {
	s := g.enter() // so no place gets another vector
	if s == nil {
		return 0
	}
	defer s.leave()
	r := relinking{g: g, marked: make(map[uint64]Node, g.Len()), links: make([]uint32, s.view.places)}
	for n, mark := range s.marked(owners) {
		if mark != 0 {
			r.marked[mark] = n
		}
	}
	for _, text := range parts {
		r.read(text)
	}
	return r.decide()
}

// relinking is the work of Relink. Neighbours lie anywhere in memory. So it reads several nodes, asks the caches for
// all that these need, and only then joins them.
type relinking struct {
	g      *Graph
	marked map[uint64]Node // those whose mark was not found yet
	places [][]Node        // by part and place in the file: the node with that vector, or 0
	links  []uint32        // by node: how many links it has on level 0, by the file

	// What was read and not joined yet:
	nodes  []savedNode
	joins  []savedLink
	wanted []unsafe.Pointer // scratch
}

// savedNode is a node of a file, with its highest level.
type savedNode struct {
	node  Node
	level int
}

// savedLink is a link of a file.
type savedLink struct {
	from, to Node
	place    uint64 // of to in the file
	level    int
}

const joinedTogether = 128 // links, about

// read reads a part, up to where it is damaged.
func (r *relinking) read(text []byte) {
	r.places = append(r.places, nil)
	for own := &r.places[len(r.places)-1]; len(text) > 0 && len(*own) < partPlaces; {
		n, rest, ok := r.node(text)
		if !ok {
			break
		}
		*own, text = append(*own, n), rest
		if len(r.joins) >= joinedTogether {
			r.join()
		}
		if len(*own)%together == 0 {
			cores.Yield()
		}
	}
	r.join()
}

// node reads a node. n is 0 if the graph does not have its vector.
func (r *relinking) node(text []byte) (n Node, rest []byte, ok bool) {
	levels := int(text[0])
	if levels == 0 {
		return 0, text[1:], true
	}
	if levels > maxLevel+1 || len(text) < 9 {
		return 0, nil, false
	}
	mark := binary.LittleEndian.Uint64(text[1:])
	links, size := binary.Uvarint(text[9:])
	if size <= 0 {
		return 0, nil, false
	}
	n, before := r.marked[mark], len(r.joins)
	if rest, ok = r.neighbours(text[9+size:], n, levels); !ok || n == 0 {
		r.joins = r.joins[:before]
		return 0, rest, ok
	}
	delete(r.marked, mark)
	r.nodes, r.links[n] = append(r.nodes, savedNode{n, levels - 1}), uint32(min(links, 1<<30))
	return n, rest, true
}

// neighbours reads those of the node in the next place.
func (r *relinking) neighbours(text []byte, n Node, levels int) (rest []byte, ok bool) {
	place := uint64(len(r.places)-1)*partPlaces + uint64(len(r.places[len(r.places)-1]))
	most := len(r.joins) + 2*(levels+1)*r.g.Options().M // twice as many as there is room for
	for level := 0; level < levels; {
		before, size := binary.Uvarint(text)
		if size <= 0 || before > place || len(r.joins) > most {
			return nil, false
		}
		text = text[size:]
		if before == 0 {
			level++
			continue
		}
		r.joins = append(r.joins, savedLink{from: n, place: place - before, level: level})
	}
	return text, true
}

// join gives the nodes that were read their levels and their links.
func (r *relinking) join() {
	g := r.g
	r.fetch(g.store.view.Load())
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range r.nodes {
		if g.store.view.Load().has(n.node, 0) {
			g.store.setLevel(n.node, n.level)
		}
	}
	v := g.store.view.Load()
	for _, l := range r.joins {
		if l.to == 0 || !v.has(l.from, l.level) || !v.has(l.to, l.level) {
			continue
		}
		own, theirs := v.links(l.from, l.level), v.links(l.to, l.level)
		if own[len(own)-1] == 0 && theirs[len(theirs)-1] == 0 && !slices.Contains(own, uint32(l.to)) {
			g.join(v, l.from, l.to, l.level)
		}
	}
	r.nodes, r.joins = r.nodes[:0], r.joins[:0]
}

// fetch finds the nodes to which the links lead that were read, and asks the caches for what join looks at.
func (r *relinking) fetch(v *view) {
	for i := range r.joins {
		l := &r.joins[i]
		if part := r.places[l.place/partPlaces]; l.place%partPlaces < uint64(len(part)) {
			l.to = part[l.place%partPlaces]
		}
	}
	r.wanted = r.wanted[:0]
	want := func(n Node) {
		links := v.links(n, 0)
		r.wanted = append(r.wanted, unsafe.Pointer(v.state(n)), unsafe.Pointer(&links[0]),
			unsafe.Pointer(&links[len(links)/2]), unsafe.Pointer(&links[len(links)-1]))
	}
	for _, n := range r.nodes {
		want(n.node)
	}
	for _, l := range r.joins {
		want(l.to)
	}
	prefetch.Lines(r.wanted)
}

// decide ends what Postpone began. Vectors that have lost more than half of their links, with neighbours that are no
// more, wait for others. So do those that had only two and have lost one: a chain of duplicates is broken there.
func (r *relinking) decide() (complete int) {
	for r.g.postponed.Load() != 0 {
		complete += r.decideSome()
		cores.Yield()
	}
	return complete
}

// hasEnoughLinks reports whether a node that has some of the links that it had in a file needs no others.
func hasEnoughLinks(links, had int) bool { return 2*links >= had && links >= min(had, 2) }

// decideSome decides about the next few postponed nodes, and returns how many of them need no further links.
func (r *relinking) decideSome() (complete int) {
	g := r.g
	g.mu.Lock()
	defer g.mu.Unlock()
	v, n := g.store.view.Load(), Node(g.postponed.Load())
	for end := min(n+together, g.store.next); n < end; n++ {
		if v.state(n).load()&alive == 0 {
			continue
		}
		links := degree(v.links(n, 0))
		if links > 0 && int(n) < len(r.links) && hasEnoughLinks(links, int(r.links[n])) {
			g.begin(v, n)
			complete++
		} else {
			g.waiting.add(n)
		}
	}
	if n == g.store.next {
		n = 0
	}
	g.postponed.Store(uint32(n))
	return complete
}
