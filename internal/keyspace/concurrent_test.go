package keyspace

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// TestGateExcludes checks that no worker is inside while another holds the gate exclusively, and that every worker gets
// its turn.
func TestGateExcludes(t *testing.T) {
	s, _ := newSpace(t, 1, 1)
	const workers, turns = 8, 300
	var inside atomic.Int32
	var all sync.WaitGroup
	plain := 0 // accessed only with the gate held exclusively, which the race detector verifies
	for i := range workers {
		all.Go(func() {
			w := s.NewWorker()
			for turn := range turns {
				if turn%10 == i {
					w.CloseGate()
					if n := inside.Load(); n != 0 || !w.GateClosed() {
						t.Errorf("%d workers inside a closed gate", n)
					}
					plain++
					w.OpenAndLeave()
					continue
				}
				w.Enter()
				inside.Add(1)
				runtime.Gosched()
				inside.Add(-1)
				w.Leave()
			}
		})
	}
	all.Wait()
	if plain != workers*turns/10 {
		t.Errorf("the gate was closed %d times, want %d", plain, workers*turns/10)
	}
}

// TestLocksConserve moves amounts between keys of several stripes. The sum must never change.
func TestLocksConserve(t *testing.T) {
	s, w := newSpace(t, 8, 1)
	db := s.DB(0)
	const accounts, each, turns = 40, 1000, 2000
	keys := make([]Key, accounts)
	for i := range keys {
		keys[i] = s.Key([]byte("account:" + strconv.Itoa(i)))
		on(w, db, func() { db.SetInteger(w, keys[i], each, NoExpiry) }, keys[i])
	}
	sum := func() (n int64) {
		for _, k := range keys {
			n += db.Peek(k).Integer()
		}
		return n
	}
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() {
			w := s.NewWorker()
			rng := rand.New(rand.NewPCG(uint64(i), 40))
			for turn := range turns {
				if turn%200 == 0 {
					exclusively(w, func() {
						if n := sum(); n != accounts*each {
							t.Errorf("the sum is %d, want %d", n, accounts*each)
						}
					})
				}
				set := []Key{keys[rng.IntN(accounts)], keys[rng.IntN(accounts)], keys[rng.IntN(accounts)]}
				on(w, db, func() {
					from, to := db.Write(w, set[0]), db.Write(w, set[1])
					n := rng.Int64N(10)
					from.SetInteger(from.Integer() - n)
					to.SetInteger(to.Integer() + n)
				}, set...)
			}
		})
	}
	all.Wait()
	if n := sum(); n != accounts*each {
		t.Errorf("the sum is %d in the end, want %d", n, accounts*each)
	}
}

// TestScanGuarantee checks that a scan returns every key that exists throughout, while other workers add and delete
// keys.
func TestScanGuarantee(t *testing.T) {
	for name, cluster := range map[string]bool{"standalone": false, "cluster": true} {
		t.Run(name, func(t *testing.T) { testScanGuarantee(t, cluster) })
	}
}

func testScanGuarantee(t *testing.T, cluster bool) {
	s, err := New(Options{Databases: 1, Stripes: 4, Cluster: cluster, Config: config.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	defer release(t, s)
	w, db := s.NewWorker(), s.DB(0)
	const stay = 300
	for i := range stay {
		k := s.Key([]byte("stay:" + strconv.Itoa(i)))
		on(w, db, func() { db.SetInteger(w, k, 1, NoExpiry) }, k)
	}
	var stop atomic.Bool
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() {
			w := s.NewWorker()
			for round := 0; !stop.Load(); round++ {
				for j := range 1500 {
					k := s.Key([]byte(fmt.Sprint("guest:", i, ":", j)))
					on(w, db, func() {
						if round%2 == 0 {
							db.SetInteger(w, k, 1, NoExpiry)
						} else {
							db.Delete(w, k, false)
						}
					}, k)
				}
			}
		})
	}
	for round := range 20 {
		met := map[string]bool{}
		note := func(e entry.Entry) { met[string(e.Key())] = true }
		w.Enter()
		if round%4 == 3 {
			db.Each(w, func(e entry.Entry) bool { note(e); return true })
		} else {
			for cursor, first := uint64(0), true; first || cursor != 0; first = false {
				cursor = db.Scan(w, cursor, 1+round, note)
				w.Leave()
				runtime.Gosched()
				w.Enter()
			}
		}
		w.Leave()
		for i := range stay {
			if name := "stay:" + strconv.Itoa(i); !met[name] {
				t.Errorf("round %d: %s was not visited", round, name)
			}
		}
	}
	stop.Store(true)
	all.Wait()
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
}

