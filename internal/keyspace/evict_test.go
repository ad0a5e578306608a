package keyspace

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
)

// ranked creates n keys, which a policy should evict in the order 0 to n-1. Every second key has an expiry, and a name
// that begins with v.
func ranked(s *Space, w *Worker, db *DB, n int) {
	for i := range n {
		name, expiry := "k:"+strconv.Itoa(i), NoExpiry
		if i%2 == 1 {
			name, expiry = "v:"+strconv.Itoa(i), w.Now+1_000_000+int64(i)*1000
		}
		k := s.Key([]byte(name))
		on(w, db, func() {
			e := db.SetInteger(w, k, 1, expiry)
			if s.lfu {
				w.SetFrequency(e, uint8(i*250/n))
			} else {
				w.SetIdle(e, int64(n-i)*10)
			}
		}, k)
	}
}

// evict removes count keys and returns the ranks of the victims.
func evict(t *testing.T, s *Space, w *Worker, count int) (ranks []int, volatile int) {
	t.Helper()
	s.Hooks.Notify = func(_ *Worker, class config.NotifyFlags, event string, _ int, key []byte) {
		if class != config.NotifyEvicted || event != "evicted" {
			t.Errorf("event %s", event)
		}
		kind, rank, _ := strings.Cut(string(key), ":")
		n, err := strconv.Atoi(rank)
		if err != nil {
			t.Error(err)
		}
		ranks = append(ranks, n)
		if kind == "v" {
			volatile++
		}
	}
	w.Enter()
	reached := s.Evict(w, func() int64 { return int64(count - len(ranks)) })
	w.Leave()
	s.Hooks.Notify = nil
	if reached != (len(ranks) == count) || w.Stats.Evicted != int64(len(ranks)) {
		t.Errorf("Evict = %v after evicting %d of %d keys; statistics count %d", reached, len(ranks), count, w.Stats.Evicted)
	}
	return ranks, volatile
}

func TestEviction(t *testing.T) {
	const n = 2000
	for _, policy := range []config.EvictionPolicy{config.AllKeysLRU, config.AllKeysLFU, config.AllKeysRandom,
		config.VolatileLRU, config.VolatileLFU, config.VolatileTTL, config.VolatileRandom} {
		t.Run(policy.String(), func(t *testing.T) {
			s, w := newSpace(t, 4, 2)
			s.cfg.MaxmemoryPolicy = policy
			s.ConfigChanged()
			ranked(s, w, s.DB(1), n)
			ranks, volatile := evict(t, s, w, n/10)
			if len(ranks) != n/10 {
				t.Fatalf("%d victims, want %d", len(ranks), n/10)
			}
			if all := policy&config.EvictAllKeys != 0; all == (volatile == len(ranks)) {
				t.Errorf("%d of %d victims have an expiry", volatile, len(ranks))
			}
			mean := 0.0
			for _, r := range ranks {
				mean += float64(r) / float64(len(ranks)) / n
			}
			// The mean rank is 0.05 for a perfect choice, 0.1 among volatile keys only, and 0.5 for a random choice.
			switch random := policy == config.AllKeysRandom || policy == config.VolatileRandom; {
			case random && (mean < 0.4 || mean > 0.6), !random && mean > 0.25:
				t.Errorf("the victims' mean rank is %.2f", mean)
			}
			if err := audit(s); err != nil {
				t.Fatal(err)
			}
			// All eligible keys are evicted, and no others. After that there is no victim.
			left, _ := evict(t, s, s.NewWorker(), n)
			if (policy&config.EvictAllKeys != 0 && len(left) != n-n/10) || (policy&config.EvictAllKeys == 0 && len(left) != n/2-n/10) {
				t.Errorf("%d keys were removed in total", len(left))
			}
		})
	}
}

// TestEvictionOfFewKeys checks that the choice is perfect if the sample covers all keys, however they are distributed.
func TestEvictionOfFewKeys(t *testing.T) {
	const n = 50
	s, w := newSpace(t, 4, 2)
	s.cfg.MaxmemoryPolicy, s.cfg.MaxmemorySamples = config.AllKeysLRU, 64
	s.ConfigChanged()
	ranked(s, w, s.DB(1), n)
	ranks, _ := evict(t, s, w, n/2)
	slices.Sort(ranks)
	for want, rank := range ranks {
		if rank != want {
			t.Fatalf("the victims' ranks are %d", ranks)
		}
	}
}

func TestNoEviction(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	ranked(s, w, s.DB(0), 10)
	if ranks, _ := evict(t, s, w, 3); len(ranks) != 0 {
		t.Errorf("%d keys were evicted under noeviction", len(ranks))
	}
	if ranks, _ := evict(t, s, w, 0); len(ranks) != 0 {
		t.Errorf("%d keys were evicted although memory was sufficient", len(ranks))
	}
}

