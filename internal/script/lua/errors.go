package lua

import (
	"fmt"
	"runtime"
	"strconv"
)

// Error is an error of Lua's code, which may be any value. It travels as a panic.
type Error struct{ Value Value }

func (e *Error) Error() string { return e.Value.String() }

// Texts of errors that have more than one place.
const (
	errHandling  = "error in error handling"
	errNotEnough = "not enough memory"
	errReadOnly  = "Attempt to modify a readonly table"
)

// throw raises an error. Its handler is asked first, where the functions are that it may want to look at.
func (t *Thread) throw(v Value) {
	if t.handler != nil && t.state.ended == nil {
		v = t.ask(t.handler.Value(), v)
	}
	panic(&Error{Value: v})
}

// fail raises an error with the position of the running function, if that is one of Lua.
func (t *Thread) fail(format string, args ...any) {
	t.throw(String(t.position(0) + message(format, args)))
}

// message is the text of an error. A zero byte ends the texts in it, as in C.
func message(format string, args []any) string {
	for i, a := range args {
		if text, ok := a.(string); ok {
			args[i] = cText(text)
		}
	}
	return fmt.Sprintf(format, args...)
}

// at finds the frame at a level: 0 is the function that runs, 1 the one that has called it. f is nil for a function
// that has lost its frame by a tail call; ok is false if there are not so many.
func (t *Thread) at(level int) (f *frame, ok bool) {
	for i := len(t.frames) - 1; i >= 0; i-- {
		if level == 0 {
			return &t.frames[i], true
		}
		level -= 1 + int(t.frames[i].lost)
		if level < 0 {
			return nil, true
		}
	}
	return nil, false
}

// line is where a frame is in its source, or -1.
func (f *frame) line() int {
	if f == nil || f.fn.proto == nil {
		return -1
	}
	return int(f.fn.proto.lines[max(f.pc-1, 0)])
}

// position is "name:line: " of the function at a level, or "" if it is none of Lua.
func (t *Thread) position(level int) string {
	f, ok := t.at(level)
	if !ok || f.line() < 0 {
		return ""
	}
	return f.fn.proto.name + ":" + strconv.Itoa(f.line()) + ": "
}

// protect calls what lies at a place of the stack. After an error the thread is as it was before, without the function.
func (t *Thread) protect(at, results int) (err *Error) {
	s := t.state
	frames, calls := len(t.frames), s.calls
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		err = s.caught(r)
		t.high = max(t.high, t.top, t.free())
		t.close(at)
		t.frames = t.frames[:frames]
		if t.overflow && frames < maxFrames {
			t.overflow = false
			t.frames = t.frames[:frames:min(cap(t.frames), maxFrames)]
		}
		t.top, s.calls, s.running = at, calls, t
		if s.ended != nil && calls > 0 {
			panic(err) // no pcall catches it: the outermost call returns it
		}
	}()
	t.call(at, results)
	return nil
}

// caught is the error behind a panic. Panics of the host go on.
func (s *State) caught(r any) *Error {
	if s.Hosting {
		panic(r)
	}
	switch r := r.(type) {
	case *Error:
		return r
	case runtime.Error:
		return &Error{Value: String("internal error: " + r.Error())}
	}
	panic(r)
}

// typeError raises the error that an operation can't be done with a value. index is where the value lies on the stack,
// or -1.
func (t *Thread) typeError(v Value, operation string, index int) {
	name := ""
	if f := &t.frames[max(len(t.frames)-1, 0)]; len(t.frames) > 0 && f.fn.proto != nil && index >= int(f.base) {
		name = f.fn.proto.nameOf(int(f.pc)-1, index-int(f.base)).String()
	}
	if name == "" {
		t.fail("attempt to %s a %s value", operation, v.Type())
	}
	t.fail("attempt to %s %s (a %s value)", operation, name, v.Type())
}

// compareError tells types apart by their third letter, as PUC-Rio's Lua does: so a string and a thread are two
// strings.
func (t *Thread) compareError(a, b Value) {
	x, y := a.Type().String(), b.Type().String()
	if x[2] == y[2] {
		t.fail("attempt to compare two %s values", x)
	}
	t.fail("attempt to compare %s with %s", x, y)
}

// name is where a value came from: "local", "global", "field", "method" or "upvalue", and its name there.
type name struct{ kind, name string }

func (n name) String() string {
	if n.kind == "" {
		return ""
	}
	return n.kind + " '" + n.name + "'"
}

// nameOf says where the value of a register came from that an instruction uses. It follows the code as PUC-Rio's Lua
// does, which does not see all ways that lead there.
func (p *Proto) nameOf(pc, register int) name {
	if local := p.localName(pc, register); local != "" {
		return name{"local", local}
	}
	i := p.Code[p.lastChange(pc, register)]
	switch i.Op() {
	case OpGetGlobal:
		return name{"global", p.Constants[i.D()].text()}
	case OpMove:
		if i.B() < i.A() {
			return p.nameOf(pc, int(i.B()))
		}
	case OpGetField, OpGetConst:
		return name{"field", p.constantName(int(i.C()))}
	case OpGetTable:
		return name{"field", "?"}
	case OpGetUpvalue:
		return name{"upvalue", p.upvalues[i.B()]}
	case OpSelf:
		if i.D()&ConstantC != 0 {
			return name{"method", p.constantName(int(i.C()))}
		}
		return name{"method", "?"}
	}
	return name{}
}

func (p *Proto) constantName(k int) string {
	if v := p.Constants[k]; v.isString() {
		return v.text()
	}
	return "?"
}

// lastChange is the last instruction before pc that gives a register a value, or the last of all if there is none.
func (p *Proto) lastChange(pc, register int) int {
	last := len(p.Code) - 1
	for at := 0; at < pc; at++ {
		i := p.Code[at]
		if i.changes(register) {
			last = at
		}
		if i.Jumps() && i.D() > at && i.D() <= pc {
			at = i.D() - 1
		}
	}
	return last
}

// Jumps says whether d is an instruction to go to.
func (i Instruction) Jumps() bool {
	switch i.Op() {
	case OpJump, OpEq, OpLt, OpLe, OpTest, OpTestSet, OpForLoop, OpForNext, OpForPrep, OpForIn:
		return true
	}
	return false
}

// changes says whether an instruction gives a register a value.
func (i Instruction) changes(register int) bool {
	a := int(i.A())
	switch i.Op() {
	case OpSetGlobal, OpSetUpvalue, OpSetTable, OpSetField, OpJump, OpStep, OpEq, OpLt, OpLe, OpReturn, OpSetList, OpClose:
		return false
	case OpLoadNil:
		return a <= register && register <= int(i.B())
	case OpSelf:
		return register == a || register == a+1
	case OpForIn:
		return register >= a+2
	case OpCall, OpTailCall:
		return register >= a
	}
	return register == a
}
