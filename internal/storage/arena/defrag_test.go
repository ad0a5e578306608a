package arena

import (
	"math/rand/v2"
	"testing"
)

// TestDefrag checks that little fragmentation remains after the selected blocks have moved.
func TestDefrag(t *testing.T) {
	a := newArena(t)
	rng := rand.New(rand.NewPCG(1, 2))
	var blocks []Ref
	for range 50_000 {
		blocks = append(blocks, a.Alloc(1+rng.IntN(2000)))
	}
	rng.Shuffle(len(blocks), func(i, j int) { blocks[i], blocks[j] = blocks[j], blocks[i] })
	for _, r := range blocks[5000:] {
		a.Free(r)
	}
	blocks = blocks[:5000]
	before := a.FragmentedBytes()
	a.BeginDefrag()
	moved := 0
	for i, r := range blocks {
		if a.ShouldMove(r) {
			blocks[i] = a.Alloc(a.Size(r))
			a.Free(r)
			moved++
		}
		if a.ShouldMove(blocks[i]) {
			t.Fatal("ShouldMove is true for a block that has just moved")
		}
	}
	a.EndDefrag()
	if err := a.Check(); err != nil {
		t.Fatal(err)
	}
	if now := a.FragmentedBytes(); now > before/10 || moved == 0 {
		t.Errorf("fragmentation went from %d to %d bytes; %d blocks moved", before, now, moved)
	}
	for _, r := range blocks {
		a.Free(r)
	}
	if a.Used() != 0 {
		t.Errorf("%d bytes are left", a.Used())
	}
}

// TestDefragEndsEarly checks that slabs which are not empty at EndDefrag are used again.
func TestDefragEndsEarly(t *testing.T) {
	a := newArena(t)
	var blocks []Ref
	for range 10_000 {
		blocks = append(blocks, a.Alloc(100))
	}
	for i, r := range blocks {
		if i%10 != 0 {
			a.Free(r)
		}
	}
	mapped := a.Mapped()
	a.BeginDefrag()
	a.EndDefrag()
	for range 9000 {
		a.Alloc(100)
	}
	if a.Mapped() != mapped {
		t.Errorf("%d bytes were mapped, now %d", mapped, a.Mapped())
	}
	if err := a.Check(); err != nil {
		t.Fatal(err)
	}
}
