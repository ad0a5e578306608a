package keyspace

import (
	"math"
	"strconv"
	"testing"

	"vermilion/internal/storage/entry"
)

// keyInOtherStripe returns a key that is not in k's stripe.
func keyInOtherStripe(s *Space, k Key) Key {
	for i := 0; ; i++ {
		if other := s.Key([]byte("other" + strconv.Itoa(i))); s.StripeOf(other) != s.StripeOf(k) {
			return other
		}
	}
}

// TestOverridePartition checks that waiters and watchers follow a name to its new partition.
func TestOverridePartition(t *testing.T) {
	x := newWaiters(t)
	live := x.s.Key([]byte("live"))
	other := keyInOtherStripe(x.s, live)
	x.wait("1", "live", "")
	x.wait("2", "source", "live") // its destination is live
	x.wait("3", "live", "")
	var watcher, idle Watcher
	on(x.w, x.db, func() { watcher.Watch(x.w, x.db, live) }, live)
	exclusively(x.w, func() {
		got := x.s.OverridePartition(x.w, live, other)
		if want := x.s.StripeOf(other); x.s.StripeOf(got) != want || x.s.StripeOf(x.s.Key(live.Name)) != want {
			t.Errorf("key \"live\" is in stripe %d, want %d", x.s.StripeOf(got), want)
		}
	})
	live = x.s.Key(live.Name)
	on(x.w, x.db, func() { idle.Watch(x.w, x.db, live) }, live)
	x.available = 2
	x.expect(t, x.change("source"), "2<source 1<live")
	x.available = 1
	x.expect(t, x.change("live"), "3<live")
	x.expectNoWaiters(t)
	if !watcher.Changed() || !idle.Changed() {
		t.Error("a change of live was not noticed")
	}
	exclusively(x.w, func() {
		if at := x.s.OverridePartition(x.w, live, keyInOtherStripe(x.s, live)); at.Hash != live.Hash {
			t.Error("the partition of an existing key's name was overridden")
		}
	})
}

func TestHasManyWaiters(t *testing.T) {
	x := newWaiters(t)
	for _, want := range []bool{false, true} {
		for range 20 {
			x.wait("w", "queue", "")
		}
		exclusively(x.w, func() {
			if got := x.s.HasManyWaiters(); got != want {
				t.Errorf("HasManyWaiters = %v, want %v", got, want)
			}
		})
	}
}

// TestUnusedOverridesAreRemoved checks that unused overrides do not accumulate.
func TestUnusedOverridesAreRemoved(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	for i := range 10_000 {
		exclusively(w, func() {
			k := s.Key([]byte("version " + strconv.Itoa(i)))
			s.OverridePartition(w, k, keyInOtherStripe(s, k))
		})
	}
	if n := len(s.overrides); n > 100 {
		t.Errorf("%d of 10000 names are still recorded", n)
	}
}

// TestStagingKeepsOverrides checks that names that are overridden while a staging keyspace is filled can be found after
// the replacement.
func TestStagingKeepsOverrides(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	set := func(s *Space, w *Worker, name string) {
		k := s.Key([]byte(name))
		on(w, s.DB(0), func() { s.DB(0).SetInteger(w, k, 1, NoExpiry) }, k)
	}
	settle := func(name string) {
		exclusively(w, func() { k := s.Key([]byte(name)); s.OverridePartition(w, k, keyInOtherStripe(s, k)) })
	}
	settle("before")
	var staging *Space
	exclusively(w, func() { staging, _ = s.NewStaging() })
	settle("meanwhile")
	tw := staging.NewWorker()
	set(staging, tw, "before")
	set(staging, tw, "meanwhile")
	exclusively(w, func() { s.ReplaceWith(w, staging) })
	for _, name := range []string{"before", "meanwhile"} {
		if k := s.Key([]byte(name)); s.DB(0).Peek(k).IsNil() {
			t.Errorf("%q is not found", name)
		}
	}
}

// moveKey replaces a blessed key with one of the same name in another partition, as RENAME of a large value does.
func moveKey(w *Worker, db *DB, name string, partition int) {
	exclusively(w, func() {
		k := db.s.Key([]byte(name))
		db.Delete(w, k, false)
		k = db.s.OverridePartition(w, k, Key{Hash: uint64(partition) << partitionShift})
		db.SetInteger(w, k, 1, NoExpiry)
		db.Bless(w, k, true)
	})
}

// TestScanFindsMovingKeys checks that scans visit each key once, although overrides come, change and go between calls.
func TestScanFindsMovingKeys(t *testing.T) {
	const stripes = 4
	for _, test := range []struct{ fixed, moving, count int }{{0, 3, 1}, {0, 100, 1}, {0, 100, 7}, {500, 50, 10}} {
		s, w := newSpace(t, stripes, 1)
		db := s.DB(0)
		fillVolatile(s, w, "fixed", test.fixed, func(int) int64 { return NoExpiry })
		scanAll := func(want int, next func(cursor uint64, visit func(name string)) uint64) {
			seen, visits := map[string]bool{}, 0
			for cursor, more := uint64(0), true; more; more = cursor != 0 {
				for i := range test.moving {
					moveKey(w, db, "moving"+strconv.Itoa(i), w.Rng.IntN(stripes))
				}
				w.Enter()
				cursor = next(cursor, func(name string) { seen[name], visits = true, visits+1 })
				w.Leave()
			}
			if len(seen) != want || visits != want {
				t.Errorf("%+v: %d visits of %d keys, want %d", test, visits, len(seen), want)
			}
		}
		scanAll(test.fixed+test.moving, func(cursor uint64, visit func(string)) uint64 {
			visits := 0
			cursor = db.Scan(w, cursor, test.count, func(e entry.Entry) { visit(string(e.Key())); visits++ })
			if visits > test.count+2 || cursor > math.MaxInt32 { // one overridden name may exceed count, or two that tie
				t.Errorf("%+v: %d visits, and then cursor %d", test, visits, cursor)
			}
			return cursor
		})
		scanAll(test.moving, func(cursor uint64, visit func(string)) uint64 {
			return db.ScanBlessed(w, cursor, test.count, visit)
		})
	}
}

// TestScanAmongOverridesOfAnotherDatabase checks that such overrides prolong a scan only if there are many.
func TestScanAmongOverridesOfAnotherDatabase(t *testing.T) {
	for keys, wantOneCall := range map[int]bool{100: true, 4 * maxOptionalOverrides: false} {
		s, w := newSpace(t, 4, 2)
		for i := range keys {
			moveKey(w, s.DB(1), strconv.Itoa(i), 0)
		}
		w.Enter()
		calls := 0
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			cursor = s.DB(0).Scan(w, cursor, 1, func(entry.Entry) { t.Error("the database is not empty") })
			calls++
		}
		w.Leave()
		if (calls == 1) != wantOneCall || calls > 4 {
			t.Errorf("%d keys: %d calls", keys, calls)
		}
	}
}
