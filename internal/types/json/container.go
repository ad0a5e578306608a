package json

import (
	"encoding/binary"
	"math"
)

// MaxSize is how many bytes a document may have: containers tell their size in 32 bits. A text of so many bytes makes a
// document that is not larger by more than a quarter.
const MaxSize = 3 << 30

func (v Value) isContainer() bool { return v[0] >= tagArray8 && v[0] <= tagObjectRuns }

// Widths of containers: how many bits their size has, and whether their elements lie in runs.
const (
	width8 = iota
	width16
	width32
	inRuns
)

// header is how many bytes a container has in front of its elements, by its width.
var header = [4]int{2, 3, 9, 13}

func (v Value) width() int { return int(v[0]-tagArray8) % 4 }

// smallest is the tag of the smallest container of v's kind.
func (v Value) smallest() byte {
	if v[0] >= tagObject8 {
		return tagObject8
	}
	return tagArray8
}

// content is where the elements of a container begin, and how many bytes they have.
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
	return header[w], size
}

// Len is the number of elements of an Array, or of members of an Object.
func (v Value) Len() (n int) {
	if v.width() >= width32 {
		return int(binary.LittleEndian.Uint32(v[5:]))
	}
	for it := v.Elements(); it.Next(); {
		n++
	}
	return n
}

func (v Value) setLen(n int) { binary.LittleEndian.PutUint32(v[5:], uint32(n)) }

// free is about how many bytes of room changes have left in a document that has runs.
func (v Value) free() int     { return int(binary.LittleEndian.Uint32(v[9:])) }
func (v Value) setFree(n int) { binary.LittleEndian.PutUint32(v[9:], uint32(n)) }

// IsEmpty says whether v is an Array or an Object without elements.
func (v Value) IsEmpty() bool {
	if !v.isContainer() {
		return false
	}
	it := v.Elements()
	return !it.Next()
}

// Elements goes through an Array or an Object.
//
//	for it := v.Elements(); it.Next(); { ... }
type Elements struct {
	Key   []byte // of a member of an object
	Value Value

	object bool
	rest   []byte
	from   int // where the present element begins, from the container's first byte, with its key
	at     int // where its value begins
	next   int

	// Of a container whose elements lie in runs:
	run     int // where the present run begins; 0: there was none yet
	runs    []byte
	nextRun int // where runs begins

	passed int // elements and runs so far, which is what a lookup costs
}

// Elements returns the elements of v, none if it is neither an Array nor an Object.
func (v Value) Elements() (it Elements) {
	if !v.isContainer() {
		return it
	}
	at, size := v.content()
	it.object, it.next = v[0] >= tagObject8, at
	if v.width() == inRuns {
		it.runs, it.nextRun = v[at:at+size], at
	} else {
		it.rest = v[at : at+size]
	}
	return it
}

// Next moves to the next element and says whether there is one.
func (it *Elements) Next() bool {
	it.passed++
	for len(it.rest) == 0 {
		if len(it.runs) == 0 {
			return false
		}
		it.enterRun()
	}
	it.from, it.at = it.next, it.next
	if it.object {
		key := Value(it.rest)
		it.Key = key.Text()
		n := key.Size()
		it.rest, it.at = it.rest[n:], it.at+n
	}
	it.Value = Value(it.rest)
	n := it.Value.Size()
	it.rest, it.next = it.rest[n:], it.at+n
	return true
}

// enterRun moves to the beginning of the next run.
func (it *Elements) enterRun() {
	it.passed++
	r := run(it.runs)
	it.run, it.next, it.rest = it.nextRun, it.nextRun+r.begin(), r.elements()
	it.runs, it.nextRun = it.runs[r.size():], it.nextRun+r.size()
}

// Skip passes over n elements; it comes before Next. Behind the last element of a run it stays there.
func (it *Elements) Skip(n int) {
	for len(it.runs) > 0 {
		in := run(it.runs).len()
		it.enterRun()
		if n < in {
			break
		}
		it.next, it.rest = it.next+len(it.rest), nil
		n -= in
		if n == 0 {
			return
		}
	}
	for ; n > 0 && it.Next(); n-- {
	}
}

// Member is the value of an object's key; ok is false if v has none.
func (v Value) Member(key []byte) (member Value, ok bool) {
	it := v.Elements()
	return it.Value, it.find(key)
}

// fewMembers are found by looking at all of them.
const fewMembers = 16

// members is Member for who looks for many keys.
func (v Value) members() func(key []byte) (member Value, ok bool) {
	if v.Kind() != Object || v.Len() <= fewMembers {
		return v.Member
	}
	all := make(map[string]Value, v.Len())
	for it := v.Elements(); it.Next(); {
		all[string(it.Key)] = it.Value
	}
	return func(key []byte) (member Value, ok bool) {
		member, ok = all[string(key)]
		return member, ok
	}
}

// find moves to the member with a key.
func (it *Elements) find(key []byte) bool {
	if it.object && len(it.runs) > 0 {
		return it.findInRuns(key)
	}
	for it.object && it.Next() {
		if string(it.Key) == string(key) {
			return true
		}
	}
	return false
}

// closeContainer completes the container at from, in front of whose n elements there is room for the smallest header.
// first is the tag of the smallest one of its kind.
func closeContainer(b []byte, from int, first byte, n int) []byte {
	size := len(b) - from - header[width8]
	width := widthFor(size)
	if width == width32 {
		return closeRuns(b, from, first, n)
	}
	if extra := header[width] - header[width8]; extra > 0 {
		b = append(b, make([]byte, extra)...)
		copy(b[from+header[width]:], b[from+header[width8]:len(b)-extra])
	}
	putHeader(b[from:], first, width, size, n)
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

func putHeader(b []byte, first byte, width, size, n int) {
	b[0] = first + byte(width)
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
