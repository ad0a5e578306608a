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
	"vermilion/internal/storage/arena"
)

// Loader makes a graph of saved nodes. It trusts nothing that it is given: a search would follow a wrong link anywhere.
//
// Nodes get their places in the order in which they come, so that memory is written from its beginning to its end. A
// link may lead to a node that comes later. So links hold the alias of an ID at first, and Graph turns all of them into
// nodes.
type Loader struct {
	g       *Graph           // nil when it was given away
	most    int              // nodes that were announced
	aliases []alias          // of the nodes that were added, in their order
	high    map[uint64]alias // of the IDs that are not their own aliases

	cleared  uint32         // places that growAhead has ready
	clearing sync.WaitGroup // the goroutine that prepares the places behind them

	// balance is 0 when each link that was added has its counterpart: one adds a number, the other subtracts it, and
	// the numbers can't be foretold.
	balance uint64
	salt    [2]uint64
	surplus []surplus
	sorted  []uint64 // scratch: a node's links on a level
}

// alias stands for an ID in the 32 bits of a link, and is never 0. An ID between 0 and highAliases is its own alias;
// the others are counted, from highAliases on.
type alias uint32

const highAliases = 1 << 31

// surplus is a link for which node from has no room. In rare cases Redis gives a node more links than others have.
type surplus struct {
	from  Node
	to    alias
	level int
}

// NewLoader begins to make a graph of n saved nodes.
func NewLoader(o Options, n int) *Loader {
	return &Loader{g: New(o), most: n, high: map[uint64]alias{}, salt: [2]uint64{rand.Uint64(), rand.Uint64()}}
}

// Add adds a node, which may have links to nodes that come later. It keeps nothing of s. After an error the Loader can
// only be closed.
func (l *Loader) Add(s *SavedNode) (Node, error) {
	size := vectorBytes(l.g.Options())
	switch {
	case len(s.Vector) != size:
		return 0, fmt.Errorf("vector %d has %d bytes instead of %d", s.ID, len(s.Vector), size)
	case len(s.Links) < 1 || len(s.Links) > maxLevel+1:
		return 0, fmt.Errorf("vector %d is on %d levels", s.ID, len(s.Links))
	case len(l.aliases) >= min(l.most, maxRecords-1):
		return 0, errors.New("more vectors than announced")
	}
	l.aliases = append(l.aliases, l.aliasOf(s.ID))
	l.growAhead()
	n := l.g.store.place()
	v := l.settle(n, s)
	for level, ids := range s.Links {
		if err := l.link(v.links(n, level), n, level, ids); err != nil {
			return 0, fmt.Errorf("vector %d, level %d: %w", s.ID, level, err)
		}
	}
	if len(s.Links[0]) == 0 {
		l.g.waiting.add(n)
	} else {
		l.g.entry.raise(n, len(s.Links)-1)
	}
	return n, nil
}

// settle has a node live in its place, as yet without links. Nobody else sees the graph, so the Loader needs none of
// the atomic instructions of store.settle, each of which waits until all that was written before has arrived.
func (l *Loader) settle(n Node, s *SavedNode) *view {
	level := len(s.Links) - 1
	x := state{norm: s.Norm, flags: uint32(level) | alive}
	if len(s.Links[0]) > 0 {
		x.flags |= linked
	}
	if level > 0 {
		x.upper = l.g.store.takeRuns(level)
	}
	l.g.store.levels[level]++
	v := l.g.store.view.Load()
	*v.state(n) = x
	code := unsafe.Slice((*byte)(v.vector(n)), v.stride)
	clear(code[copy(code, s.Vector):])
	if v.options.Type == Q8 && bytes.IndexByte(code, 0x80) >= 0 { // no server writes -128; see productsQ8
		copy(code, bytes.ReplaceAll(code, []byte{0x80}, []byte{0x81}))
	}
	v.finish(code, s.Scale)
	return v
}

// A graph that has aheadFrom nodes is given memory ahead, aheadChunks at a time.
const (
	aheadFrom   = 1 << 12
	aheadChunks = 16
)

