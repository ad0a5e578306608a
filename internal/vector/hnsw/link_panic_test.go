package hnsw

import (
	"math"
	"testing"

	"vermilion/internal/base/crash"
)

// TestLinkPanic checks that a panic during linking is reported to the owner and leaks no lock, backlog or searcher.
func TestLinkPanic(t *testing.T) {
	g := New(Options{Dim: 1, Metric: L2})
	defer g.Close()
	var got *crash.Panic
	g.OnLinkPanic(func(p *crash.Panic) { got = p })
	for i := range 2 * maxPending {
		g.Add(Float32Bytes([]float32{float32(i)}))
	}
	g.Link(10)
	g.frozen = []*Frozen{nil} // makes the next change of a link panic, with the lock held
	left := g.Link(math.MaxInt)
	g.frozen = nil
	if got == nil || left != 0 || g.Backlogged() || g.oldestSearch() != math.MaxUint64 {
		t.Errorf("panic %v, %d vectors pending, oldest search %d", got, left, g.oldestSearch())
	}
}

// TestSearchWithHugeK checks that the cost estimate of a traversal does not overflow.
func TestSearchWithHugeK(t *testing.T) {
	g := New(Options{Dim: 1, Metric: L2})
	defer g.Close()
	for i := range 10 {
		g.Add(Float32Bytes([]float32{float32(i)}))
	}
	g.Link(math.MaxInt)
	for _, k := range []int{1 << 34, 1 << 62, math.MaxInt - 1, math.MaxInt} {
		if hits := g.Search(nil, Float32Bytes([]float32{0}), k, k, func(Node) bool { return true }); len(hits) != 10 {
			t.Errorf("k %d: %d hits", k, len(hits))
		}
	}
}
