package keyspace

import (
	"strconv"
	"testing"
)

// TestStaging fills a staging keyspace and then either swaps it in or discards it.
func TestStaging(t *testing.T) {
	s, w := newSpace(t, 4, 2)
	fill := func(s *Space, w *Worker, from, to int) {
		for i := from; i < to; i++ {
			k := s.Key([]byte(strconv.Itoa(i)))
			on(w, s.DB(1), func() { s.DB(1).SetInteger(w, k, int64(i), 1<<50) }, k)
		}
	}
	fill(s, w, 0, 1000)
	for _, takes := range []bool{false, true} {
		var staging *Space
		exclusively(w, func() {
			var err error
			if staging, err = s.NewStaging(); err != nil {
				t.Fatal(err)
			}
		})
		fill(staging, staging.NewWorker(), 500, 3000)
		want := 1000
		if takes {
			want = 2500
			exclusively(w, func() { s.ReplaceWith(w, staging) })
		} else {
			staging.Discard()
		}
		w.Enter()
		if n, m := s.DB(1).Len(), s.DB(1).Volatile(w); n != want || m != want {
			t.Errorf("%d keys, %d of them with an expiry, want %d", n, m, want)
		}
		w.Leave()
		exclusively(w, func() {
			if err := audit(s); err != nil {
				t.Error(err)
			}
		})
	}
	fill(s, w, 0, 4000)
}

// TestStagingWithTrash checks that values queued for freeing in a staging keyspace are freed after the replacement.
func TestStagingWithTrash(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	var staging *Space
	exclusively(w, func() {
		var err error
		if staging, err = s.NewStaging(); err != nil {
			t.Fatal(err)
		}
	})
	k, filler := staging.Key([]byte("large")), staging.NewWorker()
	bigHash(staging, filler, staging.DB(0), k, 1000)
	on(filler, staging.DB(0), func() { staging.DB(0).Delete(filler, k, true) }, k)
	exclusively(w, func() { s.ReplaceWith(w, staging) })
	if n := s.LazyFreePending(); n != 1 {
		t.Errorf("%d values wait to be freed, want 1", n)
	}
	s.FreeTrash(w)
	if n, pending := s.UsedMemory(), s.LazyFreePending(); n != 0 || pending != 0 {
		t.Errorf("%d bytes in use and %d values pending after everything was freed", n, pending)
	}
}

// TestLocalExpiry checks that a writable replica deletes only the keys whose expiry its own clients have set.
func TestLocalExpiry(t *testing.T) {
	s, w := newSpace(t, 2, 1)
	exclusively(w, func() {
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
			t.Errorf("%s exists = %v", name, !exists)
		}
	}
	exclusively(w, func() {
		if n := s.LocalExpiries(w); n != 1 {
			t.Errorf("got %d tracked keys, want 1", n)
		}
		s.SetLocalExpiry(false)
	})
	s.ExpireLocal(w)
}