// TestScanCursors checks that any number is a valid cursor, that every page but the last is full, and that the last is
// not empty. Empty slots therefore do not count toward COUNT.
func TestScanCursors(t *testing.T) {
	for _, cluster := range []bool{false, true} {
		s, err := New(Options{Databases: 1, Stripes: 4, Cluster: cluster, Config: config.Defaults()})
		if err != nil {
			t.Fatal(err)
		}
		defer release(t, s)
		w, db := s.NewWorker(), s.DB(0)
		rng := rand.New(rand.NewPCG(1, 50))
		w.Enter()
		if c := db.Scan(w, 0, 10, func(entry.Entry) {}); c != 0 {
			t.Errorf("an empty database is scanned in one call, got cursor %d", c)
		}
		w.Leave()
		fillVolatile(s, w, "k", 2000, func(int) int64 { return NoExpiry })
		w.Enter()
		ties := countTies(w, db)
		for range 100 {
			cursor, count := rng.Uint64(), 1+rng.IntN(300)
			for first := true; first || cursor != 0; first = false {
				seen := 0
				cursor = db.Scan(w, cursor, count, func(entry.Entry) { seen++ })
				if (seen < count && cursor != 0) || seen > count+ties || (seen == 0 && !first) {
					t.Fatalf("a page of %d has %d entries, the next cursor is %d", count, seen, cursor)
				}
			}
		}
		seen := 0
		if c := db.Scan(w, 0, 2000, func(entry.Entry) { seen++ }); seen != 2000 || c != 0 {
			t.Errorf("a page of 2000 has %d of 2000 keys, the next cursor is %d", seen, c)
		}
		w.Leave()
	}
}

func TestRandomKey(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	db := s.DB(0)
	w.Enter()
	defer w.Leave()
	if name, ok := db.RandomKey(w, nil); ok {
		t.Fatalf("an empty database has the random key %q", name)
	}
	w.Leave()
	fillVolatile(s, w, "gone:", 50, func(int) int64 { return w.Now - 1 })
	fillVolatile(s, w, "here:", 50, func(int) int64 { return NoExpiry })
	w.Enter()
	counts := map[string]int{}
	for range 5000 {
		name, ok := db.RandomKey(w, []byte("> "))
		if !ok || string(name[:7]) != "> here:" {
			t.Fatalf("RandomKey = %q, %v", name, ok)
		}
		counts[string(name)]++
	}
	chi2 := 0.0
	for _, n := range counts {
		chi2 += float64((n-100)*(n-100)) / 100
	}
	if len(counts) != 50 || chi2 > 150 {
		t.Errorf("%d of 50 keys were returned, chi-square %.0f", len(counts), chi2)
	}
	if n := db.Volatile(w); n == 50 {
		t.Error("no expired key was removed during the test")
	}
	s.expiry = ExpireHide
	w.Now = 0
	for i := range 50 {
		k := s.Key([]byte("here:" + strconv.Itoa(i)))
		w.Lock(db, []Key{k})
		db.SetString(w, k, nil, 1)
		w.Unlock()
	}
	w.Now = 1 << 40
	if _, ok := db.RandomKey(w, nil); !ok {
		t.Error("RandomKey found no key on a replica that has only expired keys")
	}
}
