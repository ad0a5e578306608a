package lua

import "unsafe"

// Function is a Lua closure or a Go function. A closure has a prototype; a Go function has a Native.
type Function struct {
	proto    *Proto
	upvalues []*upvalue
	env      *Table // the global variables
	*builtin
	measuredIn uint32 // number of the last memory measurement that visited this object; see marker
}

// builtin holds the fields that only Go functions have.
type builtin struct {
	native Native
	values []Value // the Go function's upvalues; see Call.upvalue

	// iterate is set for the iterators of pairs and ipairs. Lua's generic "for" loop calls it directly to avoid the
	// cost of a full call. ok is false if the arguments are invalid.
	iterate func(state, control Value) (k, v Value, ok bool)
	// shortcut is nil for most functions; see SetShortcut.
	shortcut Shortcut
}

// A Shortcut computes the only result of a Go function for its usual arguments. For any others, ok is false and the
// function is called. A Shortcut must not raise errors, retain args or return NaN.
type Shortcut func(args []Value) (result float64, ok bool)

// SetShortcut lets calls of the Go function f try s first. s runs without a call frame, which costs more than a bit
// operation does.
func (f *Function) SetShortcut(s Shortcut) { f.shortcut = s }

// A Native is a function written in Go. It pushes its results and returns their number.
type Native func(c Call) int

// upvalue is a local variable captured by a closure. While the variable is in scope, the upvalue is open and points
// into the stack. Closing the upvalue copies the value into the upvalue itself.
type upvalue struct {
	ptr    *Value // points to the stack slot while the upvalue is open, and to the closed field after that
	closed Value
	index  int      // stack index while open
	next   *upvalue // the open upvalue with the next lower index
	frozen bool     // see Freeze
}

const functionBytes = int(unsafe.Sizeof(Function{}) + unsafe.Sizeof(upvalue{}))

// NewFunction returns a function implemented in Go. The extra values become its upvalues, which the library functions
// of this package read with Call.upvalue.
func NewFunction(native Native, values ...Value) *Function {
	f := &struct {
		Function
		builtin
	}{builtin: builtin{native: native, values: values}}
	f.Function.builtin = &f.builtin
	return &f.Function
}

// Bind returns a closure of p with the state's globals. p must have no upvalues, which is true of every result of
// [Compile].
func (s *State) Bind(p *Proto) *Function { return &Function{proto: p, env: s.Globals} }

// SetEnv sets the function's table of global variables. Closures that the function creates afterwards inherit the
// table.
func (f *Function) SetEnv(globals *Table) { f.env = globals }

// Proto returns the prototype of a Lua function, or nil for a Go function.
func (f *Function) Proto() *Proto { return f.proto }

// closure creates a closure of the prototype p inside the running function parent, whose registers start at stack index
// base. Each upvalue of the closure refers to a register or to an upvalue of parent.
func (t *Thread) closure(p *Proto, parent *Function, base int) *Function {
	t.state.charge(functionBytes)
	f := t.state.region.makeClosure(len(p.captures))
	f.proto, f.env = p, parent.env
	for i, c := range p.captures {
		if c.register {
			f.upvalues[i] = t.findUpvalue(base + int(c.index))
		} else {
			f.upvalues[i] = parent.upvalues[c.index]
		}
	}
	return f
}

// newClosure allocates a function with n upvalue slots. For n up to 4, the function and its slots share one allocation.
func newClosure(n int) *Function {
	switch {
	case n == 0:
		return &Function{}
	case n == 1:
		x := &struct {
			Function
			inline [1]*upvalue
		}{}
		x.upvalues = x.inline[:]
		return &x.Function
	case n <= 4:
		x := &struct {
			Function
			inline [4]*upvalue
		}{}
		x.upvalues = x.inline[:n]
		return &x.Function
	}
	return &Function{upvalues: make([]*upvalue, n)}
}

// findUpvalue returns the open upvalue for a stack index, creating it if necessary. All closures that capture the same
// variable share one upvalue.
func (t *Thread) findUpvalue(index int) *upvalue {
	link := &t.open
	for *link != nil && (*link).index > index {
		link = &(*link).next
	}
	if u := *link; u != nil && u.index == index {
		return u
	}
	u := t.state.region.makeUpvalue()
	u.ptr, u.index, u.next = &t.stack[index], index, *link
	*link = u
	return u
}

// closeUpvalues closes the open upvalues that point to stack[index] or above.
func (t *Thread) closeUpvalues(index int) {
	for t.open != nil && t.open.index >= index {
		u := t.open
		u.closed = *u.ptr
		u.ptr = &u.closed
		t.open, u.next = u.next, nil
	}
}
