package arena

import (
	"fmt"
	"testing"
)

// TestWiden checks that arenas work with every granule size and have the requested capacity.
func TestWiden(t *testing.T) {
	defer func() {
		if err := Widen(0); err != nil {
			t.Error(err)
		}
	}()
	a, err := New(MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	if Widen(MaxSize+1) == nil {
		t.Error("the granule size changed while an arena was in use")
	}
	if err := a.Release(); err != nil {
		t.Fatal(err)
	}
	for _, size := range []int64{64 << 30, 100 << 30, 512 << 30} {
		t.Run(fmt.Sprint(size>>30, " GiB"), func(t *testing.T) {
			if err := Widen(size); err != nil {
				t.Fatal(err)
			}
			t.Run("model", testAgainstModel)
			t.Run("end", func(t *testing.T) { testEnd(t, size) })
		})
	}
}

// testEnd allocates only near the end of an arena of size bytes.
func testEnd(t *testing.T, size int64) {
	if largeBlocksOnHeap {
		t.Skip("arenas on the Go heap are too small for this test")
	}
	a, err := New(size)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	if err := Widen(0); err != nil || maxArenaSize() < size {
		t.Errorf("with an arena in use, the granule size changed or Widen failed: %v", err)
	}
	const large = 4 << 30
	for range size/large - 1 {
		a.Alloc(large)
	}
	var small []Ref
	for i := range 1000 {
		r := a.Alloc(20)
		small = append(small, r)
		fill(a.View(r, 20), uint32(i))
	}
	for i, r := range small {
		if !filled(a.View(r, 20), uint32(i)) {
			t.Fatalf("block %d has changed", i)
		}
	}
	if at := uintptr(a.Ptr(small[0])) - uintptr(a.base); int64(at) < size-large {
		t.Errorf("the small blocks begin at %d", at)
	}
	if err := a.Check(); err != nil {
		t.Error(err)
	}
}
