package exec

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
)

// saveAll flushes an index and returns its encoded segments, however small they are.
func saveAll(ix *index.Index) (chunks [][]byte) {
	ix.Flush()
	setFlushedSizes(ix, 1<<20)
	for chunk := range ix.SaveSegments() {
		chunks = append(chunks, bytes.Clone(chunk))
	}
	return chunks
}

func putModel(t testing.TB, ix *index.Index, docs ...*modelDocument) {
	t.Helper()
	for _, d := range docs {
		if err := ix.Put(d.document()); err != nil {
			t.Error(err)
		}
	}
}

// savedModelIndex returns n random documents and the saved segments of an index that contains them.
func savedModelIndex(t testing.TB, r *rand.Rand, n int) (docs []*modelDocument, chunks [][]byte) {
	ix := index.New(modelSchema())
	defer ix.Close()
	for i := range n {
		docs = append(docs, newModelDocument(r, fmt.Sprint("doc:", i)))
	}
	putModel(t, ix, docs...)
	return docs, saveAll(ix)
}

// Documents change before and during a restore, while searches run. In the end the index must agree with the model.
func TestRestoreWhileDocumentsChange(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	docs, chunks := savedModelIndex(t, r, 100)
	ix, m := index.New(modelSchema()), &model{}
	defer ix.Close()
	put := func(d *modelDocument) { m.put(d); putModel(t, ix, d) }
	put(newModelDocument(r, "doc:0"))
	if err := ix.BeginRestore(chunks); err != nil || ix.NumDocs() != 1 {
		t.Fatalf("%d documents: %v", ix.NumDocs(), err)
	}
	var searches sync.WaitGroup
	searches.Go(func() {
		for r, i := rand.New(rand.NewPCG(2, 2)), 0; i < 200; i++ {
			_, _ = Search(ix, randomQuery(r, 2), &Options{SortBy: ByScore, Limit: 5})
		}
	})
	for _, d := range docs[1:80] { // the remaining documents were deleted after the save
		put(d)
	}
	searches.Wait()
	for _, d := range docs[1:5] { // a deleted document returns under a new ID
		id := ix.ID([]byte(d.key))
		ix.Delete([]byte(d.key))
		put(d)
		if ix.IsLive(id) {
			t.Errorf("the deleted version of %s is live again", d.key)
		}
	}
	put(newModelDocument(r, "doc:80"))
	ix.ExpungeDeletes()
	if restored := ix.FinishRestore(); restored != 79 {
		t.Errorf("got %d restored documents", restored)
	}
	put(docs[81])
	for range 2 {
		for range 200 {
			m.compare(t, ix, randomQuery(r, r.IntN(3)), []int{-1, numberField, titleField}[r.IntN(3)], r.IntN(2) == 0)
		}
		ix.ExpungeDeletes()
	}
	if stats, vectors := ix.Stats(), ix.VectorField(vectorField).Len(); stats.Deleted != 0 || vectors > stats.Documents {
		t.Errorf("%d vectors, %+v", vectors, stats)
	}
}

func TestRestoreIgnoresOtherSchemas(t *testing.T) {
	docs, chunks := savedModelIndex(t, rand.New(rand.NewPCG(1, 1)), 10)
	for what, change := range map[string]func(s *schema.Schema){
		"":          func(*schema.Schema) {},
		"weight":    func(s *schema.Schema) { s.Fields[titleField].Weight++ },
		"stemming":  func(s *schema.Schema) { s.MinStemLen = 7 },
		"synonyms":  func(s *schema.Schema) { s.Synonyms = s.Synonyms.With("1", []string{"fox"}) },
		"stopwords": func(s *schema.Schema) { s.StopWords = []string{} },
	} {
		s := modelSchema()
		change(s)
		ix := index.New(s)
		err := ix.BeginRestore(chunks)
		putModel(t, ix, docs...)
		if restored := ix.FinishRestore(); err != nil || (restored == len(docs)) != (what == "") || ix.NumDocs() != len(docs) {
			t.Errorf("after changing %q, %d documents were restored: %v", what, restored, err)
		}
		ix.Close()
	}
}

// FuzzRestore corrupts saved segments. The index must stay usable and find each document by its key.
func FuzzRestore(f *testing.F) {
	docs, chunks := savedModelIndex(f, rand.New(rand.NewPCG(1, 1)), 6)
	whole := slices.Concat(chunks...)
	start := 4 + int(binary.LittleEndian.Uint32(whole)) // skip the signature
	for at := 0; at < len(whole)-start; at += 7 {
		f.Add(uint16(at), []byte{byte(at)}, uint16(0), byte(0))
	}
	f.Fuzz(func(t *testing.T, at uint16, patch []byte, second uint16, bits byte) {
		corrupt := bytes.Clone(whole)
		segments := corrupt[start:]
		copy(segments[int(at)%len(segments):], patch)
		segments[int(second)%len(segments)] ^= bits
		ix, r := index.New(modelSchema()), rand.New(rand.NewPCG(1, 1))
		defer ix.Close()
		_ = ix.BeginRestore([][]byte{corrupt})
		putModel(t, ix, docs...)
		ix.FinishRestore()
		for _, d := range docs[:2] {
			for range 20 {
				o := Options{SortBy: []int{-1, numberField, titleField}[r.IntN(3)], Limit: 5, Scorer: "TFIDF"}
				_, _ = Search(ix, randomQuery(r, 2), &o)
			}
			if !ix.Delete([]byte(d.key)) {
				t.Errorf("%s is missing", d.key)
			}
			ix.ExpungeDeletes()
		}
	})
}
