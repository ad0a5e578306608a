package background

import (
	"testing"

	"vermilion/internal/base/backpressure"
	"vermilion/internal/vector/hnsw"
)

// TestBackpressure checks that a writer who adds n vectors to a long backlog waits for n vectors to be linked, not for
// the whole backlog, and that two writers do not count the same vectors.
func TestBackpressure(t *testing.T) {
	g := hnsw.New(hnsw.Options{Dim: 2})
	defer g.Close()
	for i := range 1000 {
		g.Add(hnsw.Float32Bytes([]float32{float32(i), 1}))
	}
	w := New()
	var resumed []string
	for _, name := range []string{"first", "second"} {
		var debt backpressure.Debt
		for range 3 {
			w.Link(g, &debt)
		}
		debt.Await(func() { resumed = append(resumed, name) })
	}
	for i, want := range []int{0, 0, 1, 1, 1, 2} {
		g.LinkNext()
		w.linker.resumeWaiters(g)
		if len(resumed) != want {
			t.Errorf("after linking %d vectors, %v have resumed; want %d writers", i+1, resumed, want)
		}
	}
}
