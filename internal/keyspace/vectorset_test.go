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

// addVectors sets k to a vector set of n unlinked elements and returns its graph.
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

// TestLinkMoved checks that queued vectors are linked even if their set has moved to another name, stripe and database.
func TestLinkMoved(t *testing.T) {
	s, w := newSpace(t, 16, 2)
	from, db := s.DB(0), s.DB(1)
	workers := background.New()
	for i := range 8 {
		k, to := s.Key([]byte(strconv.Itoa(i))), s.Key([]byte("new"+strconv.Itoa(i)))
		workers.Link(addVectors(w, from, k, 100), &w.Debt)
		exclusively(w, func() { from.Transfer(w, k, db, to) })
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

// abortingSink aborts a snapshot before any large value is read.
type abortingSink struct{ recordingSink }

func (*abortingSink) BetweenSteps() bool { return false }

// TestFrozenVectorsOfOldData checks that a snapshot frees the graph of a vector set that it was reading when all data
// was replaced.
func TestFrozenVectorsOfOldData(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	k := s.Key([]byte("k"))
	g := addVectors(w, s.DB(0), k, 2000)
	var sn *Snapshot
	exclusively(w, func() { sn = s.BeginSnapshot(&abortingSink{}) })
	sn.Walk(w)
	exclusively(w, func() {
		staging, err := s.NewStaging()
		if err != nil {
			t.Fatal(err)
		}
		s.ReplaceWith(w, staging)
	})
	sn.End(w)
	for deadline := time.Now().Add(time.Minute); g.Bytes() != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes leaked", g.Bytes())
		}
	}
}

// TestCopierSkipsVectorSets checks that a Copier ignores a vector set that has replaced the value that COPY saw.
func TestCopierSkipsVectorSets(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	db, k := s.DB(0), s.Key([]byte("k"))
	addVectors(w, db, k, 2*slowCopyBlocks)
	var c *Copier
	exclusively(w, func() { c = db.BeginCopier(k, s.Key([]byte("copy"))) })
	c.Run(w, func() bool { return true })
	exclusively(w, func() { c.End(w) })
	on(w, db, func() {
		set := types.VectorSetOf(db.Arena(k), db.Peek(k))
		set.Add([]byte("new"), []float32{1, 2}, nil, 0)
		if n := set.Graph().Len(); n != 2*slowCopyBlocks+1 {
			t.Errorf("the set has %d vectors", n)
		}
	}, k)
}
