package hnsw

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"
	"unsafe"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
)

// Loader builds a graph from saved nodes. It validates all input, because a search that follows a corrupt link would
// read arbitrary memory.
//
// Nodes get their slots in input order, so that memory is written sequentially. A link may refer to a later node. Links
// therefore hold 32-bit aliases of the saved 64-bit IDs until Finish translates them to nodes.
type Loader struct {
	g       *Graph           // nil after Finish has returned it
	count   int              // number of nodes announced to NewLoader
	aliases []alias          // aliases of the added nodes, in order
	high    map[uint64]alias // aliases of the IDs outside [1, highAliases)

	aliasBuffer offheap.Buffer // holds aliases

	cleared  uint32         // number of slots whose memory growAhead has finished pre-faulting and zeroing
	clearing sync.WaitGroup // tracks the goroutine that prepares further slots

	// linkChecksum is 0 if every link has a reverse link. A link adds a salted hash of its endpoints, and the reverse
	// link subtracts the same hash.
	linkChecksum uint64
	salt         [2]uint64
	surplus      []surplus
	sorted       []uint64 // scratch space for findDuplicateID
}

// alias represents a saved ID in the 32 bits of a link, and is never 0. An ID in the range [1, highAliases) is its own
// alias. Other IDs are numbered consecutively from highAliases.
type alias uint32

const highAliases = 1 << 31

// surplus is a link that does not fit in the link list of its source node. Redis occasionally gives a node extra links.
type surplus struct {
	from  Node
	to    alias
	level int
}

// NewLoader returns a Loader for a graph of n saved nodes.
func NewLoader(o Options, n int) *Loader {
	return &Loader{g: New(o), count: n, high: map[uint64]alias{}, salt: [2]uint64{rand.Uint64(), rand.Uint64()}}
}

// Add adds a node, which may link to nodes that are added later. It does not retain s. After an error, only Close may
// be called.
func (l *Loader) Add(s *SavedNode) (Node, error) {
	size := vectorBytes(l.g.Options())
	switch {
	case len(s.Vector) != size:
		return 0, fmt.Errorf("vector %d has %d bytes instead of %d", s.ID, len(s.Vector), size)
	case len(s.Links) < 1 || len(s.Links) > maxLevel+1:
		return 0, fmt.Errorf("vector %d is on %d levels", s.ID, len(s.Links))
	case len(l.aliases) >= min(l.count, maxRecords-1):
		return 0, errors.New("more vectors than announced")
	}
	l.aliases = append(offheap.Grow(&l.aliasBuffer, l.aliases, 1), l.aliasOf(s.ID))
	l.growAhead()
	n := l.g.store.allocNode()
	v := l.initNode(n, s)
	for level, ids := range s.Links {
		if err := l.link(v.links(n, level), n, level, ids); err != nil {
			return 0, fmt.Errorf("vector %d, level %d: %w", s.ID, level, err)
		}
	}
	if len(s.Links[0]) == 0 {
		l.g.pending.add(n)
	} else {
		l.g.entry.raise(n, len(s.Links)-1)
	}
	return n, nil
}

// initNode initializes the slot of n, except for its links. The graph is not shared yet, so initNode can avoid the
// atomic stores of store.initNode, which are slow because each waits for all earlier writes.
func (l *Loader) initNode(n Node, s *SavedNode) *view {
	level := len(s.Links) - 1
	x := state{norm: s.Norm, flags: uint32(level) | alive}
	if len(s.Links[0]) > 0 {
		x.flags |= linked
	}
	if level > 0 {
		x.upper = l.g.store.allocRuns(level)
	}
	l.g.store.levels[level]++
	v := l.g.store.view.Load()
	*v.state(n) = x
	code := unsafe.Slice((*byte)(v.vector(n)), v.stride)
	clear(code[copy(code, s.Vector):])
	// Replace the component value -128 with -127, because the Q8 kernel cannot handle -128. No server writes that
	// value, so it occurs only in corrupt input.
	if v.options.Type == Q8 && bytes.IndexByte(code, 0x80) >= 0 {
		copy(code, bytes.ReplaceAll(code, []byte{0x80}, []byte{0x81}))
	}
	v.writeTrailer(code, s.Scale)
	return v
}

