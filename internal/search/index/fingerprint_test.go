package index

import (
	"testing"

	"vermilion/internal/search/schema"
)

// Put assigns a new document ID if and only if the indexed content has changed.
func TestUnchangedDocumentIsSkipped(t *testing.T) {
	s, err := schema.Parse([][]byte{[]byte("SCHEMA"), []byte("t"), []byte("TEXT"), []byte("n"), []byte("NUMERIC")})
	if err != nil {
		t.Fatal(err)
	}
	ix := New(s)
	defer ix.Close()
	original := func() *Document {
		return &Document{Key: []byte("k"), Score: 1, Payload: []byte("p"), Fields: []Value{
			{Present: true, Texts: [][]byte{[]byte("ab"), []byte("c")}}, {Present: true, Numbers: []float64{1}},
		}}
	}
	put := func(what string, doc *Document, isNew bool) {
		t.Helper()
		before := ix.Stats().MaxID
		if err := ix.Put(doc); err != nil {
			t.Fatal(err)
		}
		if got := ix.Stats().MaxID > before; got != isNew {
			t.Errorf("%s: a new document: %v", what, got)
		}
	}
	put("first", original(), true)
	put("the same", original(), false)
	for what, change := range map[string]func(d *Document){
		"score":    func(d *Document) { d.Score = 0.5 },
		"language": func(d *Document) { d.Language = "german" },
		"payload":  func(d *Document) { d.Payload = nil },
		"texts":    func(d *Document) { d.Fields[0].Texts = [][]byte{[]byte("a"), []byte("bc")} },
		"number":   func(d *Document) { d.Fields[1].Numbers[0] = 2 },
		"no field": func(d *Document) { d.Fields[1].Present = false },
	} {
		doc := original()
		change(doc)
		put(what, doc, true)
		put("back from "+what, original(), true)
	}
	ix.SetSynonyms(schema.Synonyms{}.With("group", []string{"ab"}))
	put("synonyms", original(), true)
	ix.Delete([]byte("k"))
	put("deleted", original(), true)
}

func BenchmarkPutSame(b *testing.B) {
	s, err := schema.Parse([][]byte{[]byte("SCHEMA"), []byte("t"), []byte("TEXT"), []byte("n"), []byte("NUMERIC")})
	if err != nil {
		b.Fatal(err)
	}
	ix := New(s)
	defer ix.Close()
	doc := &Document{Key: []byte("k"), Score: 1, Fields: []Value{
		{Present: true, Texts: [][]byte{make([]byte, 200)}}, {Present: true, Texts: [][]byte{[]byte("17")}},
	}}
	b.ReportAllocs()
	for b.Loop() {
		if err := ix.Put(doc); err != nil {
			b.Fatal(err)
		}
	}
}
