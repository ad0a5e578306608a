package lua

// event identifies a metamethod.
type event uint8

const (
	eventIndex event = iota
	eventNewIndex
	eventEq // for eventIndex, eventNewIndex and eventEq, Table.absent caches the absence of the metamethod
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
	eventMode // not a function: the __mode field makes the keys or values of a table weak; see marker
)

// hashedKey is a string key with its precomputed hash.
type hashedKey struct {
	Value
	hash uint32
}

func keyOf(name string) hashedKey { return hashedKey{String(name), hashString(name)} }

var eventKeys = func() (keys [eventMode + 1]hashedKey) {
	for i, name := range [...]string{
		"__index", "__newindex", "__eq", "__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm", "__len", "__lt",
		"__le", "__concat", "__call", "__mode",
	} {
		keys[i] = keyOf(name)
	}
	return keys
}()

// metamethod returns the metamethod for e in metatable t, or nil. t may be nil.
func (t *Table) metamethod(e event) Value {
	if t == nil || (e <= eventEq && t.absentMetamethods&(1<<e) != 0) {
		return Value{}
	}
	key := &eventKeys[e]
	v := t.getString(key.Value, key.hash)
	if v.p == nil && e <= eventEq {
		t.absentMetamethods |= 1 << e
	}
	return v
}

// metatable returns the metatable of any value, or nil.
func (s *State) metatable(v Value) *Table {
	if t := v.AsTable(); t != nil {
		return t.meta
	}
	if v.isString() {
		return s.StringMetatable
	}
	if p := v.asProxy(); p != nil {
		return p.meta
	}
	return nil
}

func (s *State) metamethod(v Value, e event) Value { return s.metatable(v).metamethod(e) }
