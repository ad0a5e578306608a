package lua

import (
	"math/bits"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// region is a bump allocator for the values that are created during one call into Lua. [State.Recycle] resets it
// between calls, so short scripts create no garbage. When the region is full, allocations fall back to the Go heap, so
// its size does not limit long scripts.
type region struct {
	tables    slab[Table]
	values    slab[Value]
	nodes     slab[node]
	bytes     slab[byte]
	functions slab[Function]
	upvalues  slab[upvalue]
	captures  slab[*upvalue]

	// spare holds one discarded node array for each small power-of-two size. Growing tables pass through these sizes,
	// so reusing the arrays avoids most intermediate allocations.
	spare [8][]node
}

// A slab is the part of a region for one type. It is empty until the first Recycle.
type slab[T any] struct {
	items    []T
	used     int
	ranShort bool
}

// The range of the size of a slab, in bytes.
const (
	minSlab = 2 << 10
	maxSlab = 64 << 10
)

// take returns n unused items, or nil if there are not enough.
func (s *slab[T]) take(n int) []T {
	from, to := s.used, s.used+n
	if to > len(s.items) {
		if s.items != nil { // all goroutines share noRegion
			s.ranShort = true
		}
		return nil
	}
	s.used = to
	return s.items[from:to:to]
}

// recycle makes all items unused and zero. A slab that has run short doubles, up to maxSlab.
func (s *slab[T]) recycle() {
	clear(s.items[:s.used])
	size := int(unsafe.Sizeof(s.items[0]))
	if n := max(2*len(s.items), minSlab/size); (s.items == nil || s.ranShort) && n*size <= maxSlab {
		s.items = make([]T, n)
	}
	s.used, s.ranShort = 0, false
}

// Recycle reclaims the region memory of all previous calls. The caller must ensure that no value from those calls is
// still in use. This is the case if all tables that outlive a call are read-only and the host retains no results.
//
// A function that is wrongly used afterwards has no code, so its call fails.
func (s *State) Recycle() {
	r := &s.region
	r.tables.recycle()
	r.values.recycle()
	r.nodes.recycle()
	r.bytes.recycle()
	r.functions.recycle()
	r.upvalues.recycle()
	r.captures.recycle()
	if invariants.Enabled {
		poison(r.bytes.items)
	}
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
	if tables := r.tables.take(1); tables != nil {
		t = &tables[0]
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
	if values := r.values.take(n); values != nil {
		return values
	}
	return make([]Value, n)
}

// makeNodes returns n empty nodes. n must be a power of two.
func (r *region) makeNodes(n int) []node {
	if class := bits.Len(uint(n)); class < len(r.spare) && r.spare[class] != nil {
		nodes := r.spare[class]
		r.spare[class] = nil
		return nodes
	}
	if nodes := r.nodes.take(n); nodes != nil {
		return nodes
	}
	return make([]node, n)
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
	if bytes := r.bytes.take(n); bytes != nil {
		return bytes
	}
	return make([]byte, n)
}

// makeClosure returns a function with n upvalue slots.
func (r *region) makeClosure(n int) *Function {
	functions, captures := r.functions.take(1), r.captures.take(n)
	if functions == nil || captures == nil {
		return newClosure(n)
	}
	functions[0].upvalues = captures
	return &functions[0]
}

func (r *region) makeUpvalue() *upvalue {
	if upvalues := r.upvalues.take(1); upvalues != nil {
		return &upvalues[0]
	}
	return new(upvalue)
}
