package cmdtable

import (
	"encoding/binary"
	"math/bits"
)

// name24 is a command name of at most 24 bytes, converted to lower case and packed into three 64-bit words for fast
// comparison. The words can cover overlapping bytes of the name, so names of different lengths can have the same words.
// The length n distinguishes them.
type name24 struct {
	first, mid, last uint64
	n                int
}

// maxName is the maximum length of a packed name.
const maxName = 24

// pack converts the name b to a name24. ok is false if b is empty or longer than maxName.
func pack(b []byte) (p name24, ok bool) {
	n := len(b)
	p.n = n
	switch {
	case n >= 8 && n <= maxName:
		p.first = foldWord(binary.LittleEndian.Uint64(b))
		p.last = foldWord(binary.LittleEndian.Uint64(b[n-8:]))
		if n > 16 {
			p.mid = foldWord(binary.LittleEndian.Uint64(b[8:]))
		}
	case n >= 4 && n < 8:
		w := uint64(binary.LittleEndian.Uint32(b)) | uint64(binary.LittleEndian.Uint32(b[n-4:]))<<32
		p.first = foldWord(w)
	case n > 0 && n < 4:
		p.first = foldWord(uint64(b[0]) | uint64(b[n/2])<<8 | uint64(b[n-1])<<16)
	default:
		return p, false
	}
	return p, true
}

// foldWord converts the ASCII letters in all eight bytes of w to lower case at once (SWAR). One addition sets the top
// bit of each byte that is at least 'A', and another sets the top bit of each byte that is above 'Z'. The two results
// differ exactly at the upper-case letters.
func foldWord(w uint64) uint64 {
	const ones = 0x0101010101010101
	low7 := w & (0x7f * ones)
	atLeastA := low7 + (0x80-'A')*ones
	aboveZ := low7 + (0x7f-'Z')*ones
	upper := (atLeastA ^ aboveZ) &^ w & (0x80 * ones)
	return w | upper>>2
}

func (p *name24) hash() uint64 {
	const m1, m2 = 0x9e3779b97f4a7c15, 0xd6e8feb86659fd93
	h := (p.first ^ p.last*m2 ^ uint64(p.n)) * m1
	return bits.RotateLeft64(h, 32) ^ h
}

// index is an open-addressing hash table from command names to rows (command table entries). Its load factor is at most
// 1/4. Each slot holds a 16-bit position in entries, so the slots for all commands take 2 KiB.
type index struct {
	slots   []uint16 // position in entries plus one; 0 is an empty slot; length is a power of two
	entries []indexEntry
	long    []*Row // the rare rows whose names are too long to pack
}

type indexEntry struct {
	name name24
	row  *Row
}

// newIndex builds an index that maps names[i] to rows[i]. It panics if a name is empty or duplicated.
func newIndex(names []string, rows []*Row) index {
	size := 4
	for size < 4*len(names) {
		size *= 2
	}
	x := index{slots: make([]uint16, size), entries: make([]indexEntry, 0, len(names))}
	for i, name := range names {
		if len(name) > maxName {
			x.long = append(x.long, rows[i])
			continue
		}
		p, ok := pack([]byte(name))
		if !ok || x.lookup([]byte(name)) != nil {
			panic("BUG: command name " + name + " is unusable or not unique")
		}
		x.entries = append(x.entries, indexEntry{p, rows[i]})
		slot := p.hash() & uint64(size-1)
		for x.slots[slot] != 0 {
			slot = (slot + 1) & uint64(size-1)
		}
		x.slots[slot] = uint16(len(x.entries))
	}
	return x
}

// lookup returns the row with the given name, ignoring case, or nil.
func (x *index) lookup(name []byte) *Row {
	p, ok := pack(name)
	if !ok || len(x.slots) == 0 {
		return x.lookupLong(name)
	}
	mask := uint64(len(x.slots) - 1)
	for slot := p.hash(); ; slot++ {
		pos := x.slots[slot&mask]
		if pos == 0 {
			return nil
		}
		if e := &x.entries[pos-1]; e.name == p {
			return e.row
		}
	}
}

func (x *index) lookupLong(name []byte) *Row {
	for _, r := range x.long {
		if equalFold(name, r.Name) {
			return r
		}
	}
	return nil
}

// equalFold reports whether b and s are equal, ignoring ASCII case.
func equalFold(b []byte, s string) bool {
	if len(b) != len(s) {
		return false
	}
	for i, c := range b {
		if lowerByte(c) != lowerByte(s[i]) {
			return false
		}
	}
	return true
}

func lowerByte(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + ('a' - 'A')
	}
	return c
}
