package rdb

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"vermilion/internal/storage/object"
)

// TestModuleUints reads integers in all encodings, buffered or not, and checks that reading stops at the end of the
// value.
func TestModuleUints(t *testing.T) {
	want := slices.Repeat([]uint64{0, 63, 64, 1<<14 - 1, 1 << 14, 1<<32 - 1, 1 << 32, 7}, 3)
	w := NewWriter(nil, WriteOptions{})
	w.ModulePart(func(to object.Writer) {
		for _, n := range want {
			to.Uint(n)
		}
	})
	w.EndModule()
	w.ModulePart(func(to object.Writer) { to.Uint(1 << 20) }) // the data after the value looks like another integer
	file := w.Take()
	for _, in := range []io.Reader{bytes.NewReader(file), iotest.OneByteReader(bytes.NewReader(file))} {
		m := &Module{d: &Decoder{src: source{in: in, keepFrom: -1}}}
		got := make([]uint64, len(want))
		if err := m.Uints(got); err != nil || !slices.Equal(got, want) {
			t.Errorf("Uints: unexpected result %v, %v", got, err)
		}
		for range 2 {
			if n, err := m.Uint(); err == nil {
				t.Errorf("Uint past the end = %d, want an error", n)
			}
		}
	}
}
