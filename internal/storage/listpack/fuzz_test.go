package listpack

import (
	"slices"
	"testing"
)

// FuzzValidate checks that Validate never panics, and that accepted input can be iterated in both directions, searched
// and edited.
func FuzzValidate(f *testing.F) {
	b := New(nil)
	for _, val := range edges[:40] {
		b = Append(b, []byte(val))
	}
	f.Add(b, "field", 3)
	f.Add([]byte("\x0a\x00\x00\x00\x01\x00\xf1\x07\x00\x83\xff"), "7", 0)
	f.Add([]byte("\x0b\x00\x00\x00\xff\xff\xf1\x07\x00\x03\xff"), "", -1)
	f.Add(Append(Append(New(nil), make([]byte, 200)), make([]byte, 5000)), "x", 1)
	f.Fuzz(func(t *testing.T, b []byte, val string, index int) {
		Validate(b, false)
		if Validate(b, true) != nil {
			return
		}
		model, positions := read(t, b)
		if at := slices.Index(model, val); (at < 0 && Find(b, First(b), []byte(val), 0) != End) ||
			(at >= 0 && Find(b, First(b), []byte(val), 0) != positions[at]) {
			t.Fatalf("Find(%q) in %q is wrong", val, model)
		}
		if len(model) == 0 || len(model) > 100 {
			return // editing and seeking every element would be too slow for fuzzing
		}
		// Replacing every element also removes any non-canonical encodings.
		i := int(uint(index) % uint(len(model)))
		b = Insert(slices.Clone(b), positions[i], []byte(val))
		model = slices.Insert(model, i, val)
		for i, text := range model {
			b = Replace(b, Seek(b, i), []byte(text))
		}
		if headerCount(b) != countUnknown {
			check(t, b, model)
		}
		b = DeleteRange(b, i, 2)
		model = slices.Delete(model, i, min(i+2, len(model)))
		if got, _ := read(t, b); !slices.Equal(got, model) {
			t.Fatalf("%q after DeleteRange, want %q", got, model)
		}
	})
}

// read returns the elements of b and their positions, and checks that both directions agree.
func read(t *testing.T, b []byte) (vals []string, positions []int) {
	for pos := First(b); pos != End; pos = Next(b, pos) {
		vals = append(vals, string(GetBytes(b, pos, nil)))
		positions = append(positions, pos)
		if (len(vals) <= 100 && Seek(b, len(vals)-1) != pos) || !Compare(b, pos, []byte(vals[len(vals)-1])) {
			t.Fatalf("element %d is not found again at %d", len(vals)-1, pos)
		}
	}
	i := len(vals)
	for pos := Last(b); pos != End; pos = Prev(b, pos) {
		i--
		if i < 0 || pos != positions[i] {
			t.Fatalf("backwards, element %d is at %d; forwards: %v", i, pos, positions)
		}
	}
	if i != 0 || NumElements(b) != len(vals) {
		t.Fatalf("%d elements forwards, %d left backwards, NumElements %d", len(vals), i, NumElements(b))
	}
	return vals, positions
}
