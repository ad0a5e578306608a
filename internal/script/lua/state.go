package lua

// State is an interpreter instance: the state shared by a main thread and its coroutines. It is not safe for concurrent
// use.
type State struct {
	Globals         *Table // the global environment that Bind gives to new functions
	StringMetatable *Table // the metatable of all strings

	// Collate compares strings for < and table.sort. If it is nil, strings are compared bytewise.
	Collate func(a, b string) int
	// Interrupt is called several times per millisecond while code runs. If it returns an error, the call is aborted;
	// pcall cannot catch the error.
	Interrupt func() error
	// BeforeThaw is called before code modifies a frozen table or upvalue; see Freeze. If it returns an error, the call
	// is aborted instead. It must be set if the state has frozen values.
	BeforeThaw func() error
	// Trace, if not nil, is called before the first instruction of each line. It is the debugger's hook.
	Trace func(t *Thread, source string, line int)
	// Roots, if not nil, yields the Lua functions that the embedding program keeps. The measurement of the state's
	// memory counts everything that is reachable from them.
	Roots func(yield func(*Function) bool)
	// InHost is true while code of the host, the program that embeds the interpreter, is running. A Go panic is then
	// propagated instead of being converted to a Lua error.
	InHost bool

	main     *Thread
	running  *Thread
	calls    int       // depth of nested calls on the Go stack
	budget   int       // steps left until the next Interrupt
	abortErr error     // the error returned by Interrupt
	onAbort  *Function // the message handler passed to Call; on abort it is called to record where the script was

	memory
	region  region
	matcher *matcher // a cached matcher, or nil
}

// stepsPerInterrupt is the number of steps (calls, loop iterations and units of library work) between two calls of
// Interrupt.
const stepsPerInterrupt = 4000

// NewState returns an interpreter without global variables.
func NewState() *State {
	s := &State{Globals: NewTable(0, 64)}
	s.nextMeasure = minMeasureInterval
	s.main = s.newThread()
	s.running = s.main
	return s
}

// NewTable returns a table that counts toward the state's memory, with capacity for the given numbers of array elements
// and hash fields.
func (s *State) NewTable(elements, fields int) *Table {
	s.charge(tableBytes + elements*valueBytes + fields*nodeBytes)
	t := s.region.makeTable(elements, fields)
	t.state = s
	return t
}

// NewList returns a table for n array elements. Its array part has the size that it would reach if the elements were
// appended one at a time. The caller must set all n elements.
func (s *State) NewList(n int) *Table {
	if n > 0 {
		n = 1 << ceilLog2(n)
	}
	return s.NewTable(n, 0)
}

// StringList returns a Lua array of strings. The strings share memory with the elements of texts.
func (s *State) StringList(texts [][]byte) *Table {
	t := s.NewList(len(texts))
	for i, text := range texts {
		t.array[i] = Bytes(text)
	}
	return t
}

// makeBytes returns n uninitialized bytes that count toward the state's memory.
func (s *State) makeBytes(n int) []byte {
	s.charge(n)
	return s.region.makeBytes(n)
}

// Bytes returns a string value that holds a copy of b.
func (s *State) Bytes(b []byte) Value {
	text := s.makeBytes(len(b))
	copy(text, b)
	return Bytes(text)
}

// TakeBytes returns a string value that takes ownership of b.
func (s *State) TakeBytes(b []byte) Value {
	s.charge(len(b))
	return Bytes(b)
}

// Text returns a string value that holds a copy of text.
func (s *State) Text(text string) Value {
	b := s.makeBytes(len(text))
	copy(b, text)
	return Bytes(b)
}

// poll refills the step budget, calls Interrupt, and aborts execution if Interrupt returns an error.
func (t *Thread) poll() {
	s := t.state
	s.budget = stepsPerInterrupt
	if s.abortErr == nil && s.Interrupt != nil {
		s.InHost = true
		s.abortErr = s.Interrupt()
		s.InHost = false
	}
	if s.abortErr != nil {
		why := String(s.abortErr.Error())
		if handler := s.onAbort; handler != nil { // let the handler record the current position
			s.onAbort = nil
			t.callValue(handler.Value(), why)
		}
		panic(&Error{Value: why})
	}
}

// InterruptSoon makes the next step call Interrupt.
func (s *State) InterruptSoon() { s.budget = 0 }

// abort aborts execution for the reason err, unless it is already being aborted.
func (t *Thread) abort(err error) {
	if t.state.abortErr == nil {
		t.state.abortErr = err
	}
	t.poll()
}

// work charges n steps to the step budget and polls if the budget is exhausted.
func (t *Thread) work(n int) {
	t.state.budget -= n
	if t.state.budget < 0 {
		t.poll()
	}
}

// Long strings are processed in blocks, so that the script can be interrupted between blocks.
const (
	blockBytes = 256 << 10
	blockSteps = 1000
)

func (t *Thread) appendText(out []byte, text string) []byte {
	for len(text) > blockBytes {
		out = append(out, text[:blockBytes]...)
		text = text[blockBytes:]
		t.work(blockSteps)
	}
	return append(out, text...)
}

// Call calls f in protected mode and returns its first result. handler is an optional message handler, as in xpcall: it
// runs at the point of the error, and its result replaces the error value.
func (s *State) Call(f *Function, handler *Function, args ...Value) (result Value, err *Error) {
	t := s.main
	s.abortErr, s.budget = nil, stepsPerInterrupt
	at := t.top
	t.push(f.Value())
	for _, a := range args {
		t.push(a)
	}
	outer := t.handler
	t.handler, s.onAbort = handler, handler
	err = t.protectedCall(at, 1)
	t.handler, s.onAbort = outer, nil
	if err == nil {
		result = t.stack[at]
	}
	t.top = at
	t.trimStack()
	return result, err
}

// AbortReason returns the error with which Interrupt aborted the last call, or nil.
func (s *State) AbortReason() error { return s.abortErr }
