package lua

// This file provides the introspection that a debugger needs while execution is paused in State.Trace.

// Local is a local variable and its value.
type Local struct {
	Name  string
	Value Value
}

// Locals returns the local variables of the function at the given call level, in order of declaration; level 0 is the
// running function. ok is false if there is no Lua function at that level.
func (t *Thread) Locals(level int) (locals []Local, ok bool) {
	f, _ := t.frameAtLevel(level)
	if f == nil || f.fn.proto == nil {
		return nil, false
	}
	for register := 0; ; register++ {
		name := f.fn.proto.localName(int(f.pc)-1, register)
		if name == "" {
			return locals, true
		}
		locals = append(locals, Local{name, t.stack[int(f.base)+register]})
	}
}

// CalledAs returns the name by which the function at the given call level was called, or "".
func (t *Thread) CalledAs(level int) string {
	frames := t.frames
	defer func() { t.frames = frames }()
	if level >= len(frames) {
		return ""
	}
	t.frames = frames[:len(frames)-level]
	return t.calledAs().name
}

// Run calls f in protected mode and returns its first result.
func (t *Thread) Run(f *Function, args ...Value) (result Value, err *Error) {
	top, handler := t.top, t.handler
	at := t.firstFree()
	t.ensureStack(at + len(args))
	t.stack[at] = f.Value()
	t.top = at + 1 + copy(t.stack[at+1:], args)
	t.handler = nil
	if err = t.protectedCall(at, 1); err == nil {
		result = t.stack[at]
	}
	t.top, t.handler = top, handler
	return result, err
}

// Throw raises v as an error at the point where execution is paused.
func (t *Thread) Throw(v Value) { t.throw(v) }
