package script

import (
	"maps"

	"vermilion/internal/script/lua"
)

// Interpreter runs scripts of an engine, one at a time. Several of them may run beside each other, and load scripts, if
// these are Confined.
type Interpreter struct {
	engine  *Engine
	machine *machine          // nil: it has run nothing since the last Flush
	known   map[string]*bound // scripts that it has met, by SHA1; some may have been evicted
	most    int               // of known, before it forgets those
	evicted int64             // evictedBytes when it last did
	last    *bound            // will be asked for again
}

// bound is a script with its function in one interpreter.
type bound struct {
	*Script
	fn *lua.Function // nil: it has not run there
}

// NewInterpreter returns an interpreter for the engine's scripts.
func (e *Engine) NewInterpreter() *Interpreter {
	i := &Interpreter{engine: e}
	e.interpreters = append(e.interpreters, i)
	return i
}

// Find is [Engine.Find].
func (i *Interpreter) Find(sha []byte) *Script {
	if i.last != nil && i.last.SHA1 == string(sha) && !i.last.wasEvicted() {
		return i.last.Script
	}
	digits, ok := lowerHash(sha)
	if !ok {
		return nil
	}
	if b := i.known[string(digits[:])]; b != nil && !b.wasEvicted() {
		i.last = b
		return b.Script
	}
	return i.meet(i.engine.Find(digits[:]))
}

// Load returns the script with that text and compiles it if it is new. It may be evicted; see [Engine.Load]. The error
// is the reply.
func (i *Interpreter) Load(body []byte) (*Script, error) {
	if i.last != nil && i.last.Body == string(body) && !i.last.wasEvicted() {
		return i.last.Script, nil
	}
	sum := hash(body)
	if s := i.Find(sum[:]); s != nil {
		return s, nil
	}
	s, err := i.engine.load(body, false)
	return i.meet(s), err
}

// maxForgotten is about how many bytes of scripts that were evicted an interpreter may keep from the garbage collector.
const maxForgotten = 1 << 20

// meet remembers a script, which may be nil.
func (i *Interpreter) meet(s *Script) *Script {
	if s == nil {
		return nil
	}
	if i.known == nil {
		i.known = map[string]*bound{}
	}
	evicted := i.engine.evictedBytes.Load()
	if len(i.known) >= i.most || evicted-i.evicted > maxForgotten {
		maps.DeleteFunc(i.known, func(_ string, b *bound) bool { return b.wasEvicted() })
		i.most, i.evicted = 2*len(i.known)+maxEvalScripts, evicted
	}
	i.last = &bound{Script: s}
	i.known[s.SHA1] = i.last
	return s
}

// Eval runs a script and replies what it returns.
//
// Nothing that a script makes outlives it: its globals and the library are sealed. So the next script gets the same
// memory, and the texts in KEYS and ARGV lie where the command's arguments do.
func (i *Interpreter) Eval(s *Script, r *Run) {
	if i.last == nil || i.last.Script != s {
		i.meet(s)
	}
	i.engine.use(s)
	b, m := i.last, i.machine
	if m == nil {
		m = newMachine(&i.engine.random, i.engine.json, i.engine.collate)
		m.openScripts(i.engine.server())
		i.machine = m
	}
	if b.fn == nil {
		b.fn = m.Bind(b.proto)
	}
	b.fn.SetEnv(m.Globals) // a run before may have changed that by setfenv
	r.name = b.SHA1
	m.Recycle()
	m.Globals.SetField("KEYS", m.TextList(r.Keys).Value())
	m.Globals.SetField("ARGV", m.TextList(r.Args).Value())
	m.execute(r, b.fn)
}
