package lua

import (
	"math/bits"

	"vermilion/internal/base/invariants"
)

// region is a small bump allocator for the values that are created during one call into Lua. [State.Recycle] resets it
// between calls, so short scripts create no garbage. When the region is full, allocations fall back to the Go heap, so
// its size does not limit long scripts.
type region struct {
	// The unallocated tails of the backing arrays.
	tables []Table
	values []Value
	nodes  []node
	bytes  []byte

	backing *regionArrays // nil until the first Recycle

	// spare holds one discarded node array for each small power-of-two size. Growing tables pass through these sizes,
	// so reusing the arrays avoids most intermediate allocations.
	spare [8][]node
}

type regionArrays struct {
	tables [32]Table
	values [256]Value
	nodes  [64]node
	bytes  [4096]byte
}

// Recycle reclaims the region memory of all previous calls. The caller must ensure that no value from those calls is
// still in use. This is the case if all tables that outlive a call are read-only and the host retains no results.
func (s *State) Recycle() {
	r := &s.region
	if r.backing == nil {
		r.backing = &regionArrays{}
	} else {
		all := r.backing
		clear(all.tables[:len(all.tables)-len(r.tables)])
		clear(all.values[:len(all.values)-len(r.values)])
		clear(all.nodes[:len(all.nodes)-len(r.nodes)])
		if invariants.Enabled {
			poison(all.bytes[:])
		}
	}
	r.tables = r.backing.tables[:]
	r.values = r.backing.values[:]
	r.nodes = r.backing.nodes[:]
	r.bytes = r.backing.bytes[:]
	clear(r.spare[:])
}

// poison overwrites b, so that a string that is wrongly used after Recycle has visibly wrong contents and fails a test.
func poison(b []byte) {
	for i := range b {
		b[i] = '?'
	}
}

// These types combine a small table with the storage for its array part or hash part, so that both take a single
// allocation.
type (
	listOf2 struct {
		Table
		inline [2]Value
	}
	listOf4 struct {
		Table
		inline [4]Value
	}
	recordOf1 struct {
		Table
		inline [1]node
	}
	recordOf2 struct {
		Table
		inline [2]node
	}
	recordOf4 struct {
		Table
		inline [4]node
	}
)

// makeTable returns an empty table with capacity for the given numbers of array elements and hash fields.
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
		t.setNodes(x.inline[:])
	case elements == 0 && fields == 2:
		x := &recordOf2{}
		t = &x.Table
		t.setNodes(x.inline[:])
	case elements == 0 && fields <= 4:
		x := &recordOf4{}
		t = &x.Table
		t.setNodes(x.inline[:])
	case elements <= 2 && fields == 0:
		x := &listOf2{}
		t = &x.Table
		t.array = x.inline[:elements:elements]
	case elements <= 4 && fields == 0:
		x := &listOf4{}
		t = &x.Table
		t.array = x.inline[:elements:elements]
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

// makeNodes returns n empty nodes. n must be a power of two.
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

// freeNodes keeps a discarded node array so that makeNodes can reuse it.
func (r *region) freeNodes(nodes []node) {
	if class := bits.Len(uint(len(nodes))); class > 0 && class < len(r.spare) && r != &noRegion {
		clear(nodes)
		r.spare[class] = nodes
	}
}

// makeBytes returns n uninitialized bytes.
func (r *region) makeBytes(n int) []byte {
	if n > len(r.bytes) {
		return make([]byte, n)
	}
	bytes := r.bytes[:n:n]
	r.bytes = r.bytes[n:]
	return bytes
}
