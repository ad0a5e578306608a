package graph

import (
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync/atomic"
)

// Loader makes a graph of saved nodes. It trusts nothing that it is given: a search would follow a wrong link anywhere.
//
// A link may lead to a node that comes later. That gets its place at once, so that links are never kept in another
// form. The place has no memory before the node comes: a link takes a few bytes of a file, a place up to 300 kB.
type Loader struct {
	g     *Graph          // nil when it was given away
	most  int             // nodes that were announced
	nodes map[uint64]Node // by ID
	low   []Node          // the same for low IDs, once there are many; see index
	named int             // nodes that have a place
	added int

	// balance is 0 when each link that was added has its counterpart: one adds a number, the other subtracts it, and
	// the numbers can't be foretold.
	balance uint64
	salt    [2]uint64
	surplus []surplus
	sorted  []uint64 // scratch: a node's links on a level
	code    []byte   // scratch: its vector, with what follows it
}

// surplus is a link for which node from has no room. In rare cases Redis gives a node more links than others have.
type surplus struct {
	from, to Node
	level    int
}

// Load begins to make a graph of n saved nodes.
func Load(o Options, n int) *Loader {
	return &Loader{g: New(o), most: n, nodes: map[uint64]Node{}, salt: [2]uint64{rand.Uint64(), rand.Uint64()}}
}

// Add adds a node, which may have links to nodes that come later. It keeps nothing of s. After an error the Loader can
// only be closed.
func (l *Loader) Add(s *Saved) (Node, error) {
	size := vectorBytes(l.g.Options())
	switch {
	case len(s.Vector) != size:
		return 0, fmt.Errorf("vector %d has %d bytes instead of %d", s.ID, len(s.Vector), size)
	case len(s.Links) < 1 || len(s.Links) > maxLevel+1:
		return 0, fmt.Errorf("vector %d is on %d levels", s.ID, len(s.Links))
	}
	n, err := l.node(s.ID)
	if err != nil {
		return 0, err
	}
	if v := l.g.store.view.Load(); uint32(n) < v.places && v.has(n, 0) {
		return 0, fmt.Errorf("vector %d is there twice", s.ID)
	}
	l.g.store.prepare(n)
	v := l.g.store.view.Load()
	l.code = slices.Grow(l.code[:0], int(v.stride))[:v.stride]
	copy(l.code, s.Vector)
	v.finish(l.code, s.Scale)
	l.g.store.settle(n, l.code, s.Norm, len(s.Links)-1)
	if l.added++; l.added == 1+l.most/64 { // not before: a few bytes may announce billions
		l.index()
	}
	for level, ids := range s.Links {
		if err := l.link(n, level, ids); err != nil {
			return 0, fmt.Errorf("vector %d, level %d: %w", s.ID, level, err)
		}
	}
	l.begin(n)
	return n, nil
}

// node is the node with an ID, which may not have been added yet.
func (l *Loader) node(id uint64) (Node, error) {
	isLow := id < uint64(len(l.low))
	if isLow && l.low[id] != 0 {
		return l.low[id], nil
	}
	if n, ok := l.nodes[id]; ok {
		return n, nil
	}
	if l.named >= l.most {
		return 0, errors.New("more vectors than announced")
	}
	n := l.g.store.next
	l.g.store.next++
	if l.named++; isLow {
		l.low[id] = n
	} else {
		l.nodes[id] = n
	}
	return n, nil
}

// index moves the IDs up to twice the number of nodes into an array. These are nearly all, because IDs are counted, and
// to look for each link in a map takes a third of the time of loading.
func (l *Loader) index() {
	l.low = make([]Node, 2*l.most+1)
	high := map[uint64]Node{}
	for id, n := range l.nodes {
		if id < uint64(len(l.low)) {
			l.low[id] = n
		} else {
			high[id] = n
		}
	}
	l.nodes = high
}

func (l *Loader) link(n Node, level int, ids []uint64) error {
	l.sorted = append(l.sorted[:0], ids...)
	slices.Sort(l.sorted)
	for i, id := range l.sorted {
		if i > 0 && id == l.sorted[i-1] {
			return fmt.Errorf("two links to vector %d", id)
		}
	}
	links := l.g.store.view.Load().links(n, level)
	for i, id := range ids {
		o, err := l.node(id)
		if err != nil {
			return err
		}
		if o == n {
			return errors.New("a link to itself")
		}
		l.weigh(n, o, level)
		if i < len(links) {
			atomic.StoreUint32(&links[i], uint32(o))
			continue
		}
		l.surplus = append(l.surplus, surplus{n, o, level})
	}
	return nil
}

// weigh puts a link into the balance. That a node is on the levels of its links follows from their counterparts.
func (l *Loader) weigh(from, to Node, level int) {
	a, b := uint64(min(from, to)), uint64(max(from, to))
	high, low := bits.Mul64(a<<32|b^l.salt[0], uint64(level+1)*0x9E3779B97F4A7C15^l.salt[1])
	high, low = bits.Mul64(high^l.salt[1], low^l.salt[0])
	if from < to {
		l.balance += high ^ low
	} else {
		l.balance -= high ^ low
	}
}

// begin has a node wait to be linked if it has no links, and searches begin with it if it is on the highest level.
func (l *Loader) begin(n Node) {
	v := l.g.store.view.Load()
	if v.links(n, 0)[0] == 0 {
		l.g.waiting.add(n)
		return
	}
	l.g.begin(v, n)
}

// begin notes that a node has its links. Searches begin with it if it is on the highest level.
func (g *Graph) begin(v *view, n Node) {
	x := v.state(n)
	x.store(x.load() | linked)
	level := int(x.load() & levelBits)
	if entry, highest := g.entry.get(); entry == 0 || level > highest {
		g.entry.set(n, level)
	}
}

// Graph returns the graph when all nodes were added. Vectors without links wait to be linked.
func (l *Loader) Graph() (*Graph, error) {
	switch {
	case l.added != l.most || l.named != l.most:
		return nil, fmt.Errorf("%d vectors instead of %d", l.added, l.most)
	case l.balance != 0:
		return nil, errors.New("a link between vectors that goes one way only")
	}
	g := l.g
	l.g = nil
	g.count.Store(int64(l.added))
	g.dropSurplus(l.surplus)
	return g, nil
}

// dropSurplus takes the counterparts of links away for which there was no room.
func (g *Graph) dropSurplus(all []surplus) {
	v := g.store.view.Load()
	for _, s := range all {
		links := v.links(s.to, s.level)
		if !slices.Contains(links, uint32(s.from)) {
			continue // there was no room on either side
		}
		removeLink(links, s.from)
		if s.level == 0 && links[0] == 0 {
			g.wait(v, s.to)
		}
	}
}

// Close frees what a Loader has whose graph was not asked for, or was refused. Otherwise it does nothing.
func (l *Loader) Close() {
	if l.g != nil {
		l.g.Close()
	}
}
