package exec

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/testutil/campaign"
)

// A Matcher accepts a document for exactly those queries for which Search finds it in an index of many documents.
func TestMatcherAgreesWithSearch(t *testing.T) {
	const documents, queries = 60, 300
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	ix, m := index.New(modelSchema()), NewMatcher(modelSchema())
	defer ix.Close()
	defer m.Close()
	var docs []*index.Document
	for k := range documents {
		docs = append(docs, newModelDocument(r, fmt.Sprint(k)).document())
		if err := ix.Put(docs[k]); err != nil {
			t.Fatal(err)
		}
	}
	nodes := []query.Node{&query.VectorRange{
		Attributes: defaultAttrs(), Field: vectorField, Vector: bytesOfVector([]float32{3, 3, 3}), Radius: 9,
	}}
	for range queries {
		nodes = append(nodes, randomQuery(r, 2))
	}
	found := make([]map[string]bool, len(nodes))
	for i, q := range nodes {
		found[i] = map[string]bool{}
		for _, h := range find(t, ix, q, Options{SortBy: ByDocID, Limit: documents}).Hits {
			found[i][string(h.Key)] = true
		}
	}
	if n := len(found[0]); n == 0 || n == documents {
		t.Errorf("got %d vectors within the radius, want some but not all", n)
	}
	for _, d := range docs {
		if err := m.Load(d); err != nil {
			t.Fatal(err)
		}
		for i, q := range nodes {
			if got := m.Matches(q, &Options{}); got != found[i][string(d.Key)] {
				t.Errorf("%s matches %s: %v", d.Key, describe(q), got)
			}
		}
	}
	docs[0].Fields[numberField].Texts, docs[0].Fields[numberField].Present = [][]byte{[]byte("x")}, true
	if err := m.Load(docs[0]); err == nil || m.Matches(&query.All{Attributes: defaultAttrs()}, &Options{}) {
		t.Error("an invalid document matches")
	}
}

func BenchmarkMatcher(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 1))
	m := NewMatcher(modelSchema())
	defer m.Close()
	doc, q := newModelDocument(r, "a").document(), randomQuery(r, 2)
	b.Run("load", func(b *testing.B) {
		for b.Loop() {
			if err := m.Load(doc); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("match", func(b *testing.B) {
		for b.Loop() {
			m.Matches(q, &Options{})
		}
	})
}
