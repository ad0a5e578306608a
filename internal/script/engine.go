package script

import (
	"vermilion/internal/net/resp"
	"vermilion/internal/script/lua"
)

// Host is the server as running code sees it.
type Host interface {
	// Call runs a command and returns its reply in a version of the protocol. It may be an error, which is also how the
	// host refuses a command. The arguments are the host's until it returns, the reply is the caller's until the next
	// call.
	Call(args [][]byte, proto int) (reply []byte)
	// Allowed says whether there is such a command, whether it has as many arguments as it needs, and whether the
	// client's user may run it.
	Allowed(args [][]byte) (known, complete, allowed bool)
	// SetRepl says where changes go from now on.
	SetRepl(to Repl)
	// Log puts a line into the server's log, if it logs that level: 0 debug, 1 verbose, 2 notice, 3 warning.
	Log(level int, text string)
	// Interrupt is called every fraction of a millisecond and says whether the code has to end.
	Interrupt() (killed bool)
	// Error replies an error: its code word, a space and the text. known says that the statistics have it already.
	Error(text string, known bool)
}

// Repl says where the changes of a script go.
type Repl int

// The places.
const (
	ReplAOF      Repl = 1
	ReplReplicas Repl = 2
	ReplAll           = ReplAOF | ReplReplicas
)

// Run is one run of a script or function.
type Run struct {
	Host Host
	Keys [][]byte // both are used until the run ends, and copied where the code keeps them
	Args [][]byte
	Out  *resp.Writer // for the reply

	Debug *Debugger // nil: the script runs without being stopped

	name  string // of the script or function, for errors
	proto int    // of replies to the code
}

// Engine has the scripts, the libraries of functions, and the interpreter of functions.
type Engine struct {
	server  func() Server
	keysOf  KeysOf
	collate func(a, b string) int
	random  random      // of all interpreters
	json    *jsonConfig // of all scripts: a script that changes it does so for the others, too, as in Redis

	cache
	interpreters []*Interpreter

	*Libraries
	functions *machine
}

// New returns an engine without scripts and libraries. server is asked when an interpreter begins. Without keysOf no
// script is Confined. collate compares texts for < and table.sort; nil compares their bytes.
func New(server func() Server, keysOf KeysOf, collate func(a, b string) int) *Engine {
	e := &Engine{server: server, keysOf: keysOf, collate: collate, random: unseeded, json: newJSONConfig()}
	e.Libraries = newLibraries()
	e.scripts = map[string]*Script{}
	e.startFunctions()
	return e
}

// startFunctions makes the interpreter of functions.
func (e *Engine) startFunctions() {
	e.functions = newMachine(&e.random, newJSONConfig(), e.collate)
	e.functions.openFunctions(e.server())
	e.functions.Kept = func(yield func(*lua.Function) bool) {
		for _, f := range e.Libraries.functions {
			if !yield(f.fn) {
				return
			}
		}
	}
}

// Clear forgets all libraries, and what they have left in their interpreter.
func (e *Engine) Clear() {
	if e.LibraryCount() != 0 {
		e.Libraries.Clear()
		e.startFunctions()
	}
}

// execute calls a function and replies what it returns.
func (m *machine) execute(r *Run, fn *lua.Function, args ...lua.Value) {
	r.proto = 2
	m.run = r
	if r.Debug != nil {
		m.Trace = m.debug
	}
	result, err := m.call(fn, args...)
	if err != nil {
		r.replyFailure(err.Value, m.failed, m.Ended())
	} else {
		r.reply(result, 0)
	}
	m.run, m.Trace = nil, nil
}

// Memory is what the engine takes, in bytes: the texts of scripts and libraries, and what their interpreters hold (VM).
type Memory struct {
	Scripts, ScriptsVM     int64
	Functions, FunctionsVM int64
}

// entryBytes is a script, library or function beside its texts.
const entryBytes = 200

// Memory measures what the engine takes.
func (e *Engine) Memory() Memory {
	m := Memory{
		Scripts:     e.texts + entryBytes*int64(len(e.scripts)),
		Functions:   e.Libraries.bytes + entryBytes*int64(len(e.Libraries.libraries)+len(e.Libraries.functions)),
		FunctionsVM: int64(e.functions.Memory()),
	}
	for _, i := range e.interpreters {
		if i.machine != nil {
			m.ScriptsVM += int64(i.machine.Memory())
		}
	}
	return m
}
