package lua

import "slices"

// Freezing lets several states run the same closures. Freeze marks the tables and upvalues that the closures can reach,
// and Import copies them into another state. The copies behave like the originals for as long as neither is modified.
// State.BeforeThaw reports the first modification of each frozen table or upvalue, and can prevent it.

// Freeze freezes all tables and upvalues that are reachable from the given Lua functions, except through their
// environments. It fails, and changes nothing, if they reach a value that cannot be copied, or more than limit values.
func Freeze(functions []*Function, limit int) (ok bool) {
	f := freezer{seen: map[Value]bool{}, left: limit}
	for _, fn := range functions {
		f.pending = append(f.pending, fn.Value())
	}
	for len(f.pending) > 0 {
		v := f.pending[len(f.pending)-1]
		f.pending = f.pending[:len(f.pending)-1]
		if !f.visit(v) {
			return false
		}
	}
	for v := range f.seen {
		if t := v.AsTable(); t != nil {
			t.readonly, t.frozen = true, true
			continue
		}
		for _, u := range v.AsFunction().upvalues {
			u.frozen = true
		}
	}
	return true
}

// freezer finds the objects to freeze.
type freezer struct {
	pending []Value
	seen    map[Value]bool // tables and functions
	left    int            // the number of values that may still be queued
}

// isObject reports whether v is compared by identity.
func isObject(v Value) bool { return v.Type() >= TypeTable }

// visit queues the values to which v refers, and reports whether v can be copied.
func (f *freezer) visit(v Value) bool {
	if !isObject(v) || f.seen[v] {
		return true
	}
	f.seen[v] = true
	if t := v.AsTable(); t != nil {
		return f.visitTable(t)
	}
	fn := v.AsFunction()
	if fn == nil || fn.proto == nil {
		return false
	}
	for _, u := range fn.upvalues {
		f.pending = append(f.pending, *u.ptr)
	}
	f.left -= len(fn.upvalues)
	return f.left >= 0
}

func (f *freezer) visitTable(t *Table) bool {
	f.left -= len(t.array) + len(t.nodes)
	if f.left < 0 || t.readonly || t.meta != nil {
		return false
	}
	f.pending = append(f.pending, t.array...)
	for _, n := range t.nodes {
		if isObject(n.key) { // its position in the table depends on its address, which differs in a copy
			return false
		}
		f.pending = append(f.pending, n.val)
	}
	return true
}

// Import returns frozen copies of functions that another state has frozen and has not modified since. The copies use
// the globals of s. The other state must not run meanwhile, but several states may import from it at the same time.
func (s *State) Import(functions []*Function) []*Function {
	im := importer{env: s.Globals, objects: map[Value]Value{}, upvalues: map[*upvalue]*upvalue{}}
	copies := make([]*Function, len(functions))
	for i, fn := range functions {
		copies[i] = im.value(fn.Value()).AsFunction()
	}
	return copies
}

// importer copies frozen objects. Its maps lead from each original to its copy, which preserves sharing and cycles.
type importer struct {
	env      *Table
	objects  map[Value]Value
	upvalues map[*upvalue]*upvalue
}

func (im *importer) value(v Value) Value {
	if !isObject(v) {
		return v
	}
	if copied, ok := im.objects[v]; ok {
		return copied
	}
	if t := v.AsTable(); t != nil {
		return im.table(t)
	}
	return im.function(v.AsFunction())
}

func (im *importer) table(src *Table) Value {
	t := &Table{
		array: slices.Clone(src.array), nodes: slices.Clone(src.nodes), free: src.free, readonly: true, frozen: true,
	}
	im.objects[src.Value()] = t.Value()
	for i, v := range t.array {
		t.array[i] = im.value(v)
	}
	for i := range t.nodes {
		t.nodes[i].val = im.value(t.nodes[i].val)
	}
	return t.Value()
}

func (im *importer) function(src *Function) Value {
	f := newClosure(len(src.upvalues))
	f.proto, f.env = src.proto, im.env
	im.objects[src.Value()] = f.Value()
	for i, original := range src.upvalues {
		u := im.upvalues[original]
		if u == nil {
			u = &upvalue{frozen: true}
			u.ptr = &u.closed
			im.upvalues[original] = u
			u.closed = im.value(*original.ptr)
		}
		f.upvalues[i] = u
	}
	return f.Value()
}

// beforeThaw runs the BeforeThaw hook, and aborts execution if the hook returns an error.
func (t *Thread) beforeThaw() {
	if err := t.state.BeforeThaw(); err != nil {
		t.abort(err)
	}
}

// thaw makes a read-only table writable if it is only frozen, not sealed. It reports whether it did.
func (t *Thread) thaw(table *Table) bool {
	if !table.frozen {
		return false
	}
	t.beforeThaw()
	table.readonly, table.frozen = false, false
	return true
}

// setFrozenUpvalue is the slow path of OpSetUpvalue.
func (t *Thread) setFrozenUpvalue(u *upvalue, v Value) {
	t.beforeThaw()
	*u.ptr, u.frozen = v, false
}
