package cmdtable

import (
	"slices"

	"vermilion/internal/base/num"
)

// KeyRef is one key of a command line.
type KeyRef struct {
	Pos   int32    // index in argv
	Flags KeyFlags // how the command uses it
}

// Error is an error whose text clients or operators see as it is.
type Error string

func (e Error) Error() string { return string(e) }

// Errors of KeyIndexes, and of COMMAND GETKEYS, which sends their texts after "ERR ".
const (
	ErrInvalidCommand   Error = "Invalid command specified" // no such command; for callers of Resolve
	ErrNoKeyArguments   Error = "The command has no key arguments"
	ErrInvalidArity     Error = "Invalid number of arguments specified for command"
	ErrInvalidArguments Error = "Invalid arguments specified for command"
)

// KeyIndexes appends to dst the keys of a command line, argv[0] being the command's name, with their
// flags. It is what COMMAND GETKEYS shows: key specs are believed where their flags are
// reliable, and keys in a line that fits no spec have no flags. In odd but valid lines, such as GEORADIUS
// with several STORE options, that is not exactly what the command touches; RoutingKeys is.
//
// It fails, leaving dst as it was, if the command never has keys, if argv has a wrong length, or if it
// needs keys and argv has none. It does not allocate if dst has room.
func (r *Row) KeyIndexes(argv [][]byte, dst []KeyRef) ([]KeyRef, error) {
	argc := len(argv)
	if r.plain.first > 0 && r.Accepts(argv) {
		keys := r.plainKeys(argc, dst)
		if len(keys) == len(dst) {
			return dst, ErrInvalidArguments
		}
		return keys, nil
	}
	if !r.hasKeys() {
		return dst, ErrNoKeyArguments
	}
	if !r.Accepts(argv) {
		return dst, ErrInvalidArity
	}
	base, ok := len(dst), false
	if r.specsReliable() {
		dst, ok = r.keysBySpecs(argv, dst)
	}
	if !ok {
		dst = r.keysBySearch(argv, dst)
		if !r.Search.knowsFlags() {
			// The specs would have known, but do not fit: the line is malformed, and nothing will be
			// done with its keys.
			for i := base; i < len(dst); i++ {
				dst[i].Flags = 0
			}
		}
	}
	if len(dst) == base && r.Flags&NoMandatoryKeys == 0 {
		return dst, ErrInvalidArguments
	}
	return dst, nil
}

// RoutingKeys appends to dst the keys that the command will touch, with their flags: what must be locked,
// what decides about the cluster slot, what client tracking remembers. Channels of sharded pub/sub are
// included, they are routed by slot too. A line that the command will refuse as malformed may have none.
// argv must have passed Accepts. It does not allocate if dst has room.
func (r *Row) RoutingKeys(argv [][]byte, dst []KeyRef) []KeyRef {
	if r.Search != SearchSpecs {
		return r.keysBySearch(argv, dst)
	}
	base, argc := len(dst), len(argv)
	if r.plain.first > 0 {
		return r.plainKeys(argc, dst)
	}
	for i := range r.Keys {
		s := &r.Keys[i]
		last := s.keyRange().lastIn(argc)
		for j := s.Index; j <= last; j += s.Step {
			if j >= argc {
				return dst[:base]
			}
			dst = append(dst, KeyRef{int32(j), s.Flags})
		}
	}
	return dst
}

// CheckedKeys appends to dst the keys that the ACL must allow: those that the handler gets (RoutingKeys), and those
// that Redis checks (KeyIndexes), so that nothing is allowed here that Redis denies. A key may be appended twice.
// It does not allocate if dst has room for both lists.
func (r *Row) CheckedKeys(argv [][]byte, dst []KeyRef) []KeyRef {
	base := len(dst)
	dst, _ = r.KeyIndexes(argv, dst) // a line without keys is no error here
	if !r.ambiguous || !r.Accepts(argv) {
		return dst
	}
	middle := len(dst)
	dst = r.RoutingKeys(argv, dst)
	if slices.Equal(dst[base:middle], dst[middle:]) {
		return dst[:middle]
	}
	return dst
}

// FixedKeys is FirstLastStep for rows that touch these keys and no others, whatever the arguments are. ok is false for
// all other rows.
func (r *Row) FixedKeys() (first, last, step int, ok bool) {
	return r.plain.first, r.plain.last, r.plain.step, r.plain.first > 0 && r.Lock == LockKeys
}

// plainKeys appends the keys of a row with a plain range, none if the range does not fit.
func (r *Row) plainKeys(argc int, dst []KeyRef) []KeyRef {
	last := r.plain.lastIn(argc)
	if last >= argc {
		return dst
	}
	for i := r.plain.first; i <= last; i += r.plain.step {
		dst = append(dst, KeyRef{int32(i), r.plainFlags})
	}
	return dst
}