// Once a graph has preallocMinNodes nodes, the Loader allocates chunks in advance, preallocChunks at a time.
const (
	preallocMinNodes = 1 << 12
	preallocChunks   = 16
)

// growAhead ensures that the next slot is ready, and pre-faults the following chunks on another goroutine. Page faults
// would otherwise take a third of the load time or more.
func (l *Loader) growAhead() {
	s := &l.g.store
	for s.next >= preallocMinNodes && uint32(s.next) >= l.cleared {
		l.clearing.Wait()
		l.cleared = s.nodes.len()
		var vectors, rests [][]byte
		for i := 0; i < preallocChunks && int(s.nodes.len()) <= l.count; i++ {
			s.nodes.grow(func(v, rest []byte) { vectors, rests = append(vectors, v), append(rests, rest) })
		}
		l.clearing.Go(func() {
			defer crash.Guard()
			for i, rest := range rests {
				arena.Populate(vectors[i])
				arena.Populate(rest)
				clear(rest)
			}
		})
	}
}

func (l *Loader) aliasOf(id uint64) alias {
	if 0 < id && id < highAliases {
		return alias(id)
	}
	return l.highAlias(id)
}

func (l *Loader) highAlias(id uint64) alias {
	a, known := l.high[id]
	if !known {
		a = alias(highAliases | len(l.high))
		l.high[id] = a
	}
	return a
}

// link stores the aliases of ids in links, which is the link list of n on the given level. n must be the node that was
// added last.
func (l *Loader) link(links []uint32, n Node, level int, ids []uint64) error {
	if id, found := l.findDuplicateID(ids); found {
		return fmt.Errorf("two links to vector %d", id)
	}
	self, checksum := l.aliases[n-1], l.linkChecksum
	for i, id := range ids {
		other := l.aliasOf(id)
		if other == self {
			return errors.New("vector links to itself")
		}
		checksum += l.linkHash(self, other, level)
		if i < len(links) {
			links[i] = uint32(other)
		} else {
			l.surplus = append(l.surplus, surplus{n, other, level})
		}
	}
	l.linkChecksum = checksum
	clear(links[min(len(ids), len(links)):])
	return nil
}

// findDuplicateID returns an ID that occurs twice in ids. To avoid sorting in the common case, it first checks with a
// bitmap whether any two IDs share their low 12 bits.
func (l *Loader) findDuplicateID(ids []uint64) (id uint64, found bool) {
	var seen [64]uint64
	collisions := uint64(0)
	for _, id := range ids {
		word, bit := &seen[id>>6&63], uint64(1)<<(id&63)
		collisions |= *word & bit
		*word |= bit
	}
	if collisions == 0 {
		return 0, false
	}
	l.sorted = append(l.sorted[:0], ids...)
	slices.Sort(l.sorted)
	for i, id := range l.sorted[1:] {
		if id == l.sorted[i] {
			return id, true
		}
	}
	return 0, false
}

// linkHash returns the contribution of a link to linkChecksum. The hash covers the level, so a link is canceled only by
// a reverse link on the same level. That also proves that the link's target exists on that level.
func (l *Loader) linkHash(from, to alias, level int) uint64 {
	// all ones if to < from, and otherwise zero; a branch would be unpredictable
	back := uint64((int64(to) - int64(from)) >> 63)
	pair := bits.RotateLeft64(uint64(from)<<32|uint64(to), int(back&32))
	high, low := bits.Mul64(pair^l.salt[0], uint64(level+1)*0x9E3779B97F4A7C15^l.salt[1])
	high, low = bits.Mul64(high^l.salt[1], low^l.salt[0])
	return (high ^ low ^ back) - back
}