// entryOf creates a key and returns its entry.
func entryOf(s *Space, w *Worker) entry.Entry {
	k := s.Key([]byte("k"))
	on(w, s.DB(0), func() { s.DB(0).SetInteger(w, k, 1, NoExpiry) }, k)
	return s.DB(0).Peek(k)
}

func TestLRUClock(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	e := entryOf(s, w)
	for _, seconds := range []int64{0, 1, 100, 1 << 20, 1<<24 - 1} {
		start := w.Now
		w.Now += seconds * 1000
		if got := w.IdleSeconds(e); got != seconds {
			t.Errorf("idle %d s, want %d", got, seconds)
		}
		w.touch(e)
		if got := w.IdleSeconds(e); got != 0 {
			t.Errorf("idle %d s after it was used", got)
		}
		w.SetIdle(e, seconds)
		if got := w.IdleSeconds(e); got != seconds {
			t.Errorf("SetIdle(%d) reads back as %d", seconds, got)
		}
		w.Now = start
		w.touch(e)
	}
	k := s.Key([]byte("k"))
	w.Now += 5000
	on(w, s.DB(0), func() {
		s.DB(0).Lookup(w, k, NoTouch)
		if w.IdleSeconds(e) != 5 {
			t.Error("a lookup with NoTouch updated the access clock")
		}
		s.DB(0).Read(w, k)
		if w.IdleSeconds(e) != 0 {
			t.Error("a read did not update the access clock")
		}
		s.cfg.MaxmemoryPolicy = config.AllKeysLRM
		s.ConfigChanged()
		w.Now += 5000
		s.DB(0).Read(w, k)
		if w.IdleSeconds(e) != 5 {
			t.Error("with allkeys-lrm, a read updated the access clock")
		}
		s.DB(0).Write(w, k)
		if w.IdleSeconds(e) != 0 {
			t.Error("with allkeys-lrm, a write did not update the access clock")
		}
	}, k)
}

func TestLFUClock(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	s.cfg.MaxmemoryPolicy = config.AllKeysLFU
	s.ConfigChanged()
	e := entryOf(s, w)
	if f := w.Frequency(e); f != lfuInitial {
		t.Fatalf("a new key has frequency %d", f)
	}
	w.Rng = rand.New(rand.NewPCG(1, 2)) // without a fixed seed, one run in a few hundred would be outside the limits
	// With a factor of 10, Redis documents a counter of 10 after 100 hits, 18 after 1000, and 142 after 100000.
	for _, c := range []struct{ hits, lower, upper int }{{100, 6, 15}, {1000, 13, 26}, {100_000, 120, 165}} {
		for w.SetFrequency(e, lfuInitial); c.hits > 0; c.hits-- {
			w.touch(e)
		}
		if f := w.Frequency(e); f < c.lower || f > c.upper {
			t.Errorf("frequency %d, want %d to %d", f, c.lower, c.upper)
		}
	}
	w.SetFrequency(e, 255)
	w.touch(e)
	if w.Frequency(e) != 255 {
		t.Errorf("the counter exceeded its maximum: %d", w.Frequency(e))
	}
	start := w.Now
	for _, c := range []struct{ minutes, decay, want int }{{0, 1, 255}, {1, 1, 254}, {100, 1, 155}, {1000, 1, 0}, {100, 10, 245}, {1000, 0, 255}} {
		s.cfg.LfuDecayTime = c.decay
		w.Now = start + int64(c.minutes)*60_000
		if f := w.Frequency(e); f != c.want {
			t.Errorf("after %d minutes with decay time %d: %d, want %d", c.minutes, c.decay, f, c.want)
		}
	}
	s.cfg.LfuDecayTime = 1
	w.Now = start
	k := s.Key([]byte("k"))
	on(w, s.DB(0), func() { e = s.DB(0).SetString(w, k, []byte("another"), NoExpiry) }, k)
	if f := w.Frequency(e); f != 255 {
		t.Errorf("a key that is overwritten has frequency %d, want to keep 255", f)
	}
}

// TestVictimBecomesIneligible persists or blesses a key between its selection and its eviction.
func TestVictimBecomesIneligible(t *testing.T) {
	for what, spare := range map[string]func(db *DB, w *Worker, k Key){
		"PERSIST": func(db *DB, w *Worker, k Key) { db.Persist(w, k, db.Write(w, k)) },
		"BLESS":   func(db *DB, w *Worker, k Key) { db.Bless(w, k, true) },
	} {
		for _, policy := range []config.EvictionPolicy{config.VolatileLRU, config.VolatileRandom} {
			s, w := newSpace(t, 1, 1)
			fillVolatile(s, w, "k", 1, func(int) int64 { return w.Now + 1000 })
			w.Enter()
			db, name := s.selectVictim(w, policy)
			w.Leave()
			k := s.Key(name).Clone()
			on(w, db, func() { spare(db, w, k) }, k)
			w.Enter()
			db.evict(w, k, policy)
			w.Leave()
			if db.Peek(k).IsNil() || w.Stats.Evicted != 0 {
				t.Errorf("%s, %s: the key is gone", what, policy)
			}
		}
	}
}

