package lua

import "unsafe"

// Thread is the main program or a coroutine: a stack of values, and the functions that run.
//
//	... | function | extra arguments | registers ...                      | free
//	      frame.function               frame.base                           top
//
// A function finds its arguments in the registers from base on. Its results take the place of the function.
type Thread struct {
	state   *State
	stack   []Value
	top     int // the first free place; during a Lua function only valid after a call that gives all its results
	high    int // where values may lie that are of no use any more
	frames  []frame
	open    *upvalue  // the variables on the stack that functions have captured, the highest first
	handler *Function // for errors; nil: none

	// Of a coroutine:
	status   status
	resumer  *Thread
	calls    int    // State.calls when it was resumed
	overflow bool   // an error for too many frames is being handled
	seen     uint32 // see walk
}

// frame is a function that runs.
type frame struct {
	fn       *Function
	function int32 // where it lies on the stack
	base     int32
	pc       int32 // the next instruction of a function of Lua
	results  int32 // that are wanted, or allResults
	lost     int32 // functions whose frame this one has taken by a tail call
	traced   int32 // the last instruction that a debugger was told of
	told     bool  // the debugger was told of the instruction that comes next
}

// Limits, as those of PUC-Rio's Lua.
const (
	maxCalls    = 200   // functions inside each other that lie on Go's stack
	callReserve = 25    // for handling an error of too many
	maxFrames   = 16383 // functions inside each other on one thread
	maxResults  = 8000  // values on the stack of a function of Go

	window = 256 // places that there always are from a frame's base on, so that no register has to be checked
)

func (s *State) newThread() *Thread {
	return &Thread{state: s, stack: make([]Value, window+64)}
}

const threadBytes = int(unsafe.Sizeof(Thread{})) + (window+64)*valueBytes

// room makes sure that the stack has a window from index on.
func (t *Thread) room(index int) {
	if index+window <= len(t.stack) {
		return
	}
	n := 2*len(t.stack) + index
	t.state.charge(n * valueBytes)
	stack := make([]Value, n)
	copy(stack, t.stack)
	t.stack = stack
	for u := t.open; u != nil; u = u.next {
		u.at = &stack[u.index]
	}
}

func (t *Thread) push(v Value) {
	t.room(t.top)
	t.stack[t.top] = v
	t.top++
}

// enterFrame adds a frame. The error for too many leaves room for the functions that handle it.
func (t *Thread) enterFrame(f frame) {
	if n := len(t.frames); n < min(cap(t.frames), maxFrames) {
		t.frames = t.frames[:n+1]
		t.frames[n] = f
		return
	}
	if len(t.frames) >= maxFrames {
		if len(t.frames) >= 2*maxFrames {
			panic(&Error{Value: String(errHandling)})
		}
		if !t.overflow {
			t.overflow = true
			t.fail("stack overflow")
		}
	}
	if len(t.frames) == cap(t.frames) { // never more room than frames are allowed
		t.frames = append(make([]frame, 0, min(max(2*len(t.frames), 8), 2*maxFrames)), t.frames...)
		if len(t.frames) < maxFrames {
			t.frames = t.frames[:len(t.frames):min(cap(t.frames), maxFrames)]
		}
	}
	t.frames = append(t.frames, f)
}

// outcome is what became of entering a function.
type outcome int

const (
	entered outcome = iota // it is one of Lua and has the last frame now
	returned
	yielded
)

// enter begins to call what lies at a place of the stack, with all arguments between it and top.
func (t *Thread) enter(at, results int) outcome {
	f := t.stack[at].AsFunction()
	if f == nil {
		f = t.callHandler(at)
	}
	if f.proto == nil {
		return t.enterNative(f, at, results)
	}
	p, base := f.proto, at+1
	if p.varargs {
		base = t.moveParameters(p, at)
	} else {
		t.room(base)
		for t.top < base+p.params {
			t.stack[t.top] = Value{}
			t.top++
		}
	}
	t.room(base)
	t.high = max(t.high, base+p.registers)
	t.enterFrame(frame{fn: f, function: int32(at), base: int32(base), results: int32(results)})
	return entered
}

