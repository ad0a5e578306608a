package index

import (
	"errors"
	"math"
	"testing"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/schema"
)

// vectorSchema has a TEXT field and a VECTOR field.
var vectorSchema = &schema.Schema{Language: "english", Fields: []schema.Field{
	{Name: "text", Kind: schema.Text, Weight: 1},
	{Name: "vector", Kind: schema.Vectors, Vector: &schema.Vector{Type: "FLOAT32", Dim: 1, Metric: "L2"}},
}}

// vectorDocument returns a document for vectorSchema.
func vectorDocument(key string) *Document {
	return &Document{Key: []byte(key), Score: 1, Fields: []Value{
		{Present: true, Texts: [][]byte{[]byte("red fox")}}, {Present: true, Texts: [][]byte{{0, 0, key[0], 0x3f}}},
	}}
}

// newVectorIndex returns an index for vectorSchema with the documents a and b.
func newVectorIndex(t *testing.T) *Index {
	t.Helper()
	ix := New(vectorSchema)
	t.Cleanup(ix.Close)
	for _, key := range []string{"a", "b"} {
		if err := ix.Put(vectorDocument(key)); err != nil {
			t.Fatal(err)
		}
	}
	return ix
}

// A panic during analysis deletes the previous version of the document and leaves the index usable.
func TestPanicInAnalysisDropsOneDocument(t *testing.T) {
	ix := newVectorIndex(t)
	err := ix.Put(&Document{Key: []byte("a")}) // panics because Fields is empty
	if _, ok := errors.AsType[*crash.Panic](err); !ok || ix.Failure() != nil || ix.NumDocs() != 1 {
		t.Errorf("error %v, failure %v, %d documents", err, ix.Failure(), ix.NumDocs())
	}
}

// TestPanicFailsIndex corrupts an index so that one kind of maintenance panics. Afterwards every method must still
// return.
func TestPanicFailsIndex(t *testing.T) {
	for name, provoke := range map[string]func(ix *Index){
		"put": func(ix *Index) {
			ix.segments[0].buffer = nil
			_ = ix.Put(vectorDocument("c"))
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
			ix.segments[0].buffer.forms = nil
			ix.ExpungeDeletes()
		},
		"save": func(ix *Index) {
			ix.segments = append(ix.segments, nil)
			for range ix.SaveSegments() {
			}
		},
		"relink": func(ix *Index) {
			ix.vectors[1].savedGraph = [][]byte{{0}}
			ix.segments = []*managedSegment{nil}
			ix.FinishGraphRestore()
		},
	} {
		t.Run(name, func(t *testing.T) {
			ix := newVectorIndex(t)
			provoke(ix)
			if ix.Failure() == nil {
				t.Fatal("the index has not failed")
			}
			if err := ix.Put(vectorDocument("d")); !errors.Is(err, ErrFailed) {
				t.Errorf("Put: %v", err)
			}
			ix.Maintain(time.Now())
			ix.ExpungeDeletes()
			if ix.Delete([]byte("b")) || ix.Stats().Documents != 0 || ix.HasExpired(math.MaxInt64) {
				t.Error("the failed index still has documents")
			}
			for range ix.SaveGraph(1) {
				t.Error("the failed index saved graph links")
			}
		})
	}
}

// A panic in the loop that consumes saved chunks reaches the caller and does not fail the index.
func TestPanicOfChunkConsumerPropagates(t *testing.T) {
	ix := New(vectorSchema)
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
