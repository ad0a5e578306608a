package keyspace

import (
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// TestBlessedKeysStay evicts every eligible key from a database in which most keys are blessed.
func TestBlessedKeysStay(t *testing.T) {
	const n = 400
	for _, policy := range []config.EvictionPolicy{config.AllKeysLRU, config.AllKeysRandom, config.VolatileTTL} {
		t.Run(policy.String(), func(t *testing.T) {
			s, w := newSpace(t, 4, 2)
			s.cfg.MaxmemoryPolicy, s.cfg.Maxmemory = policy, 1000
			s.ConfigChanged()
			db := s.DB(1)
			ranked(s, w, db, n)
			w.Enter()
			db.Each(w, func(e entry.Entry) bool {
				if !strings.HasSuffix(string(e.Key()), "5") {
					db.Bless(w, s.Key(e.Key()), true)
				}
				return true
			})
			blessed := s.CountBlessed(w)
			w.Leave()
			victims := 0
			s.Hooks.Notify = func(_ *Worker, _ config.NotifyFlags, _ string, _ int, key []byte) {
				if !strings.HasSuffix(string(key), "5") {
					t.Errorf("%s was evicted", key)
				}
				victims++
			}
			w.Enter()
			defer w.Leave()
			if !s.Evict(w, func() int64 { return 250 }) || victims < n/20 {
				t.Errorf("%d victims; exceeding maxmemory by a quarter should be allowed", victims)
			}
			if s.Evict(w, func() int64 { return 251 }) || s.CountBlessed(w) != blessed {
				t.Errorf("the overshoot limit was not enforced; %d keys are blessed, previously %d", s.CountBlessed(w), blessed)
			}
		})
	}
}

// TestBlessingFollowsTheKey moves, swaps, overwrites and deletes blessed keys.
func TestBlessingFollowsTheKey(t *testing.T) {
	s, w := newSpace(t, 4, 3)
	k, other := s.Key([]byte("k")), s.Key([]byte("other"))
	a, b := s.DB(0), s.DB(1)
	want := func(what string, db *DB, k Key, blessed bool, all int) {
		t.Helper()
		if db.Blessed(k) != blessed || countBlessedUnlocked(s) != all {
			t.Errorf("%s: blessed: %t, in all %d", what, db.Blessed(k), countBlessedUnlocked(s))
		}
	}
	on(w, a, func() {
		a.SetInteger(w, k, 1, NoExpiry)
		if !a.Bless(w, k, true) || a.Bless(w, k, true) {
			t.Error("only the first Bless should report a change")
		}
		a.SetString(w, k, []byte(strings.Repeat("x", 9000)), NoExpiry)
		want("overwritten", a, k, true, 1)
		a.Transfer(w, k, b, other)
		want("moved away", a, k, false, 1)
	}, k, other)
	want("moved", b, other, true, 1)
	w.CloseGate()
	s.Swap(w, a, b)
	w.OpenAndLeave()
	want("swapped", a, other, true, 1)
	on(w, a, func() {
		a.Copy(w, other, b, k)
		want("copied", b, k, false, 1)
		a.Delete(w, other, false)
		a.SetInteger(w, other, 1, NoExpiry)
		want("made again", a, other, false, 0)
		a.Bless(w, other, true)
	}, k, other)
	seen := ""
	w.Enter()
	defer w.Leave()
	if next := a.ScanBlessed(w, 0, 10, func(name string) { seen += name }); next != 0 || seen != "other" {
		t.Errorf("scanned %q, then %d", seen, next)
	}
}

// countBlessedUnlocked is like Space.CountBlessed, for a test that may hold stripe locks.
func countBlessedUnlocked(s *Space) (n int) {
	for _, db := range s.dbs {
		for i := range db.counts {
			n += db.counts[i].blessed
		}
	}
	return n
}