// markLinked marks n as linked, and makes it the entry point if it is above the current top level.
func (g *Graph) markLinked(v *view, n Node) {
	x := v.state(n)
	x.store(x.load() | linked)
	g.entry.raise(n, int(x.load()&levelBits))
}

// Finish returns the graph after all nodes have been added. Vectors without links are pending. It returns an error if
// the node count is wrong, an ID occurs twice, or a link has no reverse link.
func (l *Loader) Finish() (*Graph, error) {
	switch {
	case len(l.aliases) != l.count:
		return nil, fmt.Errorf("found %d vectors, expected %d", len(l.aliases), l.count)
	case l.linkChecksum != 0:
		return nil, errors.New("a link between vectors has no reverse link")
	}
	nodes, err := indexAliases(l.aliases)
	if err != nil {
		return nil, err
	}
	g, v := l.g, l.g.store.view.Load()
	for n := Node(1); nodes.needsTranslation && n < g.store.next; n++ {
		for level := range int(v.state(n).load()&levelBits) + 1 {
			nodes.translate(v.links(n, level))
		}
	}
	for _, s := range l.surplus {
		g.dropReverseLink(s.from, nodes.lookup(s.to), s.level)
	}
	l.g = nil
	g.count.Store(int64(l.count))
	return g, nil
}

// dropReverseLink removes the link from dst to src, because the link from src to dst did not fit in the link list of
// src.
func (g *Graph) dropReverseLink(src, dst Node, level int) {
	v := g.store.view.Load()
	links := v.links(dst, level)
	if !slices.Contains(links, uint32(src)) {
		return // the link did not fit on either side
	}
	removeLink(links, src)
	if level == 0 && links[0] == 0 {
		g.requeue(v, dst)
	}
}

// nodesByAlias maps aliases to nodes. It avoids a Go map where possible, because one map lookup per link would take
// longer than the rest of loading. Saved IDs are mostly sequential, so nearly all of them fit in an array that starts
// at the smallest alias.
type nodesByAlias struct {
	base   alias
	dense  []Node // indexed by alias - base
	sparse map[alias]Node

	needsTranslation bool // whether any alias differs from its node number
}

// maxDenseSpread limits the size of nodesByAlias.dense, in entries per node.
const maxDenseSpread = 8

// indexAliases builds the mapping. aliases[i] is the alias of node i+1.
func indexAliases(aliases []alias) (*nodesByAlias, error) {
	t := &nodesByAlias{sparse: map[alias]Node{}}
	if len(aliases) != 0 {
		t.base = slices.Min(aliases)
		t.dense = make([]Node, min(int(slices.Max(aliases)-t.base)+1, maxDenseSpread*len(aliases)))
	}
	for i, a := range aliases {
		t.needsTranslation = t.needsTranslation || a != alias(i+1)
		switch {
		case t.lookup(a) != 0:
			return nil, errors.New("two vectors with the same ID")
		case int(a-t.base) < len(t.dense):
			t.dense[a-t.base] = Node(i + 1)
		default:
			t.sparse[a] = Node(i + 1)
		}
	}
	return t, nil
}

// lookup returns the node with alias a, or 0.
func (t *nodesByAlias) lookup(a alias) Node {
	if i := int(a - t.base); i < len(t.dense) {
		return t.dense[i]
	}
	return t.sparse[a]
}

// translate replaces the aliases in a link list with their nodes.
func (t *nodesByAlias) translate(links []uint32) {
	for i := 0; i < len(links) && links[i] != 0; i++ {
		links[i] = uint32(t.lookup(alias(links[i])))
	}
}

// Close frees the Loader's memory, and the partial graph unless Finish has returned it.
func (l *Loader) Close() {
	l.aliasBuffer.Free()
	l.clearing.Wait()
	if l.g != nil {
		l.g.Close()
	}
}
