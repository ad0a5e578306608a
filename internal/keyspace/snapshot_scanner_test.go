package keyspace

import (
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// TestSnapshotHelpers checks that a snapshot delivers every key once, with its initial value, although helpers share
// the scan and stop at any point, writers change the data, and some snapshots are aborted.
func TestSnapshotHelpers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	s, w := newSpace(t, 4, 3)
	var stop atomic.Bool
	var turns atomic.Int64
	var writers sync.WaitGroup
	seed := campaign.Seed(t)
	for i := range 2 {
		writers.Go(func() { disturb(s, seed+uint64(i), &turns, &stop) })
	}
	workers := []*Worker{s.NewWorker(), s.NewWorker(), s.NewWorker(), s.NewWorker(), s.NewWorker()}
	for round := 0; round < 20 && !t.Failed(); round++ {
		fillVolatile(s, w, "fill", 3000, func(int) int64 { return w.Now + 1e9 })
		want, got := begin(t, s, w)
		got.snapshot.SetLongSteps(round%2 == 0)
		var helpers sync.WaitGroup
		for i, worker := range workers {
			h := got.snapshot.NewHelper(worker)
			helpers.Go(func() {
				for steps := 0; steps < round*i && h.Step(); steps++ {
					runtime.Gosched()
				}
			})
		}
		steps := 0
		got.pace = func() bool {
			runtime.Gosched()
			steps++
			return round%3 != 1 || steps < round
		}
		complete := got.snapshot.Walk(w)
		helpers.Wait()
		got.snapshot.End(w)
		got.compare(want, complete)
	}
	stop.Store(true)
	writers.Wait()
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
}

// TestHelperCapturesEverything checks that helpers reach all partitions of all databases.
func TestHelperCapturesEverything(t *testing.T) {
	s, w := newSpace(t, 4, 5)
	for i := range 3000 {
		db, k := s.DB(1+i%2*2), s.Key([]byte(strconv.Itoa(i)))
		on(w, db, func() { db.SetInteger(w, k, 1, NoExpiry) }, k)
	}
	want, got := begin(t, s, w)
	for h := got.snapshot.NewHelper(w); h.Step(); {
	}
	got.compare(want, true)
	got.snapshot.Walk(w)
	got.snapshot.End(w)
}

// TestPresizeKeepsCounts checks the accounting of tables that grow and shrink without a change of their keys.
func TestPresizeKeepsCounts(t *testing.T) {
	s, w := newSpace(t, 2, 1)
	db := s.DB(0)
	exclusively(w, func() {
		for i := range 2000 {
			k := s.Key([]byte(strconv.Itoa(i)))
			db.SetInteger(w, k, 1, w.Now+1000)
			db.Presize(k, 1e6, 1e6)
		}
		w.Unlock()
	})
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
	exclusively(w, func() {
		db.TrimTables(0)
		db.TrimTables(1)
		w.Unlock()
	})
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
}