// moveParameters puts the parameters of a function with varargs behind all its arguments, and returns its base.
func (t *Thread) moveParameters(p *Proto, at int) (base int) {
	given := t.top - at - 1
	for ; given < p.params; given++ {
		t.push(Value{})
	}
	var arg Value
	if p.argTable {
		extra := t.stack[at+1+p.params : t.top]
		list := t.state.NewTable(len(extra), 1)
		copy(list.array, extra)
		list.SetField("n", Number(float64(len(extra))))
		arg = list.Value()
	}
	base = t.top
	t.room(base + p.params + 1)
	for i := range p.params {
		from := &t.stack[at+1+i]
		t.stack[base+i] = *from
		*from = Value{}
	}
	t.stack[base+p.params] = arg
	return base
}

func (t *Thread) enterNative(f *Function, at, results int) outcome {
	t.room(t.top)
	t.enterFrame(frame{fn: f, function: int32(at), base: int32(at + 1), results: int32(results)})
	return t.runNative(f, at)
}

// runNative runs a function of Go that has the last frame.
func (t *Thread) runNative(f *Function, at int) outcome {
	n := f.native(Call{t, at + 1, t.top - at - 1})
	if n < 0 {
		return yielded
	}
	if last := len(t.frames) - 1; n == 1 && t.frames[last].results == 1 { // as nearly always
		t.high = max(t.high, t.top)
		t.stack[at] = t.stack[t.top-1]
		t.frames, t.top = t.frames[:last], at+1
		return returned
	}
	t.leave(t.top - n)
	return returned
}

// leave ends the last frame. Its results lie between first and top.
func (t *Thread) leave(first int) {
	f := &t.frames[len(t.frames)-1]
	t.frames = t.frames[:len(t.frames)-1]
	to, n := int(f.function), t.top-first
	t.high = max(t.high, t.top)
	if f.results >= 0 {
		for n < int(f.results) {
			t.room(first + n)
			t.stack[first+n] = Value{}
			n++
		}
		n = int(f.results)
	}
	copy(t.stack[to:], t.stack[first:first+n])
	t.top = to + n
}

// callHandler puts the function that its metatable names for calls before a value that is none.
func (t *Thread) callHandler(at int) *Function {
	f := t.state.handler(t.stack[at], eventCall).AsFunction()
	if f == nil {
		t.typeError(t.stack[at], "call", at)
	}
	t.push(Value{})
	copy(t.stack[at+1:t.top], t.stack[at:t.top-1])
	t.stack[at] = f.Value()
	return f
}

// call calls what lies at a place of the stack, and returns when it has ended. The results lie there then.
func (t *Thread) call(at, results int) {
	s := t.state
	s.budget--
	if s.budget < 0 {
		t.poll()
	}
	s.calls++
	if s.calls >= maxCalls {
		if s.calls == maxCalls {
			t.fail("C stack overflow")
		}
		if s.calls >= maxCalls+callReserve {
			panic(&Error{Value: String(errHandling)})
		}
	}
	if t.enter(at, results) == entered {
		t.execute(len(t.frames))
	}
	s.calls--
}

// free is the first place of the stack that nothing needs.
func (t *Thread) free() int {
	if n := len(t.frames); n != 0 {
		if f := &t.frames[n-1]; f.fn.proto != nil {
			return int(f.base) + f.fn.proto.registers
		}
	}
	return t.top
}

// ask calls a function for one result. The stack's top is where it was then.
func (t *Thread) ask(f Value, args ...Value) Value {
	top, at := t.top, t.free()
	t.room(at + len(args))
	t.stack[at] = f
	t.top = at + 1 + copy(t.stack[at+1:], args)
	t.call(at, 1)
	t.top = top
	return t.stack[at]
}

// clean forgets the values above top, so that their memory can be freed.
func (t *Thread) clean() {
	if t.high > t.top {
		clear(t.stack[t.top:min(t.high+1, len(t.stack))])
	}
	t.high = t.top
	if len(t.stack) > keptStack {
		t.stack, t.frames = append([]Value(nil), t.stack[:max(t.top, 0)+window+64]...), nil
	}
}

// keptStack is how many places a stack keeps from one run to the next.
const keptStack = 16 << 10
