package arena

import (
	"bytes"
	"testing"
)

// Zero clears exactly the given bytes, whatever their alignment.
func TestZero(t *testing.T) {
	const size = 3 << 20
	a, err := New(64 << 20)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	block := a.View(a.Alloc(size), size)
	for _, bounds := range [][2]int{{0, size}, {1, size - 1}, {4096, 2<<20 + 7}, {5, 9}} {
		from, to := bounds[0], bounds[1]
		want := bytes.Repeat([]byte{1}, size)
		copy(block, want)
		clear(want[from:to])
		Zero(block[from:to])
		if !bytes.Equal(block, want) {
			t.Errorf("zeroing the bytes from %d to %d has a different effect than clear", from, to)
		}
	}
}
