package lua

import (
	"strings"
	"unsafe"
)

// memory tracks the memory used by a State. Go's garbage collector does not report which State owned the memory that it
// frees, so usage cannot be tracked by subtracting frees from allocations. Instead, the State counts its allocations
// and periodically runs its own mark phase to measure the reachable memory.
type memory struct {
	allocated   int // bytes allocated since the last measurement
	live        int // bytes reachable at the last measurement
	nextMeasure int // the next measurement happens when the allocated field exceeds this
	limit       int // in bytes; 0 means unlimited
	measurement uint32
}

// minMeasureInterval is the minimum number of bytes allocated between two automatic measurements.
const minMeasureInterval = 16 << 20

// SetLimit sets the memory limit in bytes; 0 means unlimited. Code that exceeds the limit fails with "not enough
// memory".
func (s *State) SetLimit(bytes int) { s.limit = bytes }

// Memory returns the memory in use, in bytes. Up to half of the result may consist of recent allocations that are
// already garbage.
func (s *State) Memory() int {
	if s.allocated > s.live {
		s.collect()
	}
	return s.live + s.allocated
}

// collect measures the reachable memory and clears weak references to unreachable objects.
func (s *State) collect() { s.live, s.allocated = s.reachable(), 0 }

// charge accounts for an allocation that is about to be made.
func (s *State) charge(bytes int) {
	s.allocated += bytes
	if s.allocated > s.nextMeasure {
		s.checkLimit(bytes)
	}
}

// checkLimit measures the reachable memory and raises an error if an allocation of the given size would exceed the
// limit.
func (s *State) checkLimit(bytes int) {
	s.live = s.reachable()
	s.allocated, s.nextMeasure = bytes, max(minMeasureInterval, s.live)
	if s.limit == 0 {
		return
	}
	s.nextMeasure = min(s.nextMeasure, max(s.limit-s.live, minMeasureInterval))
	if s.live+bytes > s.limit {
		s.allocated, s.nextMeasure = 0, minMeasureInterval
		s.running.throw(String(errNoMemory))
	}
}

// reachable marks all reachable objects and returns their total size in bytes.
func (s *State) reachable() int {
	w := s.newMarker()
	w.visit(s.Globals.Value())
	w.visit(s.main.Value())
	w.visit(s.running.Value())
	if s.Roots != nil {
		for f := range s.Roots {
			w.visit(f.Value())
		}
	}
	w.finish()
	for _, t := range w.weak {
		w.clear(t)
	}
	return w.bytes
}

// SizeOf returns the size in bytes of v and of everything that is reachable from it.
func (s *State) SizeOf(v Value) int {
	w := s.newMarker()
	w.visit(v)
	w.finish()
	return w.bytes
}

func (s *State) newMarker() *marker {
	s.measurement++
	return &marker{
		state: s, measurement: s.measurement,
		longStrings: map[unsafe.Pointer]struct{}{}, protos: map[*Proto]struct{}{},
	}
}

// finish marks everything that is reachable from the objects visited so far.
func (w *marker) finish() {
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
}

// marker traverses the object graph for one memory measurement. Each measurement has a new number. An object
// counts as marked if its measuredIn field equals that number, so marks never need to be cleared.
type marker struct {
	state       *State
	steps       int
	measurement uint32
	bytes       int
	pending     []Value
	// long strings that have already been counted, since many values may share one string
	longStrings map[unsafe.Pointer]struct{}
	protos      map[*Proto]struct{}
	// the last prototype visited; saves a lookup in protos when consecutive closures share a prototype
	proto *Proto
	weak  []*Table
}

// Strings of at least longString bytes are counted only once, even if several values share them.
const longString = 64

func (w *marker) visit(v Value) {
	seen := w.markField(v)
	if seen == nil {
		if v.isString() {
			w.text(v)
		}
		return
	}
	w.steps++
	// let the Interrupt hook run during a long measurement, but only if Lua code is running
	if w.steps%stepsPerInterrupt == 0 && w.state.calls > 0 {
		w.state.running.poll()
	}
	if *seen != w.measurement {
		*seen = w.measurement
		w.pending = append(w.pending, v)
	}
}

func (w *marker) text(v Value) {
	if n := int(v.n & lengthMask); n < longString {
		w.bytes += n
	} else if _, ok := w.longStrings[v.p]; !ok {
		w.longStrings[v.p] = struct{}{}
		w.bytes += n
	}
}

// markField returns a pointer to the measuredIn field of v, or nil if v has none.
func (w *marker) markField(v Value) *uint32 {
	switch v.n &^ lengthMask {
	case tagTable:
		return &v.AsTable().measuredIn
	case tagFunction:
		return &v.AsFunction().measuredIn
	case tagThread:
		return &v.asThread().measuredIn
	case tagUserdata:
		if p := v.asProxy(); p != nil {
			return &p.measuredIn
		}
	}
	return nil
}

func (w *marker) table(t *Table) {
	w.bytes += tableBytes + len(t.array)*valueBytes + len(t.nodes)*nodeBytes
	weakKeys, weakValues := false, false
	if t.meta != nil {
		w.visit(t.meta.Value())
		mode, _ := t.meta.metamethod(eventMode).AsString()
		weakKeys, weakValues = strings.Contains(mode, "k"), strings.Contains(mode, "v")
		if weakKeys || weakValues {
			w.weak = append(w.weak, t)
		}
	}
	if !weakValues {
		for _, v := range t.array {
			if !v.isNumber() { // saves a call for each element of a numeric array
				w.visit(v)
			}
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

// clear removes the entries of a weak table whose key or value is unreachable.
func (w *marker) clear(t *Table) {
	dead := func(v Value) bool {
		seen := w.markField(v)
		return seen != nil && *seen != w.measurement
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

func (w *marker) function(f *Function) {
	w.bytes += functionBytes
	if f.proto != nil && f.proto != w.proto {
		w.proto = f.proto
		w.code(f.proto)
	}
	for _, u := range f.upvalues {
		if u.ptr != nil { // the garbage of an earlier call, such as its ARGV, can lead to a recycled upvalue
			w.visit(*u.ptr)
		}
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

func (w *marker) code(p *Proto) {
	if _, ok := w.protos[p]; ok {
		return
	}
	w.protos[p] = struct{}{}
	w.bytes += p.bytes()
	for _, inner := range p.Protos {
		w.code(inner)
	}
}

func (w *marker) thread(t *Thread) {
	w.bytes += int(unsafe.Sizeof(*t)) + len(t.stack)*valueBytes + len(t.frames)*int(unsafe.Sizeof(frame{}))
	for _, v := range t.stack[:max(t.top, t.firstFree())] {
		w.visit(v)
	}
	if t.resumer != nil {
		w.visit(t.resumer.Value())
	}
}
