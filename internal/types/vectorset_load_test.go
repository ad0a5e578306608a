package types

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/vector/hnsw"
)

// TestLoadVectorSetInBatches checks that the two-goroutine loader reproduces the saved set. It also checks that an
// error in either goroutine, at any position, stops the other goroutine and leaks nothing.
func TestLoadVectorSetInBatches(t *testing.T) {
	const dim, elements = batchBytes / 64, 2 * numBatches * 16
	a := pairsArena(t)
	temp := newTempEntry(a, entry.VectorSet, entry.Native, NewVectorSet(a, hnsw.Options{Dim: dim, Type: hnsw.FP32}, nil))
	s, vector := VectorSetOf(a, temp.holder), make([]float32, dim)
	nameOf := func(i int) string { return fmt.Sprint("a long beginning:", i) }
	for i := range elements {
		vector[i]++
		s.Add([]byte(nameOf(i)), vector, []byte([]string{"", "{}"}[i%2]), 10)
	}
	s.Link()
	want, levels, saved := textOf(s), s.graph.Levels(), &partsVisitor{}
	Visit(a, temp.holder, saved)
	temp.Free()
	good := saved.parts.list
	loaded, err := loadVectorSet(a, &partsReader{good}, reserveAlways, nil)
	if err != nil {
		t.Fatal(err)
	}
	s = VectorSetOf(a, loaded.holder)
	if textOf(s) != want || s.graph.Levels() != levels || s.WithAttributes() != elements/2 || s.Added() != elements {
		t.Error("loaded set differs from the original")
	}
	loaded.Free()

	for i := 1; i < elements; i += 9 {
		at := slices.Index(good, `"`+nameOf(i))
		with := func(behind int, part string) []string {
			return slices.Concat(good[:at+behind], []string{part}, good[at+behind+1:])
		}
		for fault, list := range map[string][]string{
			"the file ends":    good[:at+2],
			"a name twice":     with(0, `"`+nameOf(0)),
			"a short vector":   with(2, `"`),
			"too many numbers": with(3, "99999999"),
			"another ID":       with(4, "99999"),
		} {
			if _, err := loadVectorSet(a, &partsReader{list}, reserveAlways, nil); err == nil {
				t.Errorf("element %d, %s: no error", i, fault)
			}
		}
		full, left := errors.New("full"), i
		_, err := loadVectorSet(a, &partsReader{good}, func(int) error {
			left--
			if left < 0 {
				return full
			}
			return nil
		}, nil)
		if !errors.Is(err, full) {
			t.Errorf("with capacity for %d elements: %v", i, err)
		}
	}
	if a.Used() != 0 {
		t.Errorf("leaked %d bytes", a.Used())
	}
}
