package types

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"

	"vermilion/internal/base/radix"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
	"vermilion/internal/vector/filter"
	"vermilion/internal/vector/hnsw"
)

// VectorSet is the value of an entry of type VectorSet: elements, each with a name, a vector and perhaps attributes.
//
//	root     table of the elements by name; each is a pair [name][node in 4 bytes, attributes]
//	vectors  what lies outside of the arena: the graph, by node the ref of the element, and the names in order
//
// Searches may go on without the shard's lock: see VectorSearch. Other methods need it.
type VectorSet struct {
	a *arena.Arena
	e entry.Entry
	*vectors
}

// vectors is what a vector set has outside of its arena, where it is found by the root of the value.
type vectors struct {
	graph      *sharedGraph                    // nil while a file is read, and when another value has taken it over
	names      tree.Tree                       // of the elements, by name; its nodes are in the arena
	elements   atomic.Pointer[[]atomic.Uint32] // by node, the ref of its pair, 0 for none
	reduction  *Reduction                      // of vectors that come from clients; nil: there is none
	attributes int                             // elements that have some
	changes    int                             // how often something was changed
	counted    VectorTotals                    // what of it is in the totals of the arena
	id         int                             // no two sets have the same
	added      int                             // nodes that there have been
	places     int                             // more than the number of any node that has had an element
	columns    []*filter.Column                // of fields that searches have asked for, the last used last
	scratch    filter.Matcher                  // to read fields
	searches   searches

	attributeBytes int // of all elements together
}

// Link links all vectors that wait for that.
func (v *vectors) Link() {
	for v.graph.Link(math.MaxInt) != 0 {
		runtime.Gosched() // others are about to link the last ones
	}
}

// nodeSize is how many bytes the node of an element takes in front of its attributes.
const nodeSize = 4

// NewVectorSet makes an empty vector set, which no key may have for long, and returns its root. reduction may be nil.
func NewVectorSet(a *arena.Arena, o hnsw.Options, reduction *Reduction) arena.Ref {
	return newVectorRoot(a, &vectors{graph: share(hnsw.New(o)), reduction: reduction})
}

var lastVectorSet atomic.Int64

func newVectorRoot(a *arena.Arena, v *vectors) arena.Ref {
	if v.elements.Load() == nil {
		v.elements.Store(new([]atomic.Uint32))
	}
	v.id = int(lastVectorSet.Add(1))
	r := newRootTable(a)
	outsideOf(a).vectors[r] = v
	v.charge(a)
	return r
}

// VectorSetOf is the vector set in e, an entry of the arena a.
func VectorSetOf(a *arena.Arena, e entry.Entry) VectorSet {
	return VectorSet{a, e, outsideOf(a).vectors[e.Root()]}
}

// Graph is the graph of the vectors. Only the set's own methods may change it.
func (s VectorSet) Graph() *hnsw.Graph { return s.graph.Graph }

// Reduction is that of the vectors that come from clients, nil if they are not reduced.
func (s VectorSet) Reduction() *Reduction { return s.reduction }

// Len is the number of elements.
func (s VectorSet) Len() int { return s.table().Len() }

// WithAttributes is how many elements have attributes.
func (s VectorSet) WithAttributes() int { return s.attributes }

// AttributeBytes is the size of the attributes of all elements.
func (s VectorSet) AttributeBytes() int { return s.attributeBytes }

func (s VectorSet) table() *table.Table { return rootTable(s.a, s.e.Root()) }

func (s VectorSet) find(name []byte) (table.Probe, bool) { return s.findHashed(hashField(name), name) }

func (s VectorSet) findHashed(sum uint64, name []byte) (p table.Probe, ok bool) {
	for p = s.table().Find(s.a, sum); p.Next(s.a); {
		if string(pairAt(s.a, p.Ref()).field()) == string(name) {
			return p, true
		}
	}
	return p, false
}

// Node is the node of an element.
func (s VectorSet) Node(name []byte) (n hnsw.Node, ok bool) {
	p, ok := s.find(name)
	if !ok {
		return 0, false
	}
	return nodeAt(s.a, p.Ref()), true
}

func nodeAt(a *arena.Arena, r arena.Ref) hnsw.Node {
	return hnsw.Node(binary.LittleEndian.Uint32(pairAt(a, r).value()))
}

// Element is what an element is called and its attributes, which are empty if it has none. Both are views. ok is false
// if there is no such node.
func (s VectorSet) Element(n hnsw.Node) (name, attributes []byte, ok bool) {
	r := s.element(n)
	if r == 0 {
		return nil, nil, false
	}
	p := pairAt(s.a, r)
	return p.field(), p.value()[nodeSize:], true
}

