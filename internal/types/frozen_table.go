package types

import (
	"encoding/binary"
	"math/bits"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// frozenTable is the walk over the table of a frozen hash, set or sorted set.
//
// It goes through the hashes in the order of their reversed bits, as table.Walk does. Whatever becomes of the table
// meanwhile, a hash says whether the walk has passed it:
//
//	reversed hashes  0 |#############################|.........................| 2^32
//	                       passed: anything may change pos   not met yet
//
// An element that was not met is kept, as it is, before it is changed for the first time or removed; it is read before
// the walk goes on. From then on its name is settled: the walk passes over it, and further changes are of no interest.
// The name of an element that is added before the walk is settled at once. So the elements that were there when the
// value was frozen are read once each, and no others.
type frozenTable struct {
	kind    *tableKind
	pos     uint64              // reversed hashes below were passed
	settled map[string]struct{} // names, not met yet, which the walk passes over
	kept    [][]byte            // elements as they were, one after the other: see keep
	refs    []arena.Ref         // scratch
}

const (
	allPassed = 1 << 32
	keptChunk = 64 << 10 // bytes; elements are kept in chunks so that nothing large is ever copied

	keptHeader = 8 + 4 + 4 // bytes before the name of an element that is kept
)

// tableWeight is Weight for a value whose root begins with a table.
func tableWeight(a *arena.Arena, root arena.Ref) (sum int) {
	t := rootTable(a, root)
	if t.Len() > wholeElements {
		return heavy
	}
	var refs [64]arena.Ref
	for b := range t.Buckets() {
		for _, r := range t.Bucket(a, b, refs[:0]) {
			sum += elementWeight + a.Size(r)
		}
	}
	return sum
}

func (t *frozenTable) passed(sum uint64) bool { return uint64(bits.Reverse32(uint32(sum))) < t.pos }

// keepElement must come before the element in block r, whose name has the hash sum, is changed or removed, if e's flag
// is set.
func keepElement(a *arena.Arena, e entry.Entry, sum uint64, r arena.Ref) {
	f := frozenOf(a, e)
	if f == nil {
		return
	}
	t := f.parts.(*frozenTable)
	if t.passed(sum) {
		return
	}
	name := t.kind.name(a, r)
	if _, ok := t.settled[string(name)]; !ok {
		t.settled[string(name)] = struct{}{}
		t.keep(name, t.kind.value(a, r), t.kind.expiry(a, r))
	}
}

// settleElement must be called for an element that is added, if e's flag is set.
func settleElement(a *arena.Arena, e entry.Entry, sum uint64, name []byte) {
	f := frozenOf(a, e)
	if f == nil {
		return
	}
	if t := f.parts.(*frozenTable); !t.passed(sum) {
		t.settled[string(name)] = struct{}{}
	}
}

// keep appends an element to what is kept:
//
//	[expiry: 8][length of the name: 4][length of the value: 4][name][value]
func (t *frozenTable) keep(name, value []byte, expiry int64) {
	size := keptHeader + len(name) + len(value)
	last := len(t.kept) - 1
	if last < 0 || cap(t.kept[last])-len(t.kept[last]) < size {
		t.kept = append(t.kept, make([]byte, 0, max(size, keptChunk)))
		last++
	}
	b := binary.LittleEndian.AppendUint64(t.kept[last], uint64(expiry))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(value)))
	b = append(b, name...)
	t.kept[last] = append(b, value...)
}

// readKept hands over what is kept, max elements at most, and returns how many these were.
func (t *frozenTable) readKept(f *Frozen, max int, v Visitor) (n int) {
	for ; n < max && len(t.kept) > 0; n++ {
		b := t.kept[0]
		if len(b) == 0 {
			t.kept = t.kept[1:]
			continue
		}
		expiry := int64(binary.LittleEndian.Uint64(b))
		nameLen, valueLen := binary.LittleEndian.Uint32(b[8:]), binary.LittleEndian.Uint32(b[12:])
		name, rest := b[keptHeader:keptHeader+nameLen], b[keptHeader+nameLen:]
		value := rest[:valueLen]
		t.kept[0] = rest[valueLen:]
		f.seen++
		t.kind.visit(v, name, value, expiry)
	}
	return n
}

func (t *frozenTable) read(f *Frozen, max int, v Visitor) (done bool) {
	n := t.readKept(f, max, v)
	members := rootTable(f.a, f.value.Root)
	for size := 0; n < max && size < stepBytes && t.pos < allPassed; n++ {
		var next uint64
		t.refs, next = members.Walk(f.a, uint64(bits.Reverse32(uint32(t.pos))), t.refs[:0])
		for _, r := range t.refs {
			prefetch.Line(f.a.Ptr(r))
		}
		for _, r := range t.refs {
			size += t.readOne(f, r, v)
		}
		n += len(t.refs)
		t.pos = uint64(bits.Reverse32(uint32(next)))
		if next == 0 {
			t.pos = allPassed
		}
	}
	return t.pos == allPassed && len(t.kept) == 0
}

// readOne hands over the element in block r, if that is the walk's to do, and returns its size.
func (t *frozenTable) readOne(f *Frozen, r arena.Ref, v Visitor) int {
	name := t.kind.name(f.a, r)
	if t.passed(hashField(name)) { // it was divided from what comes now when the walk was there
		return 0
	}
	if _, ok := t.settled[string(name)]; ok {
		delete(t.settled, string(name))
		return 0
	}
	f.seen++
	value := t.kind.value(f.a, r)
	t.kind.visit(v, name, value, t.kind.expiry(f.a, r))
	return len(name) + len(value)
}

func (t *frozenTable) drop(*Frozen, int) (done bool) { return true }
