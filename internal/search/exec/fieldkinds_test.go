package exec

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

// The fields of mixedSchema, which covers features that the model in model_test.go lacks.
const (
	nameField = iota
	shapeField
	tagsField
	numbersField
)

func mixedSchema() *schema.Schema {
	return &schema.Schema{Language: "english", Score: 1, Fields: []schema.Field{
		{Name: "name", Kind: schema.Text, Weight: 1, Phonetic: "dm:en", IndexEmpty: true, Sortable: true},
		{Name: "shape", Kind: schema.GeoShape, Flat: true},
		{Name: "tags", Kind: schema.Tag},
		{Name: "numbers", Kind: schema.Numeric},
	}}
}

// put puts a document for mixedSchema. tags is a comma-separated list.
func put(ix *index.Index, key, name, shape, tags string, numbers ...float64) error {
	d := &index.Document{Key: []byte(key), Score: 1, Fields: []index.Value{
		{Present: true, Texts: [][]byte{[]byte(name)}}, {Present: true, Texts: [][]byte{[]byte(shape)}},
		{Present: true, Texts: bytes.Split([]byte(tags), []byte{','})}, {Present: true, Numbers: numbers},
	}}
	return ix.Put(d)
}

// keysOf returns the keys that match a query, in ID order and separated by spaces.
func keysOf(t *testing.T, ix *index.Index, n query.Node) string {
	t.Helper()
	var keys []string
	for _, h := range find(t, ix, n, Options{SortBy: ByDocID, Limit: 100}).Hits {
		keys = append(keys, string(h.Key))
	}
	return strings.Join(keys, " ")
}

func phoneticWord(text string) query.Node {
	n := &query.Term{Attributes: defaultAttrs(), Text: text}
	n.Phonetic = true
	return n
}

func shapeQuery(relation, text string) query.Node {
	return &query.GeoShape{Attributes: defaultAttrs(), Field: shapeField, Relation: relation, Text: text}
}

func TestPhoneticSynonymAndShapeQueries(t *testing.T) {
	ix := index.New(mixedSchema())
	defer ix.Close()
	ix.SetSynonyms(schema.Synonyms{}.With("size", []string{"Big", "large"}).With("other", []string{"large"}))
	for _, d := range [][4]string{
		{"a", "Thomas is big", "POINT(1 1)", "x,y"},
		{"b", "tomas is large", "POLYGON((0 0, 0 2, 2 2, 2 0))", "y"},
		{"c", "catherine is small", "POLYGON((5 5, 5 6, 6 6, 6 5))", "z"},
		{"d", "", "POINT(5 5)", "x"},
	} {
		if err := put(ix, d[0], d[1], d[2], d[3], 1, 2); err != nil {
			t.Fatal(err)
		}
	}
	const around = "POLYGON((-1 -1, -1 3, 3 3, 3 -1))"
	for _, c := range []struct {
		query query.Node
		want  string
	}{
		{phoneticWord("tomas"), "a b"},
		{phoneticWord("kathryn"), "c"},
		{&query.Term{Attributes: defaultAttrs(), Text: "tomas"}, "b"},
		{&query.Term{Attributes: defaultAttrs(), Text: "big"}, "a b"},
		{&query.Term{Attributes: defaultAttrs(), Text: "large", Verbatim: true}, "b"},
		{&query.Term{Attributes: defaultAttrs(), Text: ""}, "d"},
		{&query.Fuzzy{Attributes: defaultAttrs(), Text: "smal", Distance: 1}, "c"},
		{shapeQuery("WITHIN", around), "a b"},
		{shapeQuery("CONTAINS", "POINT(1 1)"), "b"},
		{shapeQuery("INTERSECTS", "POINT(5 5)"), "c d"},
		{shapeQuery("DISJOINT", around), "c d"},
		{&query.Not{Attributes: defaultAttrs(), Child: shapeQuery("WITHIN", around)}, "c d"},
	} {
		for range 2 {
			if got := keysOf(t, ix, c.query); got != c.want {
				t.Errorf("%s: %q, want %q", describe(c.query), got, c.want)
			}
			ix.Flush()
		}
	}
	if _, err := Search(ix, shapeQuery("WITHIN", "none"), &Options{}); err == nil {
		t.Error("a query with an invalid shape returned no error")
	}
}

func TestHighlights(t *testing.T) {
	ix := index.New(mixedSchema())
	defer ix.Close()
	const text = "The runners were running. Smith runs!"
	if err := put(ix, "a", text, "POINT(1 1)", ""); err != nil {
		t.Fatal(err)
	}
	q := &query.Or{Attributes: defaultAttrs(), Children: []query.Node{phoneticWord("run"), phoneticWord("smyth")}}
	hits := find(t, ix, q, Options{SortBy: ByScore, Limit: 1, WithTerms: true}).Hits
	if len(hits) != 1 {
		t.Fatal("got no results")
	}
	got := ""
	for _, w := range ix.Highlights(hits[0].Terms, nameField, "english", []byte(text)) {
		got += text[w.From:w.From+4] + fmt.Sprint(w.Position) + " "
	}
	if got != "runn3 Smit4 runs5 " {
		t.Errorf("found %s", got)
	}
	if words := ix.Highlights(hits[0].Terms, tagsField, "english", []byte(text)); words != nil {
		t.Errorf("found %v in tags", words)
	}
}

