package lua

import (
	"strings"
	"unsafe"
)

// memory counts what the code of a state takes. Go's collector frees what is no longer in use, but does not tell which
// state it belonged to. So a state adds up what is made, and every so often walks through all that its code can still
// reach.
type memory struct {
	made  int // bytes since the last survey
	found int // bytes by the last survey
	next  int // of made, at which there is a survey
	limit int // bytes; 0: none
	epoch uint32
}

// surveyBytes is the least that is made between two surveys.
const surveyBytes = 16 << 20

// SetLimit says how many bytes the code may take before it fails; 0 is no limit.
func (s *State) SetLimit(bytes int) { s.limit = bytes }

// Memory is how many bytes the code takes. Up to half of them may be free already.
func (s *State) Memory() int {
	if s.made > s.found {
		s.collect()
	}
	return s.found + s.made
}

// collect counts what can be reached, and clears weak references to all else.
func (s *State) collect() { s.found, s.made = s.reachable(), 0 }

// charge counts memory that is about to be taken.
func (s *State) charge(bytes int) {
	s.made += bytes
	if s.made > s.next {
		s.survey(bytes)
	}
}

// survey counts what can be reached, and fails if that is too much with the bytes that are about to be taken.
func (s *State) survey(bytes int) {
	s.found = s.reachable()
	s.made, s.next = bytes, max(surveyBytes, s.found)
	if s.limit == 0 {
		return
	}
	s.next = min(s.next, max(s.limit-s.found, surveyBytes))
	if s.found+bytes > s.limit {
		s.made, s.next = 0, surveyBytes
		s.running.throw(String(errNotEnough))
	}
}

// reachable is how many bytes everything takes that the code can still reach.
func (s *State) reachable() int {
	s.epoch++
	w := walk{state: s, epoch: s.epoch, texts: map[unsafe.Pointer]struct{}{}, protos: map[*Proto]struct{}{}}
	w.visit(s.Globals.Value())
	w.visit(s.main.Value())
	w.visit(s.running.Value())
	if s.Kept != nil {
		for f := range s.Kept {
			w.visit(f.Value())
		}
	}
	for len(w.pending) > 0 {
		v := w.pending[len(w.pending)-1]
		w.pending = w.pending[:len(w.pending)-1]
		switch v.n {
		case tagTable:
			w.table(v.AsTable())
		case tagFunction:
			w.function(v.AsFunction())
		case tagThread:
			w.thread(v.asThread())
		case tagUserdata:
			w.bytes += valueBytes
			if meta := v.asProxy().meta; meta != nil {
				w.visit(meta.Value())
			}
		}
	}
	for _, t := range w.weak {
		w.clear(t)
	}
	return w.bytes
}

// walk goes through objects that refer to each other. What it has met bears its epoch.
type walk struct {
	state   *State
	steps   int
	epoch   uint32
	bytes   int
	pending []Value
	texts   map[unsafe.Pointer]struct{} // that are long: many values may share one
	protos  map[*Proto]struct{}
	proto   *Proto // the last one: many functions may share it
	weak    []*Table
}

// longText is from how many bytes on a text is looked up before it is counted.
const longText = 64

func (w *walk) visit(v Value) {
	seen := w.mark(v)
	if seen == nil {
		if v.isString() {
			w.text(v)
		}
		return
	}
	w.steps++
	if w.steps%turnsPerInterrupt == 0 && w.state.calls > 0 { // otherwise nothing runs that could be ended
		w.state.running.poll()
	}
	if *seen != w.epoch {
		*seen = w.epoch
		w.pending = append(w.pending, v)
	}
}

func (w *walk) text(v Value) {
	if n := int(v.n & lengths); n < longText {
		w.bytes += n
	} else if _, ok := w.texts[v.p]; !ok {
		w.texts[v.p] = struct{}{}
		w.bytes += n
	}
}

// mark is where an object bears the epoch in which it was met last; nil: the value is none.
func (w *walk) mark(v Value) *uint32 {
	switch v.n &^ lengths {
	case tagTable:
		return &v.AsTable().seen
	case tagFunction:
		return &v.AsFunction().seen
	case tagThread:
		return &v.asThread().seen
	case tagUserdata:
		if p := v.asProxy(); p != nil {
			return &p.seen
		}
	}
	return nil
}

func (w *walk) table(t *Table) {
	w.bytes += tableBytes + len(t.array)*valueBytes + len(t.nodes)*nodeBytes
	weakKeys, weakValues := false, false
	if t.meta != nil {
		w.visit(t.meta.Value())
		mode, _ := t.meta.handler(eventMode).AsString()
		weakKeys, weakValues = strings.Contains(mode, "k"), strings.Contains(mode, "v")
		if weakKeys || weakValues {
			w.weak = append(w.weak, t)
		}
	}
	if !weakValues {
		for _, v := range t.array {
			w.visit(v)
		}
	}
	for i := range t.nodes {
		if !weakKeys {
			w.visit(t.nodes[i].key)
		}
		if !weakValues {
			w.visit(t.nodes[i].val)
		}
	}
}

// clear removes the fields of a table with weak references whose object nothing else refers to.
func (w *walk) clear(t *Table) {
	dead := func(v Value) bool {
		seen := w.mark(v)
		return seen != nil && *seen != w.epoch
	}
	for i, v := range t.array {
		if dead(v) {
			t.array[i] = Value{}
		}
	}
	for i := range t.nodes {
		if n := &t.nodes[i]; dead(n.key) || dead(n.val) {
			n.val = Value{}
		}
	}
}

func (w *walk) function(f *Function) {
	w.bytes += functionBytes
	if f.proto != nil && f.proto != w.proto {
		w.proto = f.proto
		w.code(f.proto)
	}
	for _, u := range f.upvalues {
		w.visit(*u.at)
	}
	if f.builtin != nil {
		for _, v := range f.values {
			w.visit(v)
		}
	}
	if f.env != nil {
		w.visit(f.env.Value())
	}
}

func (w *walk) code(p *Proto) {
	if _, ok := w.protos[p]; ok {
		return
	}
	w.protos[p] = struct{}{}
	w.bytes += p.bytes()
	for _, inner := range p.Protos {
		w.code(inner)
	}
}

func (w *walk) thread(t *Thread) {
	w.bytes += int(unsafe.Sizeof(*t)) + len(t.stack)*valueBytes + len(t.frames)*int(unsafe.Sizeof(frame{}))
	for _, v := range t.stack[:max(t.top, t.free())] {
		w.visit(v)
	}
	if t.resumer != nil {
		w.visit(t.resumer.Value())
	}
}