// A key's chance of being evicted must not depend on its slot. The node has a third of the slots, and half of its keys
// share a hash tag.
func TestEvictionInCluster(t *testing.T) {
	const keys, victims, slots = 40_000, 4000, ClusterSlots / 3
	for _, policy := range []config.EvictionPolicy{
		config.AllKeysLRU, config.AllKeysRandom, config.VolatileTTL, config.VolatileRandom,
	} {
		t.Run(policy.String(), func(t *testing.T) {
			w, db := newClusterDB(t)
			s := db.s
			s.cfg.MaxmemoryPolicy = policy
			s.ConfigChanged()
			w.Rng = rand.New(rand.NewPCG(1, 2))
			for i := 0; db.Len() < keys; i++ {
				name := strconv.Itoa(i)
				if db.Len() < keys/2 {
					name += "{b}"
				}
				withLockedKey(w, db, name, func(k Key) {
					if s.SlotOf(k) < slots {
						db.SetInteger(w, k, 1, w.Now+1_000_000+w.Rng.Int64N(1_000_000))
						w.SetIdle(db.Peek(k), w.Rng.Int64N(1_000_000))
					}
				})
			}
			tagged, inFirstTenth := 0, 0
			s.Hooks.Notify = func(_ *Worker, _ config.NotifyFlags, _ string, _ int, key []byte) {
				if strings.HasSuffix(string(key), "{b}") {
					tagged++
				} else if s.SlotOf(s.Key(key)) < slots/10 {
					inFirstTenth++
				}
			}
			s.Evict(w, func() int64 { return victims - w.Stats.Evicted })
			if tagged < victims*4/10 || tagged > victims*6/10 || inFirstTenth > victims/10 {
				t.Errorf("of %d victims, %d have the tag and %d are in the first tenth of the slots",
					victims, tagged, inFirstTenth)
			}
		})
	}
}

// addKeys creates the keys prefix0, prefix1 and so on.
func addKeys(w *Worker, db *DB, prefix string, n int, blessed bool) {
	for i := range n {
		withLockedKey(w, db, prefix+strconv.Itoa(i), func(k Key) {
			db.SetInteger(w, k, 1, NoExpiry)
			db.Bless(w, k, blessed)
		})
	}
}

func TestEvictionPassesOverBlessedSlot(t *testing.T) {
	for _, policy := range []config.EvictionPolicy{config.AllKeysLRU, config.AllKeysRandom} {
		w, db := newClusterDB(t)
		db.s.cfg.MaxmemoryPolicy = policy
		addKeys(w, db, "{a}", 20_000, true)
		addKeys(w, db, "cache:", 10, false)
		db.s.Evict(w, func() int64 { return 1 })
		if w.Stats.Evicted != 10 {
			t.Errorf("%s has evicted %d of 10 keys", policy, w.Stats.Evicted)
		}
	}
}

// Every command repeats the search while memory is short, so it must not visit all slots.
func TestSearchAmongBlessedKeysIsBounded(t *testing.T) {
	for _, policy := range []config.EvictionPolicy{config.AllKeysLRU, config.AllKeysRandom} {
		w, db := newClusterDB(t)
		db.s.cfg.MaxmemoryPolicy = policy
		addKeys(w, db, "", 10_000, true)
		visits := 0
		db.s.Hidden = func(int) bool {
			visits++
			return false
		}
		db.s.Evict(w, func() int64 { return 1 })
		if visits > 1000 {
			t.Errorf("%s has visited %d slots", policy, visits)
		}
	}
}

// The pool can outlive a migration, and then name keys that are being imported again.
func TestCandidateInHiddenSlotIsNotEvicted(t *testing.T) {
	w, db := newClusterDB(t)
	db.s.cfg.MaxmemoryPolicy = config.AllKeysLRU
	addKeys(w, db, "{a}", 10, false)
	db.s.sample(w, config.AllKeysLRU)
	db.s.Hidden = func(int) bool { return true }
	db.s.Evict(w, func() int64 { return 1 })
	if w.Stats.Evicted != 0 {
		t.Errorf("%d hidden keys were evicted", w.Stats.Evicted)
	}
}

// A caller reports no excess once its time is up, which a search among blessed keys can bring about.
func TestFruitlessSearchDoesNotExtendMargin(t *testing.T) {
	for _, policy := range []config.EvictionPolicy{config.AllKeysLRU, config.AllKeysRandom} {
		w, db := newClusterDB(t)
		db.s.cfg.MaxmemoryPolicy, db.s.cfg.Maxmemory = policy, 1000
		addKeys(w, db, "", 100, true)
		fits := db.s.Evict(w, func() int64 {
			if w.pool.sawBlessed {
				return 0
			}
			return 251
		})
		if fits {
			t.Errorf("%s has accepted more than a quarter above maxmemory", policy)
		}
	}
}
