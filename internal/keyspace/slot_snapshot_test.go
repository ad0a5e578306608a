package keyspace

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/testutil/campaign"
)

// A slot snapshot delivers each key once, with its initial value, whatever is written between its steps.
func TestSlotSnapshot(t *testing.T) {
	s, err := New(Options{Databases: 2, Stripes: 4, Cluster: true, Config: config.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	w := s.NewWorker()
	w.CloseGate()
	defer s.Release(w)
	slot := s.SlotOf(s.Key([]byte("tag")))
	model, got := map[dbKey]string{}, map[dbKey]string{}
	ss := s.NewSlotSnapshot(func(_ *Worker, db *DB, k Key, e entry.Entry) {
		id := dbKey{db.Index, string(k.Name)}
		if _, twice := got[id]; twice {
			t.Errorf("%v is delivered twice", id)
		}
		got[id] = string(e.Inline())
	})
	defer ss.Close()
	for seed := range campaign.Seeds(t, 100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		names, deletions := 1+rng.IntN(2000), rng.IntN(100) // so that the tables grow and shrink
		write := func() {
			db, k := s.DB(rng.IntN(2)), s.Key(fmt.Append(nil, "{tag}", rng.IntN(names)))
			id, value := dbKey{db.Index, string(k.Name)}, fmt.Sprint("v", rng.Uint32())
			if rng.IntN(100) < deletions {
				db.Delete(w, k, false)
				delete(model, id)
				return
			}
			db.SetString(w, k, []byte(value), NoExpiry)
			db.SetString(w, s.Key([]byte("elsewhere")), []byte(value), NoExpiry)
			model[id] = value
		}
		for range 500 {
			write()
		}
		want := maps.Clone(model)
		clear(got)
		ss.Begin(slot)
		for done := false; !done; {
			for range rng.IntN(30) {
				write()
			}
			done = ss.Step(w, 1+rng.IntN(40))
		}
		if !maps.Equal(got, want) {
			t.Fatalf("the snapshot has %d keys, want %d, or other values", len(got), len(want))
		}
	}
}