// growAhead sees to it that the next place is ready, and has another goroutine prepare the chunks that come next. The
// system provides memory when it is first written to, which takes a third of the time of loading, or more.
func (l *Loader) growAhead() {
	s := &l.g.store
	for s.next >= aheadFrom && uint32(s.next) >= l.cleared {
		l.clearing.Wait()
		l.cleared = s.nodes.len()
		var vectors, rests [][]byte
		for i := 0; i < aheadChunks && int(s.nodes.len()) <= l.most; i++ {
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

// link fills the places for the links that the last node has on a level.
func (l *Loader) link(links []uint32, n Node, level int, ids []uint64) error {
	if id, found := l.twice(ids); found {
		return fmt.Errorf("two links to vector %d", id)
	}
	own, balance := l.aliases[n-1], l.balance
	for i, id := range ids {
		other := l.aliasOf(id)
		if other == own {
			return errors.New("a link to itself")
		}
		balance += l.weight(own, other, level)
		if i < len(links) {
			links[i] = uint32(other)
		} else {
			l.surplus = append(l.surplus, surplus{n, other, level})
		}
	}
	l.balance = balance
	clear(links[min(len(ids), len(links)):])
	return nil
}

// twice finds an ID that is in a list twice. The list is only sorted if two IDs end with the same 12 bits.
func (l *Loader) twice(ids []uint64) (id uint64, found bool) {
	var seen [64]uint64
	alike := uint64(0)
	for _, id := range ids {
		word, bit := &seen[id>>6&63], uint64(1)<<(id&63)
		alike |= *word & bit
		*word |= bit
	}
	if alike == 0 {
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

// weight is what a link adds to the balance. That the node to which it leads is there, and on its level, follows from
// the counterpart.
func (l *Loader) weight(from, to alias, level int) uint64 {
	back := uint64((int64(to) - int64(from)) >> 63) // all bits or none; the processor could not foretell a jump
	pair := bits.RotateLeft64(uint64(from)<<32|uint64(to), int(back&32))
	high, low := bits.Mul64(pair^l.salt[0], uint64(level+1)*0x9E3779B97F4A7C15^l.salt[1])
	high, low = bits.Mul64(high^l.salt[1], low^l.salt[0])
	return (high ^ low ^ back) - back
}

// begin notes that a node has its links. Searches begin with it if it is on the highest level.
func (g *Graph) begin(v *view, n Node) {
	x := v.state(n)
	x.store(x.load() | linked)
	g.entry.raise(n, int(x.load()&levelBits))
}

// Finish returns the graph when all nodes were added. Vectors without links wait to be linked.
func (l *Loader) Finish() (*Graph, error) {
	switch {
	case len(l.aliases) != l.most:
		return nil, fmt.Errorf("%d vectors instead of %d", len(l.aliases), l.most)
	case l.balance != 0:
		return nil, errors.New("a link between vectors that goes one way only")
	}
	nodes, err := nodesOf(l.aliases)
	if err != nil {
		return nil, err
	}
	g, v := l.g, l.g.store.view.Load()
	for n := Node(1); nodes.renamed && n < g.store.next; n++ {
		for level := range int(v.state(n).load()&levelBits) + 1 {
			nodes.translate(v.links(n, level))
		}
	}
	for _, s := range l.surplus {
		g.dropCounterpart(s.from, nodes.of(s.to), s.level)
	}
	l.g = nil
	g.count.Store(int64(l.most))
	return g, nil
}

// dropCounterpart takes away the counterpart of a link for which node from had no room.
func (g *Graph) dropCounterpart(from, to Node, level int) {
	v := g.store.view.Load()
	links := v.links(to, level)
	if !slices.Contains(links, uint32(from)) {
		return // there was no room on either side
	}
	removeLink(links, from)
	if level == 0 && links[0] == 0 {
		g.wait(v, to)
	}
}

// nodesByAlias finds nodes. IDs are counted, so nearly all lie near the least one, and an array has those: to look for
// each link in a map takes longer than all the rest of loading.
type nodesByAlias struct {
	least alias
	near  []Node // from least on
	far   map[alias]Node

	renamed bool // some aliases are not the numbers of their nodes
}

// nearSpread is how many entries the array has for each node, at most.
const nearSpread = 8

// nodesOf is given the aliases of the nodes 1, 2 and so on.
func nodesOf(aliases []alias) (*nodesByAlias, error) {
	t := &nodesByAlias{far: map[alias]Node{}}
	if len(aliases) != 0 {
		t.least = slices.Min(aliases)
		t.near = make([]Node, min(int(slices.Max(aliases)-t.least)+1, nearSpread*len(aliases)))
	}
	for i, a := range aliases {
		t.renamed = t.renamed || a != alias(i+1)
		switch {
		case t.of(a) != 0:
			return nil, errors.New("two vectors with the same ID")
		case int(a-t.least) < len(t.near):
			t.near[a-t.least] = Node(i + 1)
		default:
			t.far[a] = Node(i + 1)
		}
	}
	return t, nil
}

// of is the node with an alias, or 0.
func (t *nodesByAlias) of(a alias) Node {
	if i := int(a - t.least); i < len(t.near) {
		return t.near[i]
	}
	return t.far[a]
}

// translate replaces the aliases in a run of links by their nodes.
func (t *nodesByAlias) translate(links []uint32) {
	for i := 0; i < len(links) && links[i] != 0; i++ {
		links[i] = uint32(t.of(alias(links[i])))
	}
}

// Close frees what a Loader has whose graph was not asked for, or was refused. Otherwise it does nothing.
func (l *Loader) Close() {
	l.clearing.Wait()
	if l.g != nil {
		l.g.Close()
	}
}
