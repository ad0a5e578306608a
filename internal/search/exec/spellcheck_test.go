package exec

import (
	"fmt"
	"testing"
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// newTextIndex returns an index with one TEXT field and one document per text.
func newTextIndex(t *testing.T, texts ...string) *index.Index {
	t.Helper()
	fields := []schema.Field{{Name: "t", Kind: schema.Text, Weight: 1}}
	ix := index.New(&schema.Schema{Language: "english", Fields: fields})
	t.Cleanup(ix.Close)
	for i, text := range texts {
		values := []index.Value{{Present: true, Texts: [][]byte{[]byte(text)}}}
		doc := index.Document{Key: fmt.Append(nil, i), Score: 1, Fields: values}
		if err := ix.Put(&doc); err != nil {
			t.Fatal(err)
		}
	}
	return ix
}

// The order is RediSearch 8.0's: a tie goes to the word that shares a prefix with a higher-scoring word.
func TestSpellcheck(t *testing.T) {
	ix := newTextIndex(t, "wind water", "wind walk", "red")
	found, known := Spellcheck(ix, "wnd", nil, 3, [][]string{{"Wind", "wand"}})
	const want = "[{wind 0.6666666666666666} {walk 0.3333333333333333} {red 0.3333333333333333} {wand 0}]"
	if got := fmt.Sprint(found); known || got != want {
		t.Errorf("%s, %v; want %s", got, known, want)
	}
	_, known = Spellcheck(ix, "red", nil, 1, nil)
	if !known {
		t.Error("Spellcheck does not report red as indexed")
	}

	no := &query.Not{Attributes: defaultAttrs(), Child: &query.Fuzzy{Attributes: defaultAttrs(), Text: "wind", Distance: 1}}
	if r := find(t, ix, no, Options{Limit: 9, Deadline: time.Unix(1, 0)}); !r.TimedOut || r.Total != 0 {
		t.Errorf("a search past its deadline returned %v", r)
	}
}

// Merging the corrections of several shards gives the same result as a single index with all documents.
func TestMergeCorrections(t *testing.T) {
	texts := []string{"wind water", "wind walk", "red", "wine wind", "walk"}
	whole := newTextIndex(t, texts...)
	shards := []*index.Index{newTextIndex(t, texts[:1]...), newTextIndex(t, texts[1:]...), newTextIndex(t)}
	for _, word := range []string{"wnd", "wind", "walt", "red", "blue"} {
		var results []ShardCorrections
		for _, ix := range shards {
			found, known := Spellcheck(ix, word, nil, 2, [][]string{{"wand"}})
			results = append(results, ShardCorrections{Documents: ix.NumDocs(), Corrections: found, IsIndexed: known})
		}
		found, known := MergeCorrections(results)
		want, wantKnown := Spellcheck(whole, word, nil, 2, [][]string{{"wand"}})
		if fmt.Sprint(found, known) != fmt.Sprint(want, wantKnown) {
			t.Errorf("%s: %v, %v; want %v, %v", word, found, known, want, wantKnown)
		}
	}
}

// The scan of a sorted term dictionary continues past terms that do not match.
func TestSpellcheckInFlushedSegment(t *testing.T) {
	ix := index.New(benchmarkSchema)
	defer ix.Close()
	putText(t, ix, "a", "ant fox")
	ix.Flush()
	if found, _ := Spellcheck(ix, "fix", nil, 1, nil); len(found) != 1 || found[0].Text != "fox" {
		t.Errorf("corrections of fix: %v", found)
	}
}