// element is the ref of the pair of a node, 0 if there is none.
func (v *vectors) element(n hnsw.Node) arena.Ref {
	if all := *v.elements.Load(); int(n) < len(all) {
		return arena.Ref(all[n].Load())
	}
	return 0
}

// setElement gives a node another pair, or none.
func (v *vectors) setElement(a *arena.Arena, n hnsw.Node, r arena.Ref) {
	all := *v.elements.Load()
	if int(n) >= len(all) {
		more := make([]atomic.Uint32, max(2*len(all), int(n)+1, 8))
		for i := range all {
			more[i].Store(all[i].Load())
		}
		v.elements.Store(&more) // searches may go on with the old one: what it names is freed after them
		all = more
		for _, c := range v.columns {
			c.Grow(len(all))
		}
	}
	all[n].Store(uint32(r))
	v.places = max(v.places, int(n)+1)
	var attributes []byte
	if r != 0 {
		attributes = pairAt(a, r).value()[nodeSize:]
	}
	for _, c := range v.columns {
		c.Set(int(n), attributes, &v.scratch)
	}
}

// Add adds an element, or gives one that is there another vector, and says whether it is new. attributes are those that
// it gets; nil: an old element keeps its own. The vector has been reduced if it had to be. effort is that of
// graph.AddWith.
func (s VectorSet) Add(name []byte, vector []float32, attributes []byte, effort int) (created bool) {
	p, found := s.find(name)
	if !found {
		n := s.graph.AddWithEF(effort, hnsw.Float32Bytes(vector))
		s.insert(name, attributes, n)
		s.changed()
		return true
	}
	old := nodeAt(s.a, p.Ref())
	if attributes == nil {
		attributes = pairAt(s.a, p.Ref()).value()[nodeSize:]
	}
	s.keep(old)
	n := s.graph.AddWithEF(effort, hnsw.Float32Bytes(vector))
	s.replace(p, name, attributes, n)
	s.drop(old)
	s.added++
	s.changed()
	return false
}

// insert adds an element with a node that has no element yet.
func (s VectorSet) insert(name, attributes []byte, n hnsw.Node) {
	r, sum := newElement(s.a, name, attributes, n), hashField(name)
	s.table().Insert(s.a, sum, table.TagOf(sum), r, hashPair)
	s.insertName(s.a, r)
	s.setElement(s.a, n, r)
	s.added++
	s.attributeBytes += len(attributes)
	if len(attributes) != 0 {
		s.attributes++
	}
}

// replace gives the element at p other attributes and another node. They may be views of the old ones.
func (s VectorSet) replace(p table.Probe, name, attributes []byte, n hnsw.Node) {
	old := p.Ref()
	s.attributeBytes += len(attributes) - len(pairAt(s.a, old).value()[nodeSize:])
	if len(pairAt(s.a, old).value()) > nodeSize {
		s.attributes--
	}
	if len(attributes) != 0 {
		s.attributes++
	}
	r := newElement(s.a, name, attributes, n)
	at, _ := s.names.Find(s.a, radix.Head(name), comparesName(name))
	s.names.Replace(s.a, &at, r, elementHint)
	p.Replace(r)
	s.setElement(s.a, n, r)
	s.searches.free(s.a, old)
}

func newElement(a *arena.Arena, name, attributes []byte, n hnsw.Node) arena.Ref {
	size := pairSize(len(name), nodeSize+len(attributes))
	r := a.Alloc(size)
	b := a.View(r, size)
	at := putLength(b, len(name))
	at += putLength(b[at:], nodeSize+len(attributes))
	at += copy(b[at:], name)
	binary.LittleEndian.PutUint32(b[at:], uint32(n))
	copy(b[at+nodeSize:], attributes)
	return r
}

// Remove removes an element and says whether it was there. The caller deletes a set that is empty then.
func (s VectorSet) Remove(name []byte) bool {
	p, ok := s.find(name)
	if !ok {
		return false
	}
	r := p.Ref()
	n := nodeAt(s.a, r)
	s.keep(n)
	s.attributeBytes -= len(pairAt(s.a, r).value()[nodeSize:])
	if len(pairAt(s.a, r).value()) > nodeSize {
		s.attributes--
	}
	s.table().Delete(s.a, hashField(name), p, hashPair)
	at, _ := s.names.Find(s.a, radix.Head(name), comparesName(name))
	s.names.Delete(s.a, &at, elementHint)
	s.drop(n)
	s.searches.free(s.a, r)
	s.changed()
	return true
}

// drop removes a node whose element has gone, or has another one.
func (s VectorSet) drop(n hnsw.Node) {
	s.setElement(s.a, n, 0)
	s.graph.Delete(n)
}