// Malformed and huge values do not break the index, and a document with an invalid shape is still indexed.
func TestMalformedAndHugeValues(t *testing.T) {
	ix := index.New(mixedSchema())
	defer ix.Close()
	nan := 0.0
	nan /= nan
	corners := strings.Repeat("0 0, 9 9, ", 100_000)
	for i, d := range [][3]string{
		{"", "", ""},
		{"a", "POLYGON((" + corners + "1 1))", ","},
		{"a", "POLYGON((nan nan, 1 2, 3 4))", strings.Repeat("tag,", 10_000)},
		{strings.Repeat("a word and another ", 20_000), "POINT(1 1)", "a\x00b"},
		{strings.Repeat("a", 1<<20), "POINT((", "\xff\xfe"},
		{strings.Repeat("\\", 1001), "POLYGON((0 0, 0 0, 0 0))", strings.Repeat("x", 1<<20)},
	} {
		for range 3 {
			_ = put(ix, fmt.Sprint(i), d[0], d[1], d[2], nan, 1, nan) // invalid shapes return an error
		}
	}
	ix.Flush()
	if n := find(t, ix, &query.All{Attributes: defaultAttrs()}, Options{SortBy: nameField, Limit: 10}).Total; n != 6 {
		t.Errorf("%d documents, want 6", n)
	}
	one := &query.NumericRange{Attributes: defaultAttrs(), Field: numbersField, Min: 1, Max: 1}
	if got := keysOf(t, ix, one); got != "0 1 2 3 4 5" {
		t.Errorf("search for number 1: got keys %s, want 0 1 2 3 4 5", got)
	}
	if got := keysOf(t, ix, shapeQuery("INTERSECTS", "POLYGON((0 0, 0 9, 9 9, 9 0))")); got != "3" {
		t.Errorf("shape search: got keys %s, want 3", got)
	}
}

// Old versions of large documents that are replaced repeatedly do not accumulate in the open segment.
func TestLargeDocumentsDoNotPileUp(t *testing.T) {
	ix := index.New(mixedSchema())
	defer ix.Close()
	var text []byte
	for i := range 10_000 {
		text = fmt.Appendf(text, "w%d ", i%3000)
	}
	peak := int64(0)
	for i := range 100 {
		if err := put(ix, fmt.Sprint(i%5), string(text), "POINT(1 1)", ""); err != nil {
			t.Fatal(err)
		}
		peak = max(peak, ix.Stats().Bytes)
	}
	if peak > 200*int64(len(text)) {
		t.Errorf("5 documents of %d bytes take %d", len(text), peak)
	}
}

// Queries on every kind of field find each document exactly once while writers replace the documents.
func TestAllFieldKindsWhileDocumentsChange(t *testing.T) {
	const keys, changes = 50, 400
	ix := index.New(mixedSchema())
	defer ix.Close()
	change := func(r *rand.Rand, key int) {
		n := r.IntN(100)
		name := []string{"smith is big", "smyth is large"}[n%2]
		shape := fmt.Sprintf("POLYGON((%d %d, %d %d, %d %d))", n, n, n, n+2, n+2, n)
		if err := put(ix, fmt.Sprint(key), name, shape, fmt.Sprintf("all,t%d", n), float64(n), 1000); err != nil {
			t.Error(err)
		}
	}
	ix.SetSynonyms(schema.Synonyms{}.With("size", []string{"big", "large"}))
	for key := range keys {
		change(rand.New(rand.NewPCG(1, 1)), key)
	}
	queries := []query.Node{
		phoneticWord("smith"), phoneticWord("large"), shapeQuery("WITHIN", "POLYGON((-1 -1, -1 200, 200 200, 200 -1))"),
		&query.Tags{Attributes: defaultAttrs(), Field: tagsField,
			Values: []query.Node{&query.Term{Attributes: defaultAttrs(), Text: "all"}}},
		&query.NumericRange{Attributes: defaultAttrs(), Field: numbersField, Min: 1000, Max: 1000},
	}
	var writers, searchers sync.WaitGroup
	done := make(chan struct{})
	for w := range 2 {
		writers.Go(func() {
			r := rand.New(rand.NewPCG(uint64(w), 2))
			for i := range changes {
				change(r, r.IntN(keys))
				ix.SetSynonyms(schema.Synonyms{}.With("size", []string{"big", "large", fmt.Sprint(i)}))
			}
		})
		searchers.Go(func() {
			for i := w; ; i++ {
				select {
				case <-done:
					return
				default:
				}
				q := queries[i%len(queries)]
				found := find(t, ix, q, Options{SortBy: nameField, Limit: keys, WithTerms: true})
				if found.Total != keys || len(found.Hits) != keys {
					t.Errorf("%s: %d documents, want %d", describe(q), found.Total, keys)
				}
				ix.Highlights(found.Hits[0].Terms, nameField, "english", []byte("smith is big"))
			}
		})
	}
	ix.Flush()
	writers.Wait()
	close(done)
	searchers.Wait()
}
