package keyspace

import (
	"testing"
	"time"
)

// TestPurge checks that freed memory stays mapped until it is purged, by a worker outside the gate, inside it, or
// holding it exclusively.
func TestPurge(t *testing.T) {
	for name, purge := range map[string]func(s *Space, w *Worker){
		"in turns": func(s *Space, w *Worker) { purgeUntilDone(s, w, time.Hour) },
		"no time":  func(s *Space, w *Worker) { purgeUntilDone(s, w, 0) },
		"inside":   func(s *Space, w *Worker) { w.Enter(); s.PurgeAll(w); w.Leave() },
		"closed":   func(s *Space, w *Worker) { exclusively(w, func() { s.PurgeAll(w) }) },
	} {
		t.Run(name, func(t *testing.T) {
			s, w := newSpace(t, 4, 1)
			k := s.Key([]byte("k"))
			bigHash(s, w, s.DB(0), k, 100_000)
			full := s.mappedNow(w)
			on(w, s.DB(0), func() { s.DB(0).Delete(w, k, false) }, k)
			s.FreeTrash(w)
			if n := s.mappedNow(w); n < full/2 {
				t.Errorf("%d of %d bytes are mapped before the purge", n, full)
			}
			purge(s, w)
			if n := s.mappedNow(w); n > full/2 {
				t.Errorf("%d of %d bytes are mapped after the purge", n, full)
			}
		})
	}
}

// purgeUntilDone calls Purge until nothing is left. The first call only measures the free memory.
func purgeUntilDone(s *Space, w *Worker, budget time.Duration) {
	s.Purge(w, budget)
	for before, now := int64(-1), s.mappedNow(w); before != now; before, now = now, s.mappedNow(w) {
		s.Purge(w, budget)
	}
}

func (s *Space) mappedNow(w *Worker) (n int64) {
	exclusively(w, func() { n = s.MappedMemory(w) })
	return n
}
