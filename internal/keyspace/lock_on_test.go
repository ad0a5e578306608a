//go:build invariants

package keyspace

import (
	"strings"
	"testing"
)

func TestLockRulesAreChecked(t *testing.T) {
	expectPanic := func(words string, f func(s *Space, w *Worker)) {
		t.Helper()
		s, w := newSpace(t, 4, 1)
		defer func() {
			t.Helper()
			if msg, _ := recover().(string); !strings.Contains(msg, words) {
				t.Errorf("panic = %q, want %q", msg, words)
			}
		}()
		f(s, w)
	}
	key := func(s *Space) Key { return s.Key([]byte("k")) }
	expectPanic("outside the gate", func(_ *Space, w *Worker) { w.LockStripe(0) })
	expectPanic("out of order", func(_ *Space, w *Worker) { w.Enter(); w.LockStripe(2); w.LockStripe(3) })
	expectPanic("is locked after", func(s *Space, w *Worker) { w.Enter(); w.Lock(s.DB(0), []Key{key(s)}); w.lock(0); w.lock(0) })
	expectPanic("leaves the gate", func(_ *Space, w *Worker) { w.Enter(); w.LockStripe(1); w.Leave() })
	expectPanic("without its lock", func(s *Space, w *Worker) { w.Enter(); s.DB(0).Read(w, key(s)) })
	expectPanic("without its lock", func(s *Space, w *Worker) { w.Enter(); s.DB(0).Write(w, key(s)) })
	expectPanic("without its lock", func(s *Space, w *Worker) { w.Enter(); s.DB(0).SetInteger(w, key(s), 1, NoExpiry) })
	expectPanic("without its lock", func(s *Space, w *Worker) { w.Enter(); s.DB(0).Delete(w, key(s), false) })
}
