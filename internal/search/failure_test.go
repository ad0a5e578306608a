package search

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/query"
)

// TestPanicInAnalysisCostsOneDocument: the previous version of the document goes, and the index stays usable.
func TestPanicInAnalysisCostsOneDocument(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	ix := New(modelSchema())
	defer ix.Close()
	putModel(t, ix, newModelDocument(r, "a"), newModelDocument(r, "b"))
	err := ix.Put(&Document{Key: []byte("a")}) // it lacks the values of the fields
	if _, ok := errors.AsType[*crash.Panic](err); !ok || ix.Failure() != nil || ix.NumDocs() != 1 {
		t.Errorf("error %v, failure %v, %d documents", err, ix.Failure(), ix.NumDocs())
	}
}

// TestPanicFailsIndex damages an index so that one kind of maintenance panics. Afterwards every method must return.
func TestPanicFailsIndex(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for term, provoke := range map[string]func(ix *Index){
		"put": func(ix *Index) {
			ix.segments[0].buffer = nil
			_ = ix.Put(newModelDocument(r, "c").document())
		},
		"delete": func(ix *Index) {
			ix.segments[0].Columns = nil
			ix.Delete([]byte("a"))
		},
		"expire": func(ix *Index) {
			ix.keyExpiry.set(99, 1)
			ix.updateNextExpiry()
			ix.Expire(2)
		},
		"merge": func(ix *Index) {
			ix.Delete([]byte("a"))
			ix.segments[0].fingerprints = nil
			ix.ExpungeDeletes()
		},
		"save": func(ix *Index) {
			ix.segments = append(ix.segments, nil)
			for range ix.SaveSegments() {
			}
		},
		"relink": func(ix *Index) {
			ix.vectors[5].savedGraph = [][]byte{{0}}
			ix.segments = []*Segment{nil}
			ix.FinishGraphRestore()
		},
	} {
		t.Run(term, func(t *testing.T) {
			ix := New(modelSchema())
			defer ix.Close()
			putModel(t, ix, newModelDocument(r, "a"), newModelDocument(r, "b"))
			provoke(ix)
			if ix.Failure() == nil {
				t.Fatal("the index has not failed")
			}
			if err := ix.Put(newModelDocument(r, "d").document()); err != ErrFailed {
				t.Errorf("Put: %v", err)
			}
			if _, err := ix.Search(&query.All{Attributes: defaultAttrs()}, &Options{SortBy: ByDocID}); err != ErrFailed {
				t.Errorf("Search: %v", err)
			}
			ix.Maintain(time.Now())
			ix.ExpungeDeletes()
			if ix.Delete([]byte("b")) || ix.Stats().Documents != 0 || ix.HasExpired(math.MaxInt64) {
				t.Error("the failed index still has documents")
			}
			for range ix.SaveGraph(5) {
				t.Error("the failed index has links for a file")
			}
		})
	}
}

// TestPanicWhileRestoring: persisted segments that cause a panic are left out, and the index can be filled anew.
func TestPanicWhileRestoring(t *testing.T) {
	docs, parts := savedModelIndex(t, rand.New(rand.NewPCG(1, 1)), 10)
	ix := New(modelSchema())
	defer ix.Close()
	segments, _, err := ix.readSaved(parts)
	if err != nil {
		t.Fatal(err)
	}
	err = ix.complete(append(segments[:0], nil))
	if _, ok := errors.AsType[*crash.Panic](err); !ok {
		t.Errorf("the error is %v", err)
	}
	putModel(t, ix, docs...)
}

// TestPanicOfFileWriterIsPassedOn: it is no fault of the index.
func TestPanicOfFileWriterIsPassedOn(t *testing.T) {
	ix := New(modelSchema())
	defer ix.Close()
	p := crash.Catch(func() {
		for range ix.guardChunks(func(yield func([]byte) bool) { yield(nil) }) {
			panic("the writer")
		}
	})
	if p == nil || p.Reason != "the writer" || ix.Failure() != nil {
		t.Errorf("panic %v, failure %v", p, ix.Failure())
	}
}
