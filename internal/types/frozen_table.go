package types

import (
	"encoding/binary"
	"math/bits"

	"vermilion/internal/base/prefetch"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// frozenTable reads the hash table of a hash, set or sorted set that is frozen (held by a snapshot).
//
// It scans the table in bit-reversed hash order, like table.Walk and Redis's SCAN. An element's hash therefore shows
// whether the scan has passed the element, even if the table is resized:
//
//	reversed hashes  0 |#############################|.........................| 2^32
//	                      passed: free to change    pos        unread
//
// An unread element is copied before it is first modified or removed, and its name is added to the excluded set. The
// next read step delivers the copy. The scan skips excluded names, and further writes to them need no copy. If a new
// element is added in the unread range, its name is also excluded, but no copy is made. As a result, the reader sees
// exactly the elements that existed at the freeze, once each.
type frozenTable struct {
	ops       *elementOps
	pos       uint64              // the scan has passed all lower reversed hashes
	excluded  map[string]struct{} // names in the unread range that the scan must skip
	preserved [][]byte            // serialized copies of elements; see preserve
	refs      []arena.Ref         // scratch buffer
}

const (
	allPassed = 1 << 32
	// copies are stored in chunks of this many bytes, so no large buffer is ever reallocated
	preservedChunkSize = 64 << 10

	preservedHeaderSize = 8 + 4 + 4 // size of the header of a preserved element
)

// tableReadCost implements ReadCost for a value whose root (top-level) block starts with a hash table.
func tableReadCost(a *arena.Arena, root arena.Ref) (sum int) {
	t := rootTable(a, root)
	if t.Len() > maxMeasuredElements {
		return hugeCost
	}
	var refs [64]arena.Ref
	for b := range t.Buckets() {
		for _, r := range t.Bucket(a, b, refs[:0]) {
			sum += elementCost + a.Size(r)
		}
	}
	return sum
}

func (t *frozenTable) passed(sum uint64) bool { return uint64(bits.Reverse32(uint32(sum))) < t.pos }

// preserveElement saves the element in block r for a running snapshot. If e's frozen flag is set, it must be called
// before the element is modified or removed. nameHash is the hash of the element's name.
func preserveElement(a *arena.Arena, e entry.Entry, nameHash uint64, r arena.Ref) {
	f := frozenOf(a, e)
	if f == nil {
		return
	}
	t := f.reader.(*frozenTable)
	if t.passed(nameHash) {
		return
	}
	name := t.ops.name(a, r)
	if _, ok := t.excluded[string(name)]; !ok {
		t.excluded[string(name)] = struct{}{}
		t.preserve(name, t.ops.value(a, r), t.ops.expiry(a, r))
	}
}

// excludeElement hides a new element from a running snapshot. If e's frozen flag is set, it must be called when an
// element is added.
func excludeElement(a *arena.Arena, e entry.Entry, nameHash uint64, name []byte) {
	f := frozenOf(a, e)
	if f == nil {
		return
	}
	if t := f.reader.(*frozenTable); !t.passed(nameHash) {
		t.excluded[string(name)] = struct{}{}
	}
}

// preserve appends a copy of an element to t.preserved in this format:
//
//	[expiry: 8][name length: 4][value length: 4][name][value]
func (t *frozenTable) preserve(name, value []byte, expiry int64) {
	size := preservedHeaderSize + len(name) + len(value)
	last := len(t.preserved) - 1
	if last < 0 || cap(t.preserved[last])-len(t.preserved[last]) < size {
		t.preserved = append(t.preserved, make([]byte, 0, max(size, preservedChunkSize)))
		last++
	}
	b := binary.LittleEndian.AppendUint64(t.preserved[last], uint64(expiry))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(value)))
	b = append(b, name...)
	t.preserved[last] = append(b, value...)
}

// readPreserved passes up to limit preserved elements to v and returns the amount of work done.
func (t *frozenTable) readPreserved(f *Frozen, limit int, v Visitor) (n int) {
	for ; n < limit && len(t.preserved) > 0; n++ {
		b := t.preserved[0]
		if len(b) == 0 {
			t.preserved = t.preserved[1:]
			continue
		}
		expiry := int64(binary.LittleEndian.Uint64(b))
		nameLen, valueLen := binary.LittleEndian.Uint32(b[8:]), binary.LittleEndian.Uint32(b[12:])
		name, rest := b[preservedHeaderSize:preservedHeaderSize+nameLen], b[preservedHeaderSize+nameLen:]
		value := rest[:valueLen]
		t.preserved[0] = rest[valueLen:]
		f.numRead++
		t.ops.visit(v, name, value, expiry)
	}
	return n
}

func (t *frozenTable) read(f *Frozen, limit int, v Visitor) (done bool) {
	n := t.readPreserved(f, limit, v)
	members := rootTable(f.a, f.value.Root)
	for size := 0; n < limit && size < stepBytes && t.pos < allPassed; n++ {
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
	return t.pos == allPassed && len(t.preserved) == 0
}

// readOne passes the element in block r to v, unless the element is excluded or was already read. It returns the number
// of bytes passed.
func (t *frozenTable) readOne(f *Frozen, r arena.Ref, v Visitor) int {
	name := t.ops.name(f.a, r)
	if t.passed(hashField(name)) { // already read; seen again because the table shrank and merged buckets
		return 0
	}
	if _, ok := t.excluded[string(name)]; ok {
		delete(t.excluded, string(name))
		return 0
	}
	f.numRead++
	value := t.ops.value(f.a, r)
	t.ops.visit(v, name, value, t.ops.expiry(f.a, r))
	return len(name) + len(value)
}

func (t *frozenTable) drop(*Frozen, int) (done bool) { return true }
