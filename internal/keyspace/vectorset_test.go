package keyspace

import (
	"strconv"
	"testing"
	"time"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/vector/background"
	"vermilion/internal/vector/hnsw"
)

// addVectors makes a vector set with n elements, whose vectors wait to be linked, the value of k.
func addVectors(w *Worker, db *DB, k Key, n int) (g *hnsw.Graph) {
	on(w, db, func() {
		a := db.Arena(k)
		root := types.NewVectorSet(a, hnsw.Options{Dim: 2}, nil)
		set := types.VectorSetOf(a, db.Add(w, k, entry.VectorSet, entry.Native, root))
		for i := range n {
			set.Add([]byte(strconv.Itoa(i)), []float32{float32(i), 1}, nil, 0)
		}
		g = set.Graph()
	}, k)
	return g
}

// TestLinkMoved: vectors are linked although their set has got another name, and has gone to another shard and another
// database, before it was their turn.
func TestLinkMoved(t *testing.T) {
	s, w := newSpace(t, 16, 2)
	from, db := s.DB(0), s.DB(1)
	workers := background.New()
	for i := range 8 {
		k, to := s.Key([]byte(strconv.Itoa(i))), s.Key([]byte("new"+strconv.Itoa(i)))
		workers.Link(addVectors(w, from, k, 100), &w.Debt)
		closed(w, func() { from.Transfer(w, k, db, to) })
	}
	stop := make(chan struct{})
	defer close(stop)
	for _, loop := range workers.Loops() {
		go loop(stop)
	}
	for i := range 8 {
		k, left := s.Key([]byte("new"+strconv.Itoa(i))), 1
		for ; left != 0; time.Sleep(time.Millisecond) {
			on(w, db, func() { left = types.VectorSetOf(db.Arena(k), db.Peek(k)).Graph().Link(0) }, k)
		}
	}
}

// cutSink receives a snapshot that ends before large values were read.
type cutSink struct{ taken }

func (*cutSink) BetweenSteps() bool { return false }

// TestFrozenVectorsOfOldData: a snapshot that was reading a vector set when all data was replaced gives its graph back.
func TestFrozenVectorsOfOldData(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	k := s.Key([]byte("k"))
	g := addVectors(w, s.DB(0), k, 2000)
	var sn *Snapshot
	closed(w, func() { sn = s.BeginSnapshot(&cutSink{}) })
	sn.Walk(w)
	closed(w, func() {
		twin, err := s.NewStaging()
		if err != nil {
			t.Fatal(err)
		}
		s.ReplaceWith(w, twin)
	})
	sn.End(w)
	for deadline := time.Now().Add(time.Minute); g.Bytes() != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes are lost", g.Bytes())
		}
	}
}

// TestCopierMeetsVectors: a Copier does not touch a vector set, which may be there in place of the value that COPY saw.
func TestCopierMeetsVectors(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	db, k := s.DB(0), s.Key([]byte("k"))
	addVectors(w, db, k, 2*slowCopyBlocks)
	var c *Copier
	closed(w, func() { c = db.BeginCopier(k, s.Key([]byte("copy"))) })
	c.Run(w, func() bool { return true })
	closed(w, func() { c.End(w) })
	on(w, db, func() {
		set := types.VectorSetOf(db.Arena(k), db.Peek(k))
		set.Add([]byte("new"), []float32{1, 2}, nil, 0)
		if n := set.Graph().Len(); n != 2*slowCopyBlocks+1 {
			t.Errorf("the set has %d vectors", n)
		}
	}, k)
}
