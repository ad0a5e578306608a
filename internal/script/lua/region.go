package lua

import (
	"math/bits"

	"vermilion/internal/base/invariants"
)

// region is memory for what a call makes, which the next call uses again if Recycle is called between them. Only the
// first values fit: so a short script takes no memory from Go's collector, and a long one as much as it needs.
type region struct {
	// What is left of the arrays below.
	tables []Table
	values []Value
	nodes  []node
	bytes  []byte

	all *regionArrays // nil: there is no region

	// Arrays of few nodes that tables have grown out of: the last one of each size. Tables grow in steps, and so need
	// little more than the largest.
	spare [8][]node
}

type regionArrays struct {
	tables [32]Table
	values [256]Value
	nodes  [64]node
	bytes  [4096]byte
}

// Recycle takes back the memory of all that calls have made before, which must not be in use any more. This is so if
// everything is sealed that code can reach from outside, and the results of calls are not kept.
func (s *State) Recycle() {
	r := &s.region
	if r.all == nil {
		r.all = &regionArrays{}
	} else {
		all := r.all
		clear(all.tables[:len(all.tables)-len(r.tables)])
		clear(all.values[:len(all.values)-len(r.values)])
		clear(all.nodes[:len(all.nodes)-len(r.nodes)])
		if invariants.Enabled {
			spoil(all.bytes[:])
		}
	}
	r.tables, r.values, r.nodes, r.bytes = r.all.tables[:], r.all.values[:], r.all.nodes[:], r.all.bytes[:]
	clear(r.spare[:])
}

// spoil makes texts wrong that are used too long.
func spoil(b []byte) {
	for i := range b {
		b[i] = '?'
	}
}

// Small tables with the room that they begin with, so that they take memory once.
type (
	listOf2 struct {
		Table
		room [2]Value
	}
	listOf4 struct {
		Table
		room [4]Value
	}
	recordOf1 struct {
		Table
		room [1]node
	}
	recordOf2 struct {
		Table
		room [2]node
	}
	recordOf4 struct {
		Table
		room [4]node
	}
)

// makeTable returns an empty table with room for so many elements and other fields.
func (r *region) makeTable(elements, fields int) (t *Table) {
	if len(r.tables) > 0 {
		t = &r.tables[0]
		r.tables = r.tables[1:]
		if elements > 0 {
			t.array = r.makeValues(elements)
		}
		if fields > 0 {
			t.setNodes(r.makeNodes(1 << ceilLog2(fields)))
		}
		return t
	}
	switch {
	case elements == 0 && fields == 0:
		return &Table{}
	case elements == 0 && fields == 1:
		x := &recordOf1{}
		t = &x.Table
		t.setNodes(x.room[:])
	case elements == 0 && fields == 2:
		x := &recordOf2{}
		t = &x.Table
		t.setNodes(x.room[:])
	case elements == 0 && fields <= 4:
		x := &recordOf4{}
		t = &x.Table
		t.setNodes(x.room[:])
	case elements <= 2 && fields == 0:
		x := &listOf2{}
		t = &x.Table
		t.array = x.room[:elements:elements]
	case elements <= 4 && fields == 0:
		x := &listOf4{}
		t = &x.Table
		t.array = x.room[:elements:elements]
	default:
		t = &Table{}
		if elements > 0 {
			t.array = make([]Value, elements)
		}
		if fields > 0 {
			t.setNodes(make([]node, 1<<ceilLog2(fields)))
		}
	}
	return t
}

func (r *region) makeValues(n int) []Value {
	if n > len(r.values) {
		return make([]Value, n)
	}
	values := r.values[:n:n]
	r.values = r.values[n:]
	return values
}

// makeNodes returns so many nodes, which is a power of two.
func (r *region) makeNodes(n int) []node {
	if class := bits.Len(uint(n)); class < len(r.spare) && r.spare[class] != nil {
		nodes := r.spare[class]
		r.spare[class] = nil
		return nodes
	}
	if n > len(r.nodes) {
		return make([]node, n)
	}
	nodes := r.nodes[:n:n]
	r.nodes = r.nodes[n:]
	return nodes
}

// freeNodes takes nodes back that no table has any more.
func (r *region) freeNodes(nodes []node) {
	if class := bits.Len(uint(len(nodes))); class > 0 && class < len(r.spare) && r != &noRegion {
		clear(nodes)
		r.spare[class] = nodes
	}
}

// makeBytes returns n bytes with any content.
func (r *region) makeBytes(n int) []byte {
	if n > len(r.bytes) {
		return make([]byte, n)
	}
	bytes := r.bytes[:n:n]
	r.bytes = r.bytes[n:]
	return bytes
}
