package exec

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
)

var benchmarkSchema = &schema.Schema{Language: "english", Score: 1, Fields: []schema.Field{
	{Name: "body", Kind: schema.Text, Weight: 1}, {Name: "tag", Kind: schema.Tag, Separator: ','},
	{Name: "n", Kind: schema.Numeric},
}}

// benchmarkTexts returns n texts of 20 words each. Word frequencies follow Zipf's law, as in natural language.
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

// fill returns an index with n documents. It resets the timer before it puts them.
func fill(b *testing.B, n int) *index.Index {
	ix, texts := index.New(benchmarkSchema), benchmarkTexts(n)
	d := index.Document{Score: 1, Fields: make([]index.Value, 3)}
	for i := range d.Fields {
		d.Fields[i] = index.Value{Present: true, Texts: make([][]byte, 1)}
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
	ix.Flush()
	stats := ix.Stats()
	b.ReportMetric(float64(stats.Bytes)/float64(stats.Documents), "B/document")
	ix.Close()
}

func BenchmarkSearch(b *testing.B) {
	for _, documents := range []int{20_000, 1_000_000} {
		ix := fill(b, documents)
		word := func(i int) query.Node { return &query.Term{Attributes: defaultAttrs(), Text: fmt.Sprint("wa", i)} }
		tag := &query.Term{Attributes: defaultAttrs(), Text: "tag7"}
		for name, q := range map[string]query.Node{
			"twoCommonWords": &query.And{Attributes: defaultAttrs(), Children: []query.Node{word(4), word(12)}},
			"twoUsualWords":  &query.And{Attributes: defaultAttrs(), Children: []query.Node{word(52), word(72)}},
			"prefix":         &query.Affix{Attributes: defaultAttrs(), Text: "wa12", Prefix: true},
			"tag":            &query.Tags{Attributes: defaultAttrs(), Field: 1, Values: []query.Node{tag}},
			"range":          &query.NumericRange{Attributes: defaultAttrs(), Field: 2, Min: 100, Max: 200},
		} {
			b.Run(fmt.Sprintf("%s/%d", name, documents), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					find(b, ix, q, Options{SortBy: -1, Limit: 10})
				}
			})
		}
		ix.Close()
	}
}
