package json

import (
	"encoding/binary"
	"math"
)

// MaxSize is the maximum size of a document in bytes. Containers (arrays and objects) store their size in 32 bits. The
// limit is only 3 GB because the encoding can be up to a quarter larger than the JSON text, and must still fit in 32
// bits.
const MaxSize = 3 << 30

func (v Value) isContainer() bool { return v[0] >= tagArray8 && v[0] <= tagObjectChunked }

// Container formats. The first three are named after the number of bits in their size field.
const (
	width8 = iota
	width16
	width32
	chunked
)

// headerSize is the size in bytes of a container header, by format.
var headerSize = [4]int{2, 3, 9, 13}

func (v Value) width() int { return int(v[0]-tagArray8) % 4 }

// baseTag returns tagArray8 or tagObject8, according to the kind of v.
func (v Value) baseTag() byte {
	if v[0] >= tagObject8 {
		return tagObject8
	}
	return tagArray8
}

// content returns the offset at which a container's elements start, and their total size in bytes.
func (v Value) content() (at, size int) {
	w := v.width()
	switch w {
	case width8:
		size = int(v[1])
	case width16:
		size = int(binary.LittleEndian.Uint16(v[1:]))
	default:
		size = int(binary.LittleEndian.Uint32(v[1:]))
	}
	return headerSize[w], size
}

// Len returns the number of elements of an Array, or the number of members of an Object.
func (v Value) Len() (n int) {
	if v.width() >= width32 {
		return int(binary.LittleEndian.Uint32(v[5:]))
	}
	it := v.Elements()
	for it.Next() {
		n++
	}
	return n
}

func (v Value) setLen(n int) { binary.LittleEndian.PutUint32(v[5:], uint32(n)) }

// free returns the approximate number of bytes that edits have left unused in a chunked document.
func (v Value) free() int     { return int(binary.LittleEndian.Uint32(v[9:])) }
func (v Value) setFree(n int) { binary.LittleEndian.PutUint32(v[9:], uint32(n)) }

// IsEmpty reports whether v is an empty Array or Object.
func (v Value) IsEmpty() bool {
	if !v.isContainer() {
		return false
	}
	it := v.Elements()
	return !it.Next()
}

// Elements is an iterator over an Array or an Object.
//
//	it := v.Elements()
//	for it.Next() { ... }
type Elements struct {
	Key   []byte // set only for the members of an object
	Value Value

	object   bool
	rest     []byte
	keyOff   int // offset of the current element within the container, including its key
	valueOff int // offset of the current element's value
	next     int

	// The following fields are used for chunked containers.
	chunk     int // offset of the current chunk; 0 before the first chunk
	chunks    []byte
	nextChunk int // offset of the first of the remaining chunks

	visited int // number of elements and chunks visited, which is the cost of a lookup
}

// Elements returns an iterator over v. The iterator is empty if v is neither an Array nor an Object.
func (v Value) Elements() (it Elements) {
	if !v.isContainer() {
		return it
	}
	at, size := v.content()
	it.object, it.next = v[0] >= tagObject8, at
	if v.width() == chunked {
		it.chunks, it.nextChunk = v[at:at+size], at
	} else {
		it.rest = v[at : at+size]
	}
	return it
}

// Next advances to the next element and reports whether there is one.
func (it *Elements) Next() bool {
	it.visited++
	for len(it.rest) == 0 {
		if len(it.chunks) == 0 {
			return false
		}
		it.enterChunk()
	}
	it.keyOff, it.valueOff = it.next, it.next
	if it.object {
		key := Value(it.rest)
		it.Key = key.Text()
		n := key.Size()
		it.rest, it.valueOff = it.rest[n:], it.valueOff+n
	}
	it.Value = Value(it.rest)
	n := it.Value.Size()
	it.rest, it.next = it.rest[n:], it.valueOff+n
	return true
}

// enterChunk advances to the start of the next chunk.
func (it *Elements) enterChunk() {
	it.visited++
	r := chunk(it.chunks)
	it.chunk = it.nextChunk
	it.next = it.nextChunk + r.begin()
	it.rest = r.elements()
	it.chunks, it.nextChunk = it.chunks[r.size():], it.nextChunk+r.size()
}

// Skip skips n elements. It must be called before Next. If the last skipped element ends a chunk, the iterator stays at
// the end of that chunk instead of entering the next one.
func (it *Elements) Skip(n int) {
	for len(it.chunks) > 0 {
		chunkLen := chunk(it.chunks).len()
		it.enterChunk()
		if n < chunkLen {
			break
		}
		it.next, it.rest = it.next+len(it.rest), nil
		n -= chunkLen
		if n == 0 {
			return
		}
	}
	for ; n > 0 && it.Next(); n-- {
	}
}

// Member returns the value of an object's member. ok is false if v has no member with that key.
func (v Value) Member(key []byte) (member Value, ok bool) {
	it := v.Elements()
	return it.Value, it.find(key)
}

// fewMembers is the largest number of members for which a linear search is used instead of a map.
const fewMembers = 16

// members returns a lookup function that is equivalent to v.Member, but faster when it is called many times.
func (v Value) members() func(key []byte) (member Value, ok bool) {
	if v.Kind() != Object || v.Len() <= fewMembers {
		return v.Member
	}
	all := make(map[string]Value, v.Len())
	it := v.Elements()
	for it.Next() {
		all[string(it.Key)] = it.Value
	}
	return func(key []byte) (member Value, ok bool) {
		member, ok = all[string(key)]
		return member, ok
	}
}

// find advances to the member with the given key and reports whether it exists.
func (it *Elements) find(key []byte) bool {
	if it.object && len(it.chunks) > 0 {
		return it.findInChunks(key)
	}
	for it.object && it.Next() {
		if string(it.Key) == string(key) {
			return true
		}
	}
	return false
}

// closeContainer finishes the container that starts at b[start]. The caller must have appended space for the smallest
// header, followed by n elements. baseTag is tagArray8 or tagObject8.
func closeContainer(b []byte, start int, baseTag byte, n int) []byte {
	size := len(b) - start - headerSize[width8]
	width := widthFor(size)
	if width == width32 {
		return closeChunked(b, start, baseTag, n)
	}
	if extra := headerSize[width] - headerSize[width8]; extra > 0 {
		b = append(b, make([]byte, extra)...)
		copy(b[start+headerSize[width]:], b[start+headerSize[width8]:len(b)-extra])
	}
	putHeader(b[start:], baseTag, width, size, n)
	return b
}

func widthFor(size int) int {
	switch {
	case size <= math.MaxUint8:
		return width8
	case size <= math.MaxUint16:
		return width16
	}
	return width32
}

func putHeader(b []byte, baseTag byte, width, size, n int) {
	b[0] = baseTag + byte(width)
	switch width {
	case width8:
		b[1] = byte(size)
	case width16:
		binary.LittleEndian.PutUint16(b[1:], uint16(size))
	default:
		binary.LittleEndian.PutUint32(b[1:], uint32(size))
		binary.LittleEndian.PutUint32(b[5:], uint32(n))
	}
}
