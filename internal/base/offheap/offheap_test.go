package offheap

import (
	"bytes"
	"runtime"
	"testing"
)

func TestGrowKeepsContents(t *testing.T) {
	var b Buffer
	for range 2 { // a Buffer can be used again after Free
		s := []uint64{0}
		for i := uint64(1); i < maxHeapSize; i++ {
			s = append(Grow(&b, s, 1), i)
		}
		for i, n := range s {
			if n != uint64(i) {
				t.Fatalf("element %d is %d", i, n)
			}
		}
		b.Free()
	}
	if len(mappings.all) != 0 {
		t.Errorf("%d mappings remain after Free", len(mappings.all))
	}
}

// Move and Discard release only their argument, and only if it is in a Buffer that is not protected.
func TestOnlyBuffersAreReleased(t *testing.T) {
	const from, to = 5001, 3*maxHeapSize - 5001
	want := bytes.Repeat([]byte("abc"), maxHeapSize)
	var open, protected Buffer
	defer open.Free()
	defer protected.Free()
	protected.Protect(true)
	for name, release := range map[string]func(src []byte){
		"Discard": Discard[byte],
		"Move": func(src []byte) {
			dst := make([]byte, len(src))
			if n := Move(dst, src); n != len(src) || !bytes.Equal(dst, want[from:to]) {
				t.Errorf("Move returned %d, and the copy is wrong", n)
			}
		},
	} {
		for _, src := range [][]byte{bytes.Clone(want), protected.Append(nil, want)} {
			release(src[from:to])
			if !bytes.Equal(src, want) {
				t.Errorf("%s has changed memory that must be kept", name)
			}
		}
		src := open.Append(nil, want)
		release(src[from:to])
		if !bytes.Equal(src[:from], want[:from]) || !bytes.Equal(src[to:], want[to:]) {
			t.Errorf("%s has changed bytes outside its argument", name)
		}
		if released := bytes.Count(src, []byte{0}); runtime.GOOS == "linux" && released < 2*maxHeapSize {
			t.Errorf("%s has released only %d bytes", name, released)
		}
	}
}
