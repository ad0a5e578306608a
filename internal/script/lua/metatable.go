package lua

// event is something that a metatable can change the meaning of.
type event uint8

const (
	eventIndex event = iota
	eventNewIndex
	eventEq // tables remember that their metatable lacks one of those up to here
	eventAdd
	eventSub
	eventMul
	eventDiv
	eventMod
	eventPow
	eventUnm
	eventLen
	eventLt
	eventLe
	eventConcat
	eventCall
	eventMode // which references of the table are weak: see walk
)

// textKey is the key of a field with its hash.
type textKey struct {
	Value
	hash uint32
}

func keyOf(name string) textKey { return textKey{String(name), hashText(name)} }

var eventKeys = func() (keys [eventMode + 1]textKey) {
	for i, name := range [...]string{
		"__index", "__newindex", "__eq", "__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm", "__len", "__lt", "__le", "__concat", "__call", "__mode",
	} {
		keys[i] = keyOf(name)
	}
	return keys
}()

// handler returns what metatable t, which may be nil, has for an event, or nil.
func (t *Table) handler(e event) Value {
	if t == nil || e <= eventEq && t.absent&(1<<e) != 0 {
		return Value{}
	}
	key := &eventKeys[e]
	v := t.textAt(key.Value, key.hash)
	if v.p == nil && e <= eventEq {
		t.absent |= 1 << e
	}
	return v
}

// metatable returns the metatable of any value, or nil.
func (s *State) metatable(v Value) *Table {
	if t := v.AsTable(); t != nil {
		return t.meta
	}
	if v.isString() {
		return s.Texts
	}
	if p := v.asProxy(); p != nil {
		return p.meta
	}
	return nil
}

func (s *State) handler(v Value, e event) Value { return s.metatable(v).handler(e) }
