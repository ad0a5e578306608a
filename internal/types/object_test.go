package types

import (
	"bytes"
	"testing"

	"vermilion/internal/storage/entry"
)

// objectReader reassembles the chunks of a large object.
type objectReader struct {
	reader
	text []byte
}

func (r *objectReader) Text(chunk []byte) { r.text = append(r.text, chunk...) }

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
	got := &objectReader{}
	for i := 0; !f.Step(1, got); i++ {
		set(i*chunkSize, 'a') // in the chunk that was just read
		set(len(value)-1-i*chunkSize, 'b')
	}
	if !bytes.Equal(got.text, want) {
		t.Error("the snapshot saw a later modification")
	}
	temp.Free()
	if a.Used() != before {
		t.Errorf("leaked %d bytes", a.Used()-before)
	}
}
