package lua

import "unsafe"

// Function is a function with its environment: one of Lua has a prototype, one of Go a Native.
type Function struct {
	proto    *Proto
	upvalues []*upvalue
	env      *Table // the global variables
	*builtin
	seen uint32 // see walk
}

// builtin is the part of a Function that only functions of Go have.
type builtin struct {
	native Native
	values []Value // that it keeps

	// steps is what next, or the function that ipairs returns, does in loops; ok is false if the arguments are wrong.
	steps func(state, control Value) (k, v Value, ok bool)
}

// A Native is a function written in Go. It pushes its results and returns their number.
type Native func(c Call) int

// upvalue is a variable that functions inside others use. As long as the function that declared it runs, it lies in a
// register.
type upvalue struct {
	at    *Value // the register, or own
	own   Value
	index int      // of the register in the thread's stack
	next  *upvalue // that lies below it
}

const functionBytes = int(unsafe.Sizeof(Function{}) + unsafe.Sizeof(upvalue{}))

// NewFunction returns a function of Go. The values are kept for it: see [Call.Kept].
func NewFunction(native Native, values ...Value) *Function {
	f := &struct {
		Function
		builtin
	}{builtin: builtin{native: native, values: values}}
	f.Function.builtin = &f.builtin
	return &f.Function
}

// Bind returns a function of a prototype without upvalues, as Compile makes them.
func (s *State) Bind(p *Proto) *Function { return &Function{proto: p, env: s.Globals} }

// SetEnv changes the global variables that the function sees. Functions that it makes from now on see the same.
func (f *Function) SetEnv(globals *Table) { f.env = globals }

// Proto is the prototype of a function of Lua, or nil.
func (f *Function) Proto() *Proto { return f.proto }

// closure makes a function whose upvalues are registers from base on, or upvalues of the function that makes it.
func (t *Thread) closure(p *Proto, maker *Function, base int) *Function {
	t.state.charge(functionBytes)
	f := newClosure(len(p.captures))
	f.proto, f.env = p, maker.env
	for i, c := range p.captures {
		if c.register {
			f.upvalues[i] = t.capture(base + int(c.index))
		} else {
			f.upvalues[i] = maker.upvalues[c.index]
		}
	}
	return f
}

// newClosure returns a function with room for n upvalues. Those with few take memory once.
func newClosure(n int) *Function {
	switch {
	case n == 0:
		return &Function{}
	case n == 1:
		x := &struct {
			Function
			room [1]*upvalue
		}{}
		x.upvalues = x.room[:]
		return &x.Function
	case n <= 4:
		x := &struct {
			Function
			room [4]*upvalue
		}{}
		x.upvalues = x.room[:n]
		return &x.Function
	}
	return &Function{upvalues: make([]*upvalue, n)}
}

// capture returns the upvalue for a place on the stack. All functions share it.
func (t *Thread) capture(index int) *upvalue {
	link := &t.open
	for *link != nil && (*link).index > index {
		link = &(*link).next
	}
	if u := *link; u != nil && u.index == index {
		return u
	}
	u := &upvalue{at: &t.stack[index], index: index, next: *link}
	*link = u
	return u
}

// close gives the upvalues that lie on the stack from index on a place of their own.
func (t *Thread) close(index int) {
	for t.open != nil && t.open.index >= index {
		u := t.open
		u.own = *u.at
		u.at = &u.own
		t.open, u.next = u.next, nil
	}
}
