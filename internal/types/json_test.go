package types

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types/json"
)

// TestFrozenDocument checks that a snapshot sees a document's original state while nodes grow, shrink and are deleted.
func TestFrozenDocument(t *testing.T) {
	a := pairsArena(t)
	before := a.Used()
	var text strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&text, `,"key %d":{"a":[%d,2.5]}`, i, i)
	}
	want := "{" + text.String()[1:] + "}"
	v, err := json.Parse(nil, []byte(want), json.MaxDepth)
	if err != nil {
		t.Fatal(err)
	}
	temp := newTempEntry(a, entry.JSON, entry.Native, NewPacked(a, v))
	edit := func(path string, change func(e *json.Editor, i int)) {
		p, err := json.ParsePath(path)
		if err != nil {
			t.Fatal(err)
		}
		e := p.Edit(Object(a, temp.holder), nil, func(size int) []byte { return ResizeObject(a, temp.holder, size) },
			func(from, to int) { BeforeObjectWrite(a, temp.holder, from, to) })
		for _, i := range e.Outermost() {
			change(e, i)
		}
		e.Done()
	}
	f := Freeze(a, temp.holder)
	long := json.StringValue([]byte(strings.Repeat("long", 10_000)))
	got := readObject(f, func(i int) {
		switch i % 4 {
		case 0:
			edit(fmt.Sprintf(`$["key %d"].a[0]`, 19_999-i*1000), func(e *json.Editor, i int) { e.Replace(i, long) })
		case 1:
			edit(fmt.Sprintf(`$["key %d"]`, i), func(e *json.Editor, i int) { e.Remove(i) })
		case 2:
			edit("$", func(e *json.Editor, at int) { e.Add(at, fmt.Appendf(nil, "new %d", i), long) })
		}
	})
	if out := string(json.Value(got).AppendText(nil, &json.Layout{})); out != want {
		t.Error("the snapshot's document differs")
	}
	temp.Free()
	if a.Used() != before {
		t.Errorf("leaked %d bytes", a.Used()-before)
	}
}