// SetAttributes gives an element other attributes, or none if they are empty, and says whether it is there.
func (s VectorSet) SetAttributes(name, attributes []byte) bool {
	p, ok := s.find(name)
	if !ok {
		return false
	}
	n := nodeAt(s.a, p.Ref())
	s.keep(n)
	s.replace(p, name, attributes, n)
	s.changed()
	return true
}

// keep must come before a change of an element, for a snapshot that has still to read it.
func (s VectorSet) keep(n hnsw.Node) {
	if !s.e.Frozen() {
		return
	}
	if f := frozenOf(s.a, s.e); f != nil && f.parts != nil {
		f.parts.(*frozenVectors).keep(s, n)
	}
}

// changed must follow every change.
func (s VectorSet) changed() {
	s.changes++
	s.charge(s.a)
}

// ID is a number that no other vector set has.
func (s VectorSet) ID() int { return s.id }

// Added is how many vectors the set has been given.
func (s VectorSet) Added() int { return s.added }

// TopLevel is the highest level of the graph on which an element is.
func (s VectorSet) TopLevel() (level int) {
	for i, n := range s.graph.Levels() {
		if n != 0 {
			level = i
		}
	}
	return level
}

// Sample is n elements, at most Len, chosen at random.
func (s VectorSet) Sample(rng *rand.Rand, n int) []hnsw.Node {
	all, few := make([]hnsw.Node, 0, n), 5*n <= s.Len()
	if few { // it does not take many more draws than elements
		taken := make(map[arena.Ref]struct{}, n)
		for len(all) < n {
			r := s.table().Random(s.a, rng)
			if _, twice := taken[r]; !twice {
				taken[r] = struct{}{}
				all = append(all, nodeAt(s.a, r))
			}
		}
		return all
	}
	elements := *s.vectors.elements.Load()
	for i := range elements {
		if elements[i].Load() != 0 {
			all = append(all, hnsw.Node(i))
		}
	}
	for i := range n {
		j := i + rng.IntN(len(all)-i)
		all[i], all[j] = all[j], all[i]
	}
	return all[:n]
}

// Random is the name of an element, a view.
func (s VectorSet) Random(rng *rand.Rand) []byte {
	return pairAt(s.a, s.table().Random(s.a, rng)).field()
}

// Names calls visit with names in alphabetical order, from number i on, until that returns false.
func (s VectorSet) Names(i int, visit func(name []byte) bool) {
	for at := s.names.AtIndex(s.a, i); !s.names.AtEnd(s.a, &at); s.names.Next(s.a, &at) {
		if !visit(pairAt(s.a, s.names.Ref(s.a, &at)).field()) {
			return
		}
	}
}

// NamesBefore is how many names come before one, which need not be there, and counts that one, too, if itself is set.
func (s VectorSet) NamesBefore(name []byte, itself bool) int {
	seek := s.names.SeekGE
	if itself {
		seek = s.names.SeekGT
	}
	at := seek(s.a, radix.Head(name), comparesName(name))
	return s.names.Index(s.a, &at)
}

// insertName puts the name of a new element where it belongs.
func (v *vectors) insertName(a *arena.Arena, r arena.Ref) {
	v.names.Insert(a, tree.Item{Ref: r}, comparesName(pairAt(a, r).field()), elementHint)
}

func comparesName(name []byte) tree.Compare {
	return func(a *arena.Arena, r arena.Ref) int { return bytes.Compare(name, pairAt(a, r).field()) }
}

func elementHint(a *arena.Arena, r arena.Ref) uint64 { return radix.Head(pairAt(a, r).field()) }

// mostColumns is how many fields have a column.
const mostColumns = 16

// Columns are those of some fields, by node. If there are too many of them, ok is false. They are kept up to date from
// now on, until others have taken their place.
func (s VectorSet) Columns(fields [][]byte) (all []*filter.Column, ok bool) {
	if len(fields) > mostColumns {
		return nil, false
	}
	for _, f := range fields {
		i := slices.IndexFunc(s.columns, func(c *filter.Column) bool { return string(c.Field()) == string(f) })
		c := (*filter.Column)(nil)
		switch {
		case i >= 0:
			c = s.columns[i]
			s.columns = slices.Delete(s.columns, i, i+1)
		case len(s.columns) == mostColumns:
			s.columns = slices.Delete(s.columns, 0, 1)
			fallthrough
		default:
			c = filter.NewColumn(f, len(*s.elements.Load()))
		}
		s.columns = append(s.columns, c)
		all = append(all, c)
	}
	return all, true
}
