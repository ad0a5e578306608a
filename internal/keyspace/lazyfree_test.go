package keyspace

import (
	"strconv"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// bigHash sets k to a hash of n fields.
func bigHash(s *Space, w *Worker, db *DB, k Key, n int) {
	on(w, db, func() {
		a := db.Arena(k)
		h := types.HashOf(a, db.Add(w, k, entry.Hash, entry.Listpack, types.NewHash(a)))
		for i := range n {
			h.Set([]byte("field:"+strconv.Itoa(i)), []byte("value"), limits)
		}
	}, k)
}

// FreeTrash frees everything that was discarded.
func (s *Space) FreeTrash(w *Worker) { s.drainFreeQueues(w, nil) }

// TestLazyFree checks that large values and flushed databases are freed in small steps, and completely.
func TestLazyFree(t *testing.T) {
	for name, drop := range map[string]func(s *Space, w *Worker){
		"delete": func(s *Space, w *Worker) {
			for i := range 3 {
				k := s.Key([]byte(strconv.Itoa(i)))
				on(w, s.DB(0), func() { s.DB(0).Delete(w, k, true) }, k)
			}
		},
		"flush": func(s *Space, w *Worker) {
			exclusively(w, func() {
				if n := s.Flush(w, s.DB(0), true); n != 3003 {
					t.Errorf("Flush: %d keys", n)
				}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, w := newSpace(t, 1, 2)
			bigHash(s, w, s.DB(1), s.Key([]byte("stays")), 100)
			before := s.UsedMemory()
			want, fields := int64(3), 10_000
			for i := range 3 {
				bigHash(s, w, s.DB(0), s.Key([]byte(strconv.Itoa(i))), fields)
			}
			if name == "flush" {
				want = 3003
				fillVolatile(s, w, "k", 3000, func(int) int64 { return NoExpiry })
			}
			drop(s, w)
			if n := s.DB(0).partitions[0].keys.Len(); n != 0 || s.LazyFreePending() != want {
				t.Errorf("%d keys left, %d objects pending, want %d", n, s.LazyFreePending(), want)
			}
			limit := 0
			for more := true; more; {
				used := s.UsedMemory()
				more = s.freeStep(w, 0)
				if freed := used - s.UsedMemory(); freed > lazyStep*100 {
					t.Errorf("one step freed %d bytes", freed)
				}
				limit++
				if limit > 2*(3*fields+3003)/lazyStep+10 {
					t.Fatal("too many steps")
				}
				if limit%16 == 0 {
					if err := audit(s); err != nil {
						t.Fatal(err)
					}
				}
			}
			if s.UsedMemory() != before || s.LazyFreePending() != 0 || w.Stats.LazyFreed != want {
				t.Errorf("%d bytes, before %d; %d pending, %d freed", s.UsedMemory(), before, s.LazyFreePending(), w.Stats.LazyFreed)
			}
			if err := audit(s); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestDeletionOfHugeValue checks that a huge value is freed in the background even without the lazy option, except when
// it is evicted.
func TestDeletionOfHugeValue(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	db, k := s.DB(0), s.Key([]byte("k"))
	bigHash(s, w, db, k, 2*forcedLazyFreeThreshold)
	on(w, db, func() { db.Delete(w, k, false) }, k)
	if s.LazyFreePending() != 1 {
		t.Error("the value was freed synchronously")
	}
	s.FreeTrash(w)
	if s.UsedMemory() != 0 || s.LazyFreePending() != 0 || w.Stats.LazyFreed != 0 {
		t.Errorf("%d bytes still allocated, %d values pending, %+v", s.UsedMemory(), s.LazyFreePending(), w.Stats)
	}
	bigHash(s, w, db, k, 2*forcedLazyFreeThreshold)
	w.Enter()
	db.evict(w, k, config.AllKeysRandom)
	w.Leave()
	if s.UsedMemory() != 0 {
		t.Error("an evicted value is still there")
	}
}

// TestTrashIsBounded checks that discarded values do not accumulate without limit if background freeing cannot get the
// stripe's lock.
func TestTrashIsBounded(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	k := s.Key([]byte("k"))
	for range 3 * maxFreeQueueLen {
		bigHash(s, w, s.DB(0), k, 1000)
		on(w, s.DB(0), func() { s.DB(0).Delete(w, k, true) }, k)
	}
	if n := s.LazyFreePending(); n != maxFreeQueueLen {
		t.Errorf("got %d pending values, want %d", n, maxFreeQueueLen)
	}
	s.FreeTrash(w)
	if s.UsedMemory() != 0 {
		t.Errorf("%d bytes are left", s.UsedMemory())
	}
}

// TestFreeInBackground checks that discarding a value wakes the background goroutine.
func TestFreeInBackground(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		s.FreeInBackground(stop)
	}()
	k := s.Key([]byte("k"))
	bigHash(s, w, s.DB(0), k, 5000)
	on(w, s.DB(0), func() { s.DB(0).Delete(w, k, true) }, k)
	for s.LazyFreePending() != 0 {
		w.Enter()
		w.Leave()
	}
	close(stop)
	<-done
	if n := s.UsedMemory(); n != 0 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestFlushKeepsArenas checks that a flush replaces the arenas only if there is much data, no other database has keys,
// and there is enough address space.
func TestFlushKeepsArenas(t *testing.T) {
	for _, c := range []struct {
		much, others, cramped, kept bool
	}{{kept: true}, {much: true}, {much: true, others: true, kept: true}, {much: true, cramped: true, kept: true}} {
		s, w := newSpace(t, 2, 2)
		if c.cramped {
			s.options.stripeSize = 1 << 60
		}
		fillVolatile(s, w, "k", 100, func(i int) int64 { return w.Now + int64(i) })
		if k := s.Key([]byte("k")); c.others {
			on(w, s.DB(1), func() { s.DB(1).SetInteger(w, k, 1, NoExpiry) }, k)
		}
		flush := func() {
			if n := s.Flush(w, s.DB(0), false); n != 100 {
				t.Errorf("%+v: Flush returned %d", c, n)
			}
		}
		before := s.stripes[0].a
		exclusively(w, func() {
			if c.much {
				withMuchData(s, flush)
			} else {
				flush()
			}
		})
		if kept := s.stripes[0].a == before; kept != c.kept {
			t.Errorf("%+v: arenas retained = %v", c, kept)
		}
		if used := s.UsedMemory(); (used != 0) != c.others {
			t.Errorf("%+v: %d bytes are in use", c, used)
		}
		if err := audit(s); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
