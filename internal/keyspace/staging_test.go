package keyspace

import (
	"strconv"
	"testing"
)

// TestTwin fills a second keyspace and lets it take the place of the first, or not.
func TestTwin(t *testing.T) {
	s, w := newSpace(t, 4, 2)
	fill := func(s *Space, w *Worker, from, to int) {
		for i := from; i < to; i++ {
			k := s.Key([]byte(strconv.Itoa(i)))
			on(w, s.DB(1), func() { s.DB(1).SetInteger(w, k, int64(i), 1<<50) }, k)
		}
	}
	fill(s, w, 0, 1000)
	for _, takes := range []bool{false, true} {
		var twin *Space
		closed(w, func() {
			var err error
			if twin, err = s.NewStaging(); err != nil {
				t.Fatal(err)
			}
		})
		fill(twin, twin.NewWorker(), 500, 3000)
		want := 1000
		if takes {
			want = 2500
			closed(w, func() { s.ReplaceWith(w, twin) })
		} else {
			twin.Discard()
		}
		w.Enter()
		if n, m := s.DB(1).Len(w), s.DB(1).Volatile(w); n != want || m != want {
			t.Errorf("%d keys, %d of them with an expiry, want %d", n, m, want)
		}
		w.Leave()
		closed(w, func() {
			if err := audit(s); err != nil {
				t.Error(err)
			}
		})
	}
	fill(s, w, 0, 4000)
}

// TestTwinWithTrash: what waits to be freed in a twin that takes over is freed afterwards.
func TestTwinWithTrash(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	var twin *Space
	closed(w, func() {
		var err error
		if twin, err = s.NewStaging(); err != nil {
			t.Fatal(err)
		}
	})
	k, filler := twin.Key([]byte("large")), twin.NewWorker()
	bigHash(twin, filler, twin.DB(0), k, 1000)
	on(filler, twin.DB(0), func() { twin.DB(0).Delete(filler, k, true) }, k)
	closed(w, func() { s.ReplaceWith(w, twin) })
	if n := s.LazyFreePending(); n != 1 {
		t.Errorf("%d values wait to be freed, want 1", n)
	}
	s.FreeTrash(w)
	if n, pending := s.UsedMemory(), s.LazyFreePending(); n != 0 || pending != 0 {
		t.Errorf("%d bytes in use and %d values pending after everything was freed", n, pending)
	}
}

// TestOwnExpiry: a replica removes those keys that its own clients let expire, and no others.
func TestOwnExpiry(t *testing.T) {
	s, w := newSpace(t, 2, 1)
	closed(w, func() {
		s.SetExpiryMode(ExpireHide)
		s.SetLocalExpiry(true)
	})
	db := s.DB(0)
	set := func(name string, expiry int64) {
		k := s.Key([]byte(name))
		on(w, db, func() { db.SetInteger(w, k, 1, expiry) }, k)
	}
	set("own", 1)
	set("later", 1<<50)
	set("for ever", NoExpiry)
	w.FromMaster = true
	set("the master's", 1)
	w.FromMaster = false
	s.ExpireLocal(w)
	for name, exists := range map[string]bool{"own": false, "later": true, "for ever": true, "the master's": true} {
		if db.Peek(s.Key([]byte(name))).IsNil() == exists {
			t.Errorf("%s is there: %v", name, !exists)
		}
	}
	closed(w, func() {
		if n := s.LocalExpiries(); n != 1 {
			t.Errorf("%d keys are remembered, want 1", n)
		}
		s.SetLocalExpiry(false)
	})
	s.ExpireLocal(w)
}
