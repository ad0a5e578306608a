package intset

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// check compares b with the sorted values of model.
func check(t interface{ Fatalf(string, ...any) }, b []byte, model []int64) {
	if err := Validate(b, true); (err == nil) != (len(model) > 0) {
		t.Fatalf("%v: %x", err, b)
	}
	if Len(b) != len(model) {
		t.Fatalf("Len %d, want %d", Len(b), len(model))
	}
	for i, want := range model {
		if got := Get(b, i); got != want {
			t.Fatalf("value %d is %d, want %d", i, got, want)
		}
		for _, n := range []int64{want - 1, want, want + 1} {
			index, found := Search(b, n)
			wantIndex, wantFound := slices.BinarySearch(model, n)
			if index != wantIndex || found != wantFound || Find(b, n) != found {
				t.Fatalf("Search(%d) = %d, %v; want %d, %v", n, index, found, wantIndex, wantFound)
			}
		}
	}
}

func genValue() *rapid.Generator[int64] {
	return rapid.OneOf(
		rapid.Int64Range(-20, 20), rapid.Int64Range(-40000, 40000), rapid.Int64(),
		rapid.SampledFrom([]int64{math.MinInt16, math.MaxInt16, math.MinInt16 - 1, math.MaxInt16 + 1, math.MinInt32, math.MaxInt32, math.MinInt32 - 1, math.MaxInt32 + 1, math.MinInt64, math.MaxInt64}),
	)
}

func TestOperations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := New(nil)
		var model []int64
		w := 2
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				check(t, b, model)
				if len(b) != EmptySize+w*len(model) {
					t.Fatalf("%d bytes for %d values of %d", len(b), len(model), w)
				}
			},
			"add": func(t *rapid.T) {
				n := genValue().Draw(t, "n")
				size := InsertSize(b, n)
				var added bool
				b, added = add(b, n)
				i, found := slices.BinarySearch(model, n)
				if added == found || (added && len(b) != size) {
					t.Fatalf("add(%d) = %v with %d bytes; InsertSize %d", n, added, len(b), size)
				}
				if added {
					model = slices.Insert(model, i, n)
					w = max(w, widthOf(n))
				}
			},
			"remove": func(t *rapid.T) {
				n := genValue().Draw(t, "n")
				if len(model) > 0 && rapid.Bool().Draw(t, "present") {
					n = rapid.SampledFrom(model).Draw(t, "which")
				}
				var removed bool
				b, removed = remove(b, n)
				i, found := slices.BinarySearch(model, n)
				if removed != found {
					t.Fatalf("remove(%d) = %v", n, removed)
				}
				if removed {
					model = slices.Delete(model, i, i+1)
				}
			},
			"remove at": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(model)-1).Draw(t, "i")
				b = RemoveAt(b, i)
				model = slices.Delete(model, i, i+1)
			},
		})
	})
}

func TestInPlace(t *testing.T) {
	memory := bytes.Repeat([]byte{0xAA}, 256)
	b := New(memory[:0:128])
	allocs := testing.AllocsPerRun(10, func() {
		b = New(b)
		for n := int64(1); n > 0; n <<= 13 {
			b, _ = add(b, n)
			b, _ = add(b, -n)
		}
		b, _ = remove(b, 1)
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
	check(t, b, []int64{-1 << 52, -1 << 39, -1 << 26, -1 << 13, -1, 1 << 13, 1 << 26, 1 << 39, 1 << 52})
	if &b[0] != &memory[0] || !bytes.Equal(memory[128:], bytes.Repeat([]byte{0xAA}, 128)) {
		t.Error("the buffer was reallocated, want an in-place edit")
	}
}

func TestValidateRejects(t *testing.T) {
	for name, bad := range map[string]string{
		"nothing":        "",
		"short":          "\x02\x00\x00\x00\x00\x00\x00",
		"empty":          "\x02\x00\x00\x00\x00\x00\x00\x00",
		"width":          "\x03\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00",
		"width's top":    "\x02\x01\x00\x00\x01\x00\x00\x00\x01\x00",
		"cut":            "\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x02",
		"too long":       "\x02\x00\x00\x00\x01\x00\x00\x00\x01\x00\x02\x00",
		"equal":          "\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x01\x00",
		"descending":     "\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\xff\xff",
		"count overflow": "\x08\x00\x00\x00\x01\x00\x00\x20\x01\x00\x00\x00\x00\x00\x00\x00",
	} {
		if Validate([]byte(bad), true) == nil {
			t.Errorf("%s: % x is accepted", name, bad)
		}
	}
	if Validate([]byte("\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x01\x00"), false) != nil {
		t.Error("a shallow Validate checked the values")
	}
}

// FuzzValidate checks that Validate never panics and that accepted input is usable.
func FuzzValidate(f *testing.F) {
	f.Add([]byte("\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x02\x00"), int64(7))
	f.Add([]byte("\x04\x00\x00\x00\x01\x00\x00\x00\x00\x00\x01\x00"), int64(-1<<40))
	f.Fuzz(func(t *testing.T, b []byte, n int64) {
		if Validate(b, true) != nil {
			return
		}
		var model []int64
		for i := range Len(b) {
			model = append(model, Get(b, i))
		}
		check(t, b, model)
		if i, found := slices.BinarySearch(model, n); !found {
			model = slices.Insert(model, i, n)
		}
		b, _ = add(slices.Clone(b), n)
		check(t, b, model)
	})
}

func BenchmarkFind(b *testing.B) {
	for _, n := range []int{16, 128, 512} {
		for _, step := range []int64{3, 1 << 20, 1 << 40} {
			set := New(nil)
			for i := range n {
				set, _ = add(set, int64(i)*step)
			}
			b.Run(fmt.Sprintf("%d of %d bytes", n, width(set)), func(b *testing.B) {
				i := 0
				for b.Loop() {
					if !Find(set, int64(i&15)*step) {
						b.Fatal("not found")
					}
					i++
				}
			})
		}
	}
}

func BenchmarkAddRemove(b *testing.B) {
	set := New(make([]byte, 0, 4096))
	for i := range int64(512) {
		set, _ = add(set, i*3)
	}
	b.ReportAllocs()
	for b.Loop() {
		set, _ = add(set, 700)
		set, _ = remove(set, 700)
	}
}

func TestSearchFrom(t *testing.T) {
	b := New(nil)
	for size := range int64(40) {
		for n := int64(-1); n <= 2*size; n++ {
			want, wantFound := Search(b, n)
			for start := range want + 1 {
				if i, found := SearchFrom(b, start, n); i != want || found != wantFound {
					t.Fatalf("%d in %d members from index %d: %d, %v, want %d, %v", n, size, start, i, found, want, wantFound)
				}
			}
		}
		b, _ = add(b, 2*size)
	}
}

// add adds n and reports whether it was not yet a member.
func add(b []byte, n int64) (_ []byte, added bool) {
	i, found := Search(b, n)
	if found {
		return b, false
	}
	return Insert(b, i, n), true
}

// remove removes n and reports whether it was a member.
func remove(b []byte, n int64) (_ []byte, removed bool) {
	i, found := Search(b, n)
	if !found {
		return b, false
	}
	return RemoveAt(b, i), true
}
