package arena

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// Store copies every byte, whatever the length and wherever the source begins, and no more.
func TestStore(t *testing.T) {
	a, err := New(minSize)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	source := make([]byte, 2*streamFrom)
	rand.NewChaCha8([32]byte{}).Read(source)
	for i, n := range []int{1, maxSmall + 1, streamFrom - 1, streamFrom, streamFrom + 1, streamFrom + 63, 500_000} {
		r := a.Store(source[i:][:n])
		if !bytes.Equal(a.View(r, n), source[i:][:n]) {
			t.Errorf("%d bytes from offset %d were not copied", n, i)
		}
		if rest := a.Bytes(r, a.Size(r))[n:]; len(rest) >= 8 && bytes.Equal(rest[:8], source[i+n:][:8]) {
			t.Errorf("more than %d bytes were copied", n)
		}
	}
}
