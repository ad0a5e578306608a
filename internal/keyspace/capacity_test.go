package keyspace

import "testing"

// A flush replaces the arenas, and the new ones must have the limit too.
func TestStripeLimitSurvivesFlush(t *testing.T) {
	const limit = 256 << 10 // under the race detector, a large value would be allocated outside the arena
	s, w := newSpace(t, 1, 1)
	fits := func() (ok bool) {
		db, k := s.DB(0), s.Key([]byte("k"))
		on(w, db, func() { ok = db.HasCapacity(k, limit) }, k)
		return ok
	}
	if !fits() {
		t.Fatal("the value does not fit without a limit")
	}
	s.LimitStripes(limit)
	exclusively(w, func() { withMuchData(s, func() { s.FlushAll(w, false) }) })
	if fits() {
		t.Error("the limit is gone after a flush")
	}
}
