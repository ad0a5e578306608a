//go:build invariants

package arena

import (
	"strings"
	"testing"
)

// expectPanic checks that f panics with a message that contains words.
func expectPanic(t *testing.T, words string, f func()) {
	t.Helper()
	defer func() {
		t.Helper()
		if msg, _ := recover().(string); !strings.Contains(msg, words) {
			t.Errorf("panic says %q, want %q", msg, words)
		}
	}()
	f()
}

func TestMisuseIsCaught(t *testing.T) {
	for _, size := range []int{8, 100, 20_000, 200_000} {
		a := newArena(t)
		a.Alloc(size)
		r := a.Alloc(size)
		view := a.Bytes(r, size)
		expectPanic(t, "freed or invalid", func() { a.Ptr(r + 1) })
		expectPanic(t, "freed or invalid", func() { a.Free(r + 1) })
		expectPanic(t, "freed or invalid", func() { a.Free(0) })
		a.Free(r)
		expectPanic(t, "freed or invalid", func() { a.Free(r) })
		expectPanic(t, "freed or invalid", func() { a.View(r, 1) })
		if size > maxSmall {
			continue // the poison of huge blocks is not checked on reuse
		}
		if view[size-1] != poison {
			t.Errorf("size %d: the freed block still holds %#x", size, view[size-1])
		}
		view[size-1] ^= 1
		expectPanic(t, "was written after it was freed", func() { a.Alloc(size) })
	}
}
