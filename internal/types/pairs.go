package types

import (
	"encoding/binary"
	"hash/maphash"
	"unsafe"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/table"
)

// A pair is the block that stores one field of a hashtable-encoded hash:
//
//	[field length: 1 or 5 bytes][value length: 1 or 5 bytes][field][value]
//
// A length below 0xFE takes one byte. Longer lengths are 0xFF followed by four bytes. In a field or set member that
// expires, the first length is replaced by 0xFE, a 4-byte length and an 8-byte expiry in Unix ms.
type pair struct{ p unsafe.Pointer }

const (
	expiryMarker = 0xFE // first byte of an expiring element; one-byte lengths are below this value
	longLength   = 0xFF

	expiryHeaderSize = 1 + 4 + 8 // size of the marker, the length and the expiry
)

var fieldSeed = maphash.MakeSeed()

func hashField(field []byte) uint64 { return maphash.Bytes(fieldSeed, field) }

func hashPair(a *arena.Arena, r arena.Ref) uint64 { return hashField(pairAt(a, r).field()) }

func pairAt(a *arena.Arena, r arena.Ref) pair { return pair{a.Ptr(r)} }

func lengthSize(n int) int {
	if n < expiryMarker {
		return 1
	}
	return 5
}

func putLength(b []byte, n int) int {
	if n < expiryMarker {
		b[0] = byte(n)
		return 1
	}
	b[0] = longLength
	binary.LittleEndian.PutUint32(b[1:], uint32(n))
	return 5
}

// length decodes the length at offset off. nextOff is the offset of the first byte after the length, or after the
// expiry if one follows the length.
func (p pair) length(off int) (n, nextOff int) {
	b := *(*byte)(unsafe.Add(p.p, off))
	if b < expiryMarker {
		return int(b), off + 1
	}
	n = int(binary.LittleEndian.Uint32(unsafe.Slice((*byte)(unsafe.Add(p.p, off+1)), 4)))
	return n, off + expiryHeaderSize - 8*int(b&1)
}

func (p pair) lengths() (field, value, start int) {
	field, start = p.length(0)
	value, start = p.length(start)
	return field, value, start
}

func (p pair) field() []byte {
	f, _, at := p.lengths()
	return unsafe.Slice((*byte)(unsafe.Add(p.p, at)), f)
}

func (p pair) value() []byte {
	f, v, at := p.lengths()
	return unsafe.Slice((*byte)(unsafe.Add(p.p, at+f)), v)
}

func pairSize(field, value int) int { return lengthSize(field) + lengthSize(value) + field + value }

// writePair encodes a pair into b, which has pairSize bytes. field and value must not overlap b.
func writePair(b, field, value []byte) {
	n := putLength(b, len(field))
	n += putLength(b[n:], len(value))
	n += offheap.Move(b[n:], field)
	offheap.Move(b[n:], value)
}

func newPair(a *arena.Arena, field, value []byte) arena.Ref {
	n := pairSize(len(field), len(value))
	r := a.Alloc(n)
	writePair(a.View(r, n), field, value)
	return r
}

// rootTable returns the hash table at the start of root, the top-level block of a value.
func rootTable(a *arena.Arena, root arena.Ref) *table.Table { return (*table.Table)(a.Ptr(root)) }

func newRootTable(a *arena.Arena) arena.Ref {
	r := a.Alloc(int(unsafe.Sizeof(table.Table{})))
	*rootTable(a, r) = table.Table{}
	return r
}

// freeEntries frees about n entries of a hash table and reports whether the table is empty.
func freeEntries(a *arena.Arena, root arena.Ref, n int) (done bool) {
	t := rootTable(a, root)
	for n > 0 && t.Len() > 0 {
		var buf [64]arena.Ref
		refs := t.PopBatch(a, buf[:0])
		for _, r := range refs {
			a.Free(r)
		}
		n -= len(refs)
	}
	return t.Len() == 0
}

func copyPairs(c *IncrementalCopy) (done bool) {
	return copyEntries(c.currentStep(), hashPair, func(r arena.Ref) (arena.Ref, uint64) {
		p := pairAt(c.srcArena, r)
		return newPair(c.dstArena, p.field(), p.value()), hashField(p.field())
	})
}
