package types

import (
	"bytes"
	"io"
	"sync"
	"testing"

	"vermilion/internal/storage/entry"
)

// objectReader reads a large object chunk by chunk.
type objectReader struct {
	reader
	afterChunk func(i int)
	text       []byte
}

func (r *objectReader) ListElement([]byte)       {}
func (r *objectReader) ArrayText(uint64, []byte) {}

func (r *objectReader) Flat(_ entry.Type, content *io.SectionReader) {
	chunk := make([]byte, chunkSize)
	for i := 0; ; i++ {
		n, _ := content.Read(chunk)
		r.text = append(r.text, chunk[:n]...)
		if len(r.text) == int(content.Size()) {
			return
		}
		r.afterChunk(i)
	}
}

// readObject returns the bytes of a frozen object. It calls afterChunk after each chunk except the last.
func readObject(f *Frozen, afterChunk func(i int)) []byte {
	r := &objectReader{afterChunk: afterChunk}
	for !f.Step(1, r) {
		f.VisitLong(r, &sync.Mutex{})
	}
	return r.text
}

// TestFrozenObject checks that a snapshot sees a large object's original bytes despite writes, and that nothing leaks.
func TestFrozenObject(t *testing.T) {
	a := pairsArena(t)
	before := a.Used()
	temp := newTempEntry(a, entry.CountMin, entry.Native, NewObject(a, 10*chunkSize))
	value := Object(a, temp.holder)
	set := func(at int, c byte) {
		BeforeObjectWrite(a, temp.holder, at, at+1)
		value[at] = c
	}
	for i := range value {
		value[i] = byte(i / 1000)
	}
	if _, large := ReadCost(a, temp.holder); !large {
		t.Fatal("the object is not large")
	}
	want, f := bytes.Clone(value), Freeze(a, temp.holder)
	got := readObject(f, func(i int) {
		set(i*chunkSize, 'a') // in the chunk that was just read
		set(len(value)-1-i*chunkSize, 'b')
	})
	if !bytes.Equal(got, want) {
		t.Error("the snapshot saw a later modification")
	}
	temp.Free()
	if a.Used() != before {
		t.Errorf("leaked %d bytes", a.Used()-before)
	}
}

// A snapshot sees the original bytes of an object that is trimmed and extended while it is read.
func TestFrozenObjectResized(t *testing.T) {
	a := pairsArena(t)
	before := a.Used()
	const size = 10 * chunkSize
	temp := newTempEntry(a, entry.CountMin, entry.Native, NewObject(a, size))
	e := temp.holder
	for i := range Object(a, e) {
		Object(a, e)[i] = byte(1 + i%200)
	}
	want, f := bytes.Clone(Object(a, e)), Freeze(a, e)
	got := readObject(f, func(i int) {
		TrimObject(a, e, chunkSize)
		ExtendObject(a, e, chunkSize, (i+1)*size)
		if added := Object(a, e)[chunkSize : (i+1)*size]; bytes.Count(added, []byte{0}) != len(added) {
			t.Error("ExtendObject has appended bytes that are not zero")
		}
	})
	if !bytes.Equal(got, want) {
		t.Error("the snapshot saw a later modification")
	}
	TrimObject(a, e, chunkSize)
	if !bytes.Equal(Object(a, e), want[:chunkSize]) {
		t.Errorf("after the snapshot, the trimmed object has %d bytes or other contents", len(Object(a, e)))
	}
	temp.Free()
	if a.Used() != before {
		t.Errorf("leaked %d bytes", a.Used()-before)
	}
}
