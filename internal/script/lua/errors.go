package lua

import (
	"fmt"
	"runtime"
	"strconv"
)

// Error is a Lua error, which can carry any value. It propagates as a Go panic.
type Error struct{ Value Value }

func (e *Error) Error() string { return e.Value.String() }

// Error messages that are used in several places.
const (
	errHandling = "error in error handling"
	errNoMemory = "not enough memory"
	errReadOnly = "Attempt to modify a readonly table"
)

// throw raises v as an error. It calls the message handler before unwinding, so that the handler can inspect the call
// stack.
func (t *Thread) throw(v Value) {
	if t.handler != nil && t.state.abortErr == nil {
		v = t.callValue(t.handler.Value(), v)
	}
	panic(&Error{Value: v})
}

// fail raises an error. If a Lua function is running, the message starts with its source position.
func (t *Thread) fail(format string, args ...any) {
	t.throw(String(t.position(0) + formatMessage(format, args)))
}

// formatMessage formats an error message. As in C, string arguments are truncated at the first NUL byte.
func formatMessage(format string, args []any) string {
	for i, a := range args {
		if text, ok := a.(string); ok {
			args[i] = cString(text)
		}
	}
	return fmt.Sprintf(format, args...)
}

// frameAtLevel returns the frame at a call level: 0 is the running function, 1 its caller. f is nil if a tail call
// replaced the frame. ok is false if level exceeds the depth of the call stack.
func (t *Thread) frameAtLevel(level int) (f *frame, ok bool) {
	for i := len(t.frames) - 1; i >= 0; i-- {
		if level == 0 {
			return &t.frames[i], true
		}
		level -= 1 + int(t.frames[i].tailCalls)
		if level < 0 {
			return nil, true
		}
	}
	return nil, false
}

// line returns the frame's current source line, or -1 if it is not a Lua frame.
func (f *frame) line() int {
	if f == nil || f.fn.proto == nil {
		return -1
	}
	return int(f.fn.proto.lines[max(f.pc-1, 0)])
}

// position returns "name:line: " for the function at a call level, or "" if it is not a Lua function.
func (t *Thread) position(level int) string {
	f, ok := t.frameAtLevel(level)
	if !ok || f.line() < 0 {
		return ""
	}
	return f.fn.proto.name + ":" + strconv.Itoa(f.line()) + ": "
}

// protectedCall calls the value at stack[funcIndex] and recovers any Lua error. After an error it unwinds the frames
// and pops the function and its arguments.
func (t *Thread) protectedCall(funcIndex, results int) (err *Error) {
	s := t.state
	frames, calls := len(t.frames), s.calls
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		err = s.errorFromPanic(r)
		t.highWater = max(t.highWater, t.top, t.firstFree())
		t.closeUpvalues(funcIndex)
		t.frames = t.frames[:frames]
		if t.overflow && frames < maxFrames {
			t.overflow = false
			t.frames = t.frames[:frames:min(cap(t.frames), maxFrames)]
		}
		t.top = funcIndex
		s.calls = calls
		s.running = t
		if s.abortErr != nil && calls > 0 {
			panic(err) // pcall cannot catch an abort; only the outermost call returns it
		}
	}()
	t.call(funcIndex, results)
	return nil
}

// errorFromPanic converts a recovered panic value to a Lua error. If the panic occurred in the host's own code (see
// State.InHost), it is not a Lua error, so errorFromPanic panics again.
func (s *State) errorFromPanic(r any) *Error {
	if s.InHost {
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

// typeError raises the error "attempt to <operation> ..." for v. index is the stack index of v, which is used to name
// the variable in the message, or -1 if v is not on the stack.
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

// compareError raises the error for operands that cannot be ordered. Like PUC-Rio's Lua, it considers two types equal
// if their names have the same third letter, so a string and a thread are reported as "two string values".
func (t *Thread) compareError(a, b Value) {
	x, y := a.Type().String(), b.Type().String()
	if x[2] == y[2] {
		t.fail("attempt to compare two %s values", x)
	}
	t.fail("attempt to compare %s with %s", x, y)
}

// varInfo describes the origin of a value in error messages. kind is "local", "global", "field", "method" or "upvalue".
type varInfo struct{ kind, name string }

func (n varInfo) String() string {
	if n.kind == "" {
		return ""
	}
	return n.kind + " '" + n.name + "'"
}

// nameOf returns the origin of the value in the given register at instruction pc. It uses the same symbolic execution
// as PUC-Rio's getobjname, so that error messages match. That algorithm follows only one control-flow path to pc, so
// the result is a best guess.
func (p *Proto) nameOf(pc, register int) varInfo {
	if local := p.localName(pc, register); local != "" {
		return varInfo{"local", local}
	}
	i := p.Code[p.lastWrite(pc, register)]
	switch i.Op() {
	case OpGetGlobal:
		return varInfo{"global", p.Constants[i.D()].text()}
	case OpMove:
		if i.B() < i.A() {
			return p.nameOf(pc, int(i.B()))
		}
	case OpGetField, OpGetConst:
		return varInfo{"field", p.constantName(int(i.C()))}
	case OpGetTable:
		return varInfo{"field", "?"}
	case OpGetUpvalue:
		return varInfo{"upvalue", p.upvalues[i.B()]}
	case OpSelf:
		if i.D()&ConstantC != 0 {
			return varInfo{"method", p.constantName(int(i.C()))}
		}
		return varInfo{"method", "?"}
	}
	return varInfo{}
}

func (p *Proto) constantName(k int) string {
	if v := p.Constants[k]; v.isString() {
		return v.text()
	}
	return "?"
}

// lastWrite returns the index of the last instruction before pc that writes to the given register. If there is none, it
// returns the index of the function's final instruction.
func (p *Proto) lastWrite(pc, register int) int {
	last := len(p.Code) - 1
	for at := 0; at < pc; at++ {
		i := p.Code[at]
		if i.writes(register) {
			last = at
		}
		if i.Jumps() && i.D() > at && i.D() <= pc {
			at = i.D() - 1
		}
	}
	return last
}

// Jumps reports whether operand d is a jump target.
func (i Instruction) Jumps() bool {
	switch i.Op() {
	case OpJump, OpEq, OpLt, OpLe, OpTest, OpTestSet, OpForLoop, OpForNext, OpForPrep, OpForIn:
		return true
	}
	return false
}

// writes reports whether the instruction writes to the given register.
func (i Instruction) writes(register int) bool {
	a := int(i.A())
	switch i.Op() {
	case OpSetGlobal, OpSetUpvalue, OpSetTable, OpSetField, OpJump, OpStep, OpEq, OpLt, OpLe, OpReturn, OpSetList,
		OpClose:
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
