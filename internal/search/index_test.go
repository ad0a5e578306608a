package search

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

func defaultAttrs() query.Attributes { return query.Attributes{Weight: 1, Slop: -1} }

func find(t testing.TB, ix *Index, n query.Node, o Options) Result {
	t.Helper()
	r, err := ix.Search(n, &o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A document that is replaced is found once by each search, whatever writers do meanwhile, and what is dead is not
// alive.
func TestSearchesSeeOneMomentWhileDocumentsChange(t *testing.T) {
	const keys, changes = 200, 3000
	ix := New(modelSchema())
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	for k := range keys {
		if err := ix.Put(newModelDocument(r, fmt.Sprint(k)).document()); err != nil {
			t.Fatal(err)
		}
	}
	var writers, searchers sync.WaitGroup
	done := make(chan struct{})
	for w := range 3 {
		writers.Go(func() {
			r := rand.New(rand.NewPCG(uint64(w), 2))
			for range changes {
				if err := ix.Put(newModelDocument(r, fmt.Sprint(r.IntN(keys))).document()); err != nil {
					t.Error(err)
				}
				if ix.Delete([]byte("none")) {
					t.Error("a document that never was was deleted")
				}
			}
		})
	}
	for s := range 3 {
		searchers.Go(func() {
			r := rand.New(rand.NewPCG(uint64(s), 3))
			for {
				select {
				case <-done:
					return
				default:
				}
				if n := find(t, ix, &query.All{Attributes: defaultAttrs()}, Options{SortBy: -1}).Total; n != keys {
					t.Errorf("%d documents, want %d", n, keys)
				}
				q := randomQuery(r, 2)
				if found := find(t, ix, q, Options{SortBy: -1, Limit: 10}); len(found.Hits) != min(found.Total, 10) {
					t.Errorf("%s: %d hits of %d", describe(q), len(found.Hits), found.Total)
				}
				to := bytesOfVector([]float32{1, 2, 3})
				near := &query.KNN{Attributes: defaultAttrs(), Field: vectorField, K: 5, Vector: to}
				if n := find(t, ix, near, Options{SortBy: -1, Limit: 10}).Total; n != 5 {
					t.Errorf("%d nearest, want 5", n)
				}
			}
		})
	}
	flushNow(ix)
	writers.Wait()
	close(done)
	searchers.Wait()
}

func TestAHitIsAliveUntilItsDocumentChanges(t *testing.T) {
	ix := New(modelSchema())
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	for _, k := range []string{"a", "b", "c"} {
		if err := ix.Put(newModelDocument(r, k).document()); err != nil {
			t.Fatal(err)
		}
	}
	hits := find(t, ix, &query.All{Attributes: defaultAttrs()}, Options{SortBy: numberField, Limit: 10}).Hits
	if err := ix.Put(newModelDocument(r, "a").document()); err != nil {
		t.Fatal(err)
	}
	ix.Delete([]byte("b"))
	for range 2 {
		for _, h := range hits {
			if alive := ix.IsLive(h.ID); alive != (string(h.Key) == "c") {
				t.Errorf("%s is alive: %v", h.Key, alive)
			}
		}
		flushNow(ix)
	}
}

func TestAVectorThatStaysTheSameKeepsItsNode(t *testing.T) {
	ix := New(modelSchema())
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	first := newModelDocument(r, "a")
	second := newModelDocument(r, "a")
	second.vector = first.vector
	put := func(d *modelDocument) {
		if err := ix.Put(d.document()); err != nil {
			t.Fatal(err)
		}
	}
	put(first)
	other := ix.begin(&Options{}) // a search that sees the first version
	put(second)
	vf := ix.vectors[vectorField]
	if n := vf.Len(); n != 1 {
		t.Errorf("%d vectors after a change of other fields, want 1", n)
	}
	other.close()
	near := &query.KNN{Attributes: defaultAttrs(), Field: vectorField, Vector: bytesOfVector(first.vector), K: 1}
	if n := find(t, ix, near, Options{SortBy: ByScore, Limit: 1}).Total; n != 1 || vf.Len() != 1 {
		t.Errorf("%d documents found, %d vectors, want 1", n, vf.Len())
	}
	ix.Delete([]byte("a"))
	if vf.Len() != 0 {
		t.Errorf("%d vectors without a document", vf.Len())
	}
}

// The index forgets dead documents, and what they had in it.
func TestMemoryDoesNotGrowWhileDocumentsAreReplaced(t *testing.T) {
	s := modelSchema()
	s.Fields[vectorField].Vector.Algorithm = "FLAT"
	ix := New(s)
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	after := func() Stats {
		for range maxSearchedBufferDocs + 1000 {
			if err := ix.Put(newModelDocument(r, fmt.Sprint(r.IntN(500))).document()); err != nil {
				t.Fatal(err)
			}
		}
		flushNow(ix)
		return ix.Stats()
	}
	first, second := after(), after()
	if second.Documents != 500 || second.Bytes > first.Bytes*3/2 || second.Records > first.Records*3/2 {
		t.Errorf("%+v, then %+v", first, second)
	}
}

var benchmarkSchema = &schema.Schema{Language: "english", Score: 1, Fields: []schema.Field{
	{Name: "body", Kind: schema.Text, Weight: 1}, {Name: "tag", Kind: schema.Tag, Separator: ','},
	{Name: "n", Kind: schema.Numeric},
}}

// benchmarkTexts have 20 words each. A few are very common, most are rare, as in any language.
func benchmarkTexts(n int) [][]byte {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.1, 8, 100_000)
	endings := []string{"", "s", "ing", "ed"}
	texts := make([][]byte, n)
	for i := range texts {
		for range 20 {
			word := zipf.Uint64()
			texts[i] = append(strconv.AppendUint(append(texts[i], "wa"...), word, 10), endings[word%4]...)
			texts[i] = append(texts[i], ' ')
		}
	}
	return texts
}

func fill(b *testing.B, n int) *Index {
	ix, texts := New(benchmarkSchema), benchmarkTexts(n)
	d := Document{Score: 1, Fields: make([]Value, 3)}
	for i := range d.Fields {
		d.Fields[i] = Value{Present: true, Texts: make([][]byte, 1)}
	}
	text, tag, number := &d.Fields[0].Texts[0], &d.Fields[1].Texts[0], &d.Fields[2].Texts[0]
	b.ResetTimer()
	for i := range n {
		*text, *number = texts[i], strconv.AppendInt((*number)[:0], int64(i), 10)
		*tag = strconv.AppendInt(append((*tag)[:0], "tag"...), int64(i%100), 10)
		d.Key = append(append(d.Key[:0], "document:"...), *number...)
		if err := ix.Put(&d); err != nil {
			b.Fatal(err)
		}
	}
	return ix
}

func BenchmarkPut(b *testing.B) {
	b.ReportAllocs()
	ix := fill(b, b.N)
	b.StopTimer()
	flushNow(ix)
	stats := ix.Stats()
	b.ReportMetric(float64(stats.Bytes)/float64(stats.Documents), "B/document")
	ix.Close()
}

func BenchmarkSearch(b *testing.B) {
	for _, documents := range []int{20_000, 1_000_000} {
		ix := fill(b, documents)
		word := func(i int) query.Node { return &query.Term{Attributes: defaultAttrs(), Text: fmt.Sprint("wa", i)} }
		tag := &query.Term{Attributes: defaultAttrs(), Text: "tag7"}
		for term, q := range map[string]query.Node{
			"twoCommonWords": &query.And{Attributes: defaultAttrs(), Children: []query.Node{word(4), word(12)}},
			"twoUsualWords":  &query.And{Attributes: defaultAttrs(), Children: []query.Node{word(52), word(72)}},
			"prefix":         &query.Affix{Attributes: defaultAttrs(), Text: "wa12", Prefix: true},
			"tag":            &query.Tags{Attributes: defaultAttrs(), Field: 1, Values: []query.Node{tag}},
			"range":          &query.NumericRange{Attributes: defaultAttrs(), Field: 2, Min: 100, Max: 200},
		} {
			b.Run(fmt.Sprintf("%s/%d", term, documents), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					find(b, ix, q, Options{SortBy: -1, Limit: 10})
				}
			})
		}
		ix.Close()
	}
}

// A segment that follows one without any word or tag is searched like all others.
func TestSegmentsWithoutWords(t *testing.T) {
	ix := New(benchmarkSchema)
	defer ix.Close()
	without := &query.Not{Attributes: defaultAttrs(), Child: &query.Term{Attributes: defaultAttrs(), Text: "word"}}
	find(t, ix, without, Options{}) // else the first segment would take them all
	for i := range maxSearchedBufferDocs + 1 {
		d := Document{Key: fmt.Append(nil, i), Fields: []Value{{}, {}, {Present: true, Numbers: []float64{1}}}}
		if err := ix.Put(&d); err != nil {
			t.Fatal(err)
		}
	}
	if r := find(t, ix, without, Options{SortBy: ByScore}); r.Total != maxSearchedBufferDocs+1 {
		t.Errorf("%d documents lack the word", r.Total)
	}
}
