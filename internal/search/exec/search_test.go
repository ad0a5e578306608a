package exec

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/testutil/campaign"
)

// putText puts a document with only a text into an index with benchmarkSchema.
func putText(t *testing.T, ix *index.Index, key, text string) {
	t.Helper()
	fields := []index.Value{{Present: true, Texts: [][]byte{[]byte(text)}}, {}, {}}
	if err := ix.Put(&index.Document{Key: []byte(key), Score: 1, Fields: fields}); err != nil {
		t.Fatal(err)
	}
}

// searchedBufferDocs is the number of documents after which an index flushes a write buffer that has been searched.
const searchedBufferDocs = 1 << 14

func defaultAttrs() query.Attributes { return query.Attributes{Weight: 1, Slop: -1} }

func find(t testing.TB, ix *index.Index, n query.Node, o Options) Result {
	t.Helper()
	r, err := Search(ix, n, &o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Each search finds exactly one version of every document while writers replace the documents.
func TestSnapshotIsolationWhileDocumentsChange(t *testing.T) {
	const keys = 200
	changes := campaign.Size(t, 3000)
	ix := index.New(modelSchema())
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
					t.Error("Delete reported a missing key as deleted")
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
	ix.Flush()
	writers.Wait()
	close(done)
	searchers.Wait()
}

func TestHitIsLiveUntilItsDocumentChanges(t *testing.T) {
	ix := index.New(modelSchema())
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
				t.Errorf("%s is live: %v", h.Key, alive)
			}
		}
		ix.Flush()
	}
}

func TestUnchangedVectorKeepsItsNode(t *testing.T) {
	ix := index.New(modelSchema())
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
	other := newSearcher(ix, &Options{}) // a search that sees the first version
	put(second)
	vf := ix.VectorField(vectorField)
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

// Merges release the memory and the postings of replaced documents.
func TestMemoryDoesNotGrowWhileDocumentsAreReplaced(t *testing.T) {
	s := modelSchema()
	s.Fields[vectorField].Vector.Algorithm = "FLAT"
	ix := index.New(s)
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	after := func() index.Stats {
		for range searchedBufferDocs + 1000 {
			if err := ix.Put(newModelDocument(r, fmt.Sprint(r.IntN(500))).document()); err != nil {
				t.Fatal(err)
			}
		}
		ix.Flush()
		return ix.Stats()
	}
	first, second := after(), after()
	if second.Documents != 500 || second.Bytes > first.Bytes*3/2 || second.Records > first.Records*3/2 {
		t.Errorf("%+v, then %+v", first, second)
	}
}

// A segment that follows a segment without any terms can be searched.
func TestSegmentsWithoutTerms(t *testing.T) {
	ix := index.New(benchmarkSchema)
	defer ix.Close()
	without := &query.Not{Attributes: defaultAttrs(), Child: &query.Term{Attributes: defaultAttrs(), Text: "word"}}
	find(t, ix, without, Options{}) // makes the index seal the segment at searchedBufferDocs
	for i := range searchedBufferDocs + 1 {
		d := index.Document{Key: fmt.Append(nil, i), Fields: []index.Value{{}, {}, {Present: true, Numbers: []float64{1}}}}
		if err := ix.Put(&d); err != nil {
			t.Fatal(err)
		}
	}
	if r := find(t, ix, without, Options{SortBy: ByScore}); r.Total != searchedBufferDocs+1 {
		t.Errorf("got %d documents without the word", r.Total)
	}
}

func TestSearchOfFailedIndex(t *testing.T) {
	ix := index.New(modelSchema())
	defer ix.Close()
	putModel(t, ix, newModelDocument(rand.New(rand.NewPCG(1, 1)), "a"))
	ix.Flush()
	s := ix.Snapshot(nil)
	s.Views[0].Columns = nil // makes Delete panic
	s.Release()
	ix.Delete([]byte("a"))
	options := &Options{SortBy: ByDocID}
	if _, err := Search(ix, &query.All{Attributes: defaultAttrs()}, options); !errors.Is(err, index.ErrFailed) {
		t.Errorf("Search: %v", err)
	}
}
