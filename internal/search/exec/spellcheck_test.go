package exec

import (
	"fmt"
	"testing"
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// newTextIndex returns an index of texts.
func newTextIndex(t *testing.T, texts ...string) *index.Index {
	t.Helper()
	ix := index.New(&schema.Schema{Language: "english", Fields: []schema.Field{{Name: "t", Kind: schema.Text, Weight: 1}}})
	t.Cleanup(ix.Close)
	for i, text := range texts {
		doc := index.Document{Key: fmt.Append(nil, i), Score: 1, Fields: []index.Value{{Present: true, Texts: [][]byte{[]byte(text)}}}}
		if err := ix.Put(&doc); err != nil {
			t.Fatal(err)
		}
	}
	return ix
}

// The order is that of RediSearch 8.0: among equals, words come first that begin as better ones do.
func TestCorrect(t *testing.T) {
	ix := newTextIndex(t, "wind water", "wind walk", "red")
	found, known := Spellcheck(ix, "wnd", nil, 3, [][]string{{"Wind", "wand"}})
	const want = "[{wind 0.6666666666666666} {walk 0.3333333333333333} {red 0.3333333333333333} {wand 0}]"
	if got := fmt.Sprint(found); known || got != want {
		t.Errorf("%s, %v; want %s", got, known, want)
	}
	_, known = Spellcheck(ix, "red", nil, 1, nil)
	if !known {
		t.Error("red is not known")
	}

	no := &query.Not{Attributes: defaultAttrs(), Child: &query.Fuzzy{Attributes: defaultAttrs(), Text: "wind", Distance: 1}}
	if r := find(t, ix, no, Options{Limit: 9, Deadline: time.Unix(1, 0)}); !r.TimedOut || r.Total != 0 {
		t.Errorf("behind its deadline a search finds %v", r)
	}
}

// TestJoin: indexes of parts of the documents know together what one with all of them does.
func TestJoin(t *testing.T) {
	texts := []string{"wind water", "wind walk", "red", "wine wind", "walk"}
	list, parts := newTextIndex(t, texts...), []*index.Index{newTextIndex(t, texts[:1]...), newTextIndex(t, texts[1:]...), newTextIndex(t)}
	for _, word := range []string{"wnd", "wind", "walt", "red", "blue"} {
		var shares []ShardCorrections
		for _, ix := range parts {
			found, known := Spellcheck(ix, word, nil, 2, [][]string{{"wand"}})
			shares = append(shares, ShardCorrections{Documents: ix.NumDocs(), Corrections: found, Known: known})
		}
		found, known := MergeCorrections(shares)
		want, wantKnown := Spellcheck(list, word, nil, 2, [][]string{{"wand"}})
		if fmt.Sprint(found, known) != fmt.Sprint(want, wantKnown) {
			t.Errorf("%s: %v, %v; want %v, %v", word, found, known, want, wantKnown)
		}
	}
}

// The first name of a packed segment is seldom near the word. Those behind it are looked at nevertheless.
func TestCorrectInPackedSegment(t *testing.T) {
	ix := index.New(benchmarkSchema)
	defer ix.Close()
	putText(t, ix, "a", "ant fox")
	ix.Flush()
	if found, _ := Spellcheck(ix, "fix", nil, 1, nil); len(found) != 1 || found[0].Text != "fox" {
		t.Errorf("fix may be %v", found)
	}
}
