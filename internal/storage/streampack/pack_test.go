package streampack

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/listpack"
)

type modelEntry struct {
	id      ID
	deleted bool
	pairs   []string
}

func read(b []byte, master ID, back bool) (all []modelEntry) {
	it := Entries(b, master)
	if back {
		it = EntriesBack(b, master)
	}
	for it.Next() {
		e := modelEntry{id: it.ID, deleted: it.Deleted}
		for p := it.Pairs(); p.Next(); {
			e.pairs = append(e.pairs, string(p.Name()), string(p.Value()))
		}
		all = append(all, e)
	}
	return all
}

// TestAgainstModel appends, deletes and trims entries. It checks iteration in both directions, and that the pack stays
// within the bounds given by Size and MaxDeleteGrowth.
func TestAgainstModel(t *testing.T) {
	text := rapid.SampledFrom([]string{"a", "b", "", "17", "-1", "300", "9223372036854775807", strings.Repeat("x", 70), strings.Repeat("y", 5000)})
	rapid.Check(t, func(t *rapid.T) {
		master := ID{rapid.Uint64Range(0, 1<<60).Draw(t, "ms"), rapid.Uint64Range(0, 9).Draw(t, "seq")}
		var b []byte
		var model []modelEntry
		id := master
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			switch op := rapid.IntRange(0, 9).Draw(t, "op"); {
			case op < 8 || len(model) == 0:
				pairs := []string{"a", text.Draw(t, "value")}
				if op > 4 {
					pairs = nil
					for range rapid.IntRange(1, 4).Draw(t, "fields") {
						pairs = append(pairs, text.Draw(t, "name"), text.Draw(t, "value"))
					}
				}
				var argv [][]byte
				for _, p := range pairs {
					argv = append(argv, []byte(p))
				}
				limit := len(b) + Size(argv)
				if len(model) == 0 {
					b = New(nil, argv)
				} else {
					id.Seq += rapid.Uint64Range(1, 5).Draw(t, "more")
					if op == 0 {
						id = ID{id.Ms + rapid.Uint64Range(1, 1<<40).Draw(t, "later"), 0}
					}
					b = Append(b, master, id, argv)
				}
				if len(b) > limit {
					t.Fatalf("the pack has %d bytes, want at most %d", len(b), limit)
				}
				model = append(model, modelEntry{id, false, pairs})
			case op == 8:
				i := rapid.IntRange(0, len(model)-1).Draw(t, "entry")
				it := Entries(b, master)
				for range i + 1 {
					it.Next()
				}
				if !model[i].deleted {
					limit := len(b) + MaxDeleteGrowth
					b = Delete(b, &it.Entry)
					if len(b) > limit {
						t.Fatalf("the pack has %d bytes, want at most %d", len(b), limit)
					}
					model[i].deleted = true
				}
			default:
				limit, before := rapid.Int64Range(0, 10).Draw(t, "limit"), model[rapid.IntRange(0, len(model)-1).Draw(t, "before")].id
				n, want := int64(0), int64(0)
				for i := range model {
					if want < limit && model[i].id.Less(before) && !model[i].deleted {
						model[i].deleted = true
						want++
					}
				}
				b, n = Trim(b, master, limit, before, nil)
				if n != want {
					t.Fatalf("%d entries were trimmed, want %d", n, want)
				}
			}
		}
		if err := listpack.Validate(b, true); err != nil || !Valid(b) {
			t.Fatalf("the pack is damaged: %v", err)
		}
		if got := read(b, master, false); fmt.Sprint(got) != fmt.Sprint(model) {
			t.Fatalf("got %v, want %v", got, model)
		}
		got := read(b, master, true)
		slices.Reverse(got)
		if fmt.Sprint(got) != fmt.Sprint(model) {
			t.Fatalf("backwards: got %v, want %v", got, model)
		}
		live, deleted := Counts(b)
		for _, e := range model {
			if e.deleted {
				deleted--
			} else {
				live--
			}
		}
		if live != 0 || deleted != 0 {
			t.Fatalf("the counts are wrong by %d and %d", live, deleted)
		}
	})
}

func TestIDs(t *testing.T) {
	for _, test := range []struct {
		text     string
		id       ID
		auto, ok bool
	}{
		{"1-2", ID{1, 2}, false, true}, {"5", ID{5, 77}, false, true}, {"5-*", ID{5, 0}, true, true}, {"007-08", ID{7, 8}, false, true},
		{"18446744073709551615-18446744073709551615", MaxID, false, true}, {"1-2\x00x", ID{1, 2}, false, true},
		{"18446744073709551616-1", ID{}, false, false}, {"", ID{}, false, false}, {"-", ID{}, false, false}, {"1-", ID{1, 0}, false, false},
		{"*", ID{}, false, false}, {"1-2-3", ID{1, 0}, false, false}, {"1-**", ID{1, 0}, false, false}, {strings.Repeat("0", 127), ID{0, 77}, false, true},
		{strings.Repeat("0", 128), ID{}, false, false},
	} {
		id, auto, ok := ParseID([]byte(test.text), 77)
		if ok != test.ok || (ok && (id != test.id || auto != test.auto)) {
			t.Errorf("%q: %v %v %v", test.text, id, auto, ok)
		}
	}
	if next, ok := (ID{1, math.MaxUint64}).Next(); next != (ID{2, 0}) || !ok {
		t.Error(next, ok)
	}
	if next, ok := MaxID.Next(); next != (ID{}) || ok {
		t.Error(next, ok)
	}
	if prev, ok := (ID{2, 0}).Prev(); prev != (ID{1, math.MaxUint64}) || !ok {
		t.Error(prev, ok)
	}
	if prev, ok := (ID{}).Prev(); prev != MaxID || ok {
		t.Error(prev, ok)
	}
	if text := string(ID{1526919030474, 55}.AppendText(nil)); text != "1526919030474-55" {
		t.Error(text)
	}
}

// FuzzValid checks that any input accepted by Valid can be read and modified.
func FuzzValid(f *testing.F) {
	b := New(nil, [][]byte{[]byte("a"), []byte("1"), []byte("b"), []byte("2")})
	b = Append(b, ID{1, 1}, ID{2, 0}, [][]byte{[]byte("a"), []byte("1"), []byte("b"), []byte("2")})
	b = Append(b, ID{1, 1}, ID{3, 0}, [][]byte{[]byte("c"), []byte("1")})
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if listpack.Validate(b, true) != nil || !Valid(b) {
			return
		}
		all, back := read(b, ID{}, false), read(b, ID{}, true)
		slices.Reverse(back)
		if fmt.Sprint(all) != fmt.Sprint(back) {
			t.Fatalf("%v, backwards %v", all, back)
		}
		b, n := Trim(b, ID{}, math.MaxInt64, MaxID, nil)
		for _, e := range read(b, ID{}, false) {
			if !e.deleted && e.id != MaxID && n == int64(len(all)) {
				t.Fatalf("%v is not deleted", e)
			}
		}
	})
}
