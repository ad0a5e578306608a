package lua

// State is one interpreter: what its threads have in common. One goroutine uses it at a time.
type State struct {
	Globals *Table // of the functions that Compile and the library make
	Texts   *Table // the metatable of strings

	// Collate compares texts for < and table.sort; nil compares their bytes.
	Collate func(a, b string) int
	// Interrupt is called every fraction of a millisecond while code runs. Once it returns an error, all code ends,
	// without being able to catch it.
	Interrupt func() error
	// Trace is called before the first instruction of each line if the state was made for debugging.
	Trace func(t *Thread, source string, line int)
	// Kept are the functions that the host will call again. It is asked when memory is counted; nil: there are none.
	Kept func(yield func(*Function) bool)
	// Hosting says that the host runs something of its own, so that a panic is no fault of the interpreter.
	Hosting bool

	main    *Thread
	running *Thread
	calls   int       // of functions inside each other that lie on Go's stack
	budget  int       // of calls and jumps back until the next Interrupt
	ended   error     // what Interrupt has returned
	onEnd   *Function // is told where the code is when Interrupt ends it: the handler that Call was given

	memory
	region  region
	matcher *matcher // one that is free, to be used again; nil: there is none
}

// turnsPerInterrupt is how many calls, loops and steps of the library there are between two calls of Interrupt.
const turnsPerInterrupt = 4000

// NewState returns an interpreter without global variables.
func NewState() *State {
	s := &State{Globals: NewTable(0, 64)}
	s.next = surveyBytes
	s.main = s.newThread()
	s.running = s.main
	return s
}

// NewTable returns a table whose memory is counted.
func (s *State) NewTable(elements, fields int) *Table {
	s.charge(tableBytes + elements*valueBytes + fields*nodeBytes)
	t := s.region.makeTable(elements, fields)
	t.state = s
	return t
}

// NewList returns a table that has the size of one to which n elements were added one by one. They must all be set.
func (s *State) NewList(n int) *Table {
	if n > 0 {
		n = 1 << ceilLog2(n)
	}
	return s.NewTable(n, 0)
}

// TextList returns a list of texts, which share their bytes.
func (s *State) TextList(texts [][]byte) *Table {
	t := s.NewList(len(texts))
	for i, text := range texts {
		t.array[i] = Bytes(text)
	}
	return t
}

// makeBytes returns n bytes with any content.
func (s *State) makeBytes(n int) []byte {
	s.charge(n)
	return s.region.makeBytes(n)
}

// Bytes returns a text with a copy of b.
func (s *State) Bytes(b []byte) Value {
	text := s.makeBytes(len(b))
	copy(text, b)
	return Bytes(text)
}

// Text returns a text with a copy of the given one.
func (s *State) Text(text string) Value {
	b := s.makeBytes(len(text))
	copy(b, text)
	return Bytes(b)
}

// poll asks whether the code may go on.
func (t *Thread) poll() {
	s := t.state
	s.budget = turnsPerInterrupt
	if s.ended == nil && s.Interrupt != nil {
		s.Hosting = true
		s.ended = s.Interrupt()
		s.Hosting = false
	}
	if s.ended != nil {
		why := String(s.ended.Error())
		if handler := s.onEnd; handler != nil { // it sees where the code ends
			s.onEnd = nil
			t.ask(handler.Value(), why)
		}
		panic(&Error{Value: why})
	}
}

// work counts n steps of a function of the library, which may take long.
func (t *Thread) work(n int) {
	t.state.budget -= n
	if t.state.budget < 0 {
		t.poll()
	}
}

// Long texts are dealt with in blocks, between which the code can be ended.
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

// Call runs a function with arguments and returns its first result. handler, which may be nil, gets the value of an
// error where it happens, and returns what takes its place.
func (s *State) Call(f *Function, handler *Function, args ...Value) (result Value, err *Error) {
	t := s.main
	s.ended, s.budget = nil, turnsPerInterrupt
	at := t.top
	t.push(f.Value())
	for _, a := range args {
		t.push(a)
	}
	outer := t.handler
	t.handler, s.onEnd = handler, handler
	err = t.protect(at, 1)
	t.handler, s.onEnd = outer, nil
	if err == nil {
		result = t.stack[at]
	}
	t.top = at
	t.clean()
	return result, err
}

// Ended says why Interrupt has ended the last call; nil if it has not.
func (s *State) Ended() error { return s.ended }