// keyRange is a range of arguments in the form of COMMAND's first, last and step: last is an index, from
// the end if negative.
type keyRange struct{ first, last, step int }

// lastIn returns the index of the last key in a command line of argc words. It may be outside of it.
func (k keyRange) lastIn(argc int) int {
	if k.last < 0 {
		return argc + k.last
	}
	return k.last
}

// keyRange returns the range of a spec that is a plainRange.
func (s *KeySpec) keyRange() keyRange {
	if s.Last < 0 {
		return keyRange{s.Index, s.Last, s.Step}
	}
	return keyRange{s.Index, s.Index + s.Last, s.Step}
}

// legacyOf condenses key specs to one range and reports whether keys are left out. Ranges count as long as
// each begins where the one before ended; everything else is left out.
func legacyOf(specs []KeySpec) (l keyRange, movable bool) {
	if len(specs) == 1 && specs[0].plainRange() {
		s := &specs[0]
		return s.keyRange(), s.Flags&Incomplete != 0
	}
	for i := range specs {
		s := &specs[i]
		if !s.plainRange() || s.Step != 1 || l.last != 0 && l.last != s.Index-1 {
			movable = true
			continue
		}
		if s.Flags&Incomplete != 0 {
			movable = true
		}
		if next := s.keyRange(); l.first == 0 {
			l = next
		} else if next.last < 0 || l.last >= 0 && next.last > l.last {
			// A place counted from the end is behind all that are counted from the beginning.
			l.last = next.last
		}
	}
	return l, movable
}

// specsReliable reports whether the specs may be believed before the search by code is asked.
func (r *Row) specsReliable() bool {
	real := false
	for i := range r.Keys {
		if r.Keys[i].Flags&VariableFlags != 0 {
			return false
		}
		real = real || r.Keys[i].Flags&NotKey == 0
	}
	return real
}

// keysBySpecs appends what the key specs find. ok is false, and dst as it was, if one of them is unknown,
// incomplete, or does not fit argv; a keyword that is absent is no failure.
func (r *Row) keysBySpecs(argv [][]byte, dst []KeyRef) (keys []KeyRef, ok bool) {
	base := len(dst)
	for i := range r.Keys {
		s := &r.Keys[i]
		if s.Flags&NotKey != 0 {
			continue
		}
		if !s.known() {
			return dst[:base], false
		}
		begin := s.begin(argv)
		if begin == 0 {
			continue
		}
		first, last := s.span(argv, begin)
		if i > 0 && first == len(argv) && last == first-1 && s.Last == -1 { // PFMERGE without sources
			continue
		}
		if last >= len(argv) || last < first || first >= len(argv) {
			return dst[:base], false
		}
		for j := first; j <= last; j += s.Step {
			dst = append(dst, KeyRef{int32(j), s.Flags})
		}
		if s.Flags&Incomplete != 0 {
			return dst[:base], false
		}
	}
	return dst, true
}

// begin returns the argument at which the spec begins, 0 if its keyword is not there.
func (s *KeySpec) begin(argv [][]byte) int {
	if s.Index > 0 {
		return s.Index
	}
	// The last argument is not looked at: a keyword there has nothing behind it. Nor is, from the end
	// downwards, argument 1.
	argc := len(argv)
	from, to, step := s.From, argc-1, 1
	if s.From < 0 {
		from, to, step = argc+s.From, 1, -1
	}
	for i := from; i != to && i >= 1 && i < argc; i += step {
		if equalFold(argv[i], s.Keyword) {
			return i + 1
		}
	}
	return 0
}

// span returns the first and the last key of the spec. The caller checks that they fit argv; where there
// is no sensible answer, last < first.
func (s *KeySpec) span(argv [][]byte, begin int) (first, last int) {
	argc := len(argv)
	switch {
	case s.FirstKey > 0:
		if begin+s.NumIdx >= argc {
			return begin, begin - 1
		}
		n, ok := num.ParseInt(argv[begin+s.NumIdx])
		if !ok || n < 0 {
			return begin, begin - 1
		}
		// Redis counts keys in 32 bits here; a larger number wraps around.
		first = begin + s.FirstKey
		return first, int(int32(first) + (int32(n)-1)*int32(s.Step))
	case s.Last >= 0:
		return begin, begin + s.Last
	case s.Limit == 0:
		return begin, argc + s.Last
	default:
		return begin, begin + (argc-begin)/s.Limit + s.Last
	}
}
