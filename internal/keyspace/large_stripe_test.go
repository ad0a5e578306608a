//go:build !race

package keyspace

import (
	"math/rand/v2"
	"testing"
	"time"

	"vermilion/internal/base/invariants"
	"vermilion/internal/config"
	"vermilion/internal/storage/arena"
)

// TestLargeStripe checks that with stripe-max-size, values of all types can be stored beyond the first 32 GiB of a
// stripe.
func TestLargeStripe(t *testing.T) {
	if invariants.Enabled {
		t.Skip("this build fills all memory that it allocates")
	}
	cfg := config.Defaults()
	cfg.StripeMaxSize = 64 << 30
	s, err := New(Options{Databases: 1, Stripes: 1, Config: cfg})
	// the arenas of earlier tests may still be mapped
	for end := time.Now().Add(time.Minute); err != nil; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(err)
		}
		s, err = New(Options{Databases: 1, Stripes: 1, Config: cfg})
	}
	defer func() {
		release(t, s)
		if err := arena.Widen(0); err != nil {
			t.Error(err)
		}
	}()
	w, db, a := s.NewWorker(), s.DB(0), s.stripes[0].a
	var buf []arena.Ref
	for range 10 { // 40 GiB, which are never touched
		buf = append(buf, a.Alloc(4<<30))
	}
	rng, to := rand.New(rand.NewPCG(1, 1)), s.Key([]byte("copy"))
	for _, kind := range bigKinds {
		k := s.Key([]byte(kind.String()))
		on(w, db, func() {
			makeBig(w, db, k, kind, rng)
			want := valueOf(db, k, db.Peek(k))
			db.Copy(w, k, db, to)
			db.Delete(w, k, false)
			if got := valueOf(db, to, db.Peek(to)); !sameValue(got, want) {
				t.Errorf("the copy is %v, want %v", got, want)
			}
			db.Delete(w, to, false)
		}, k, to)
	}
	for _, r := range buf {
		a.Free(r)
	}
	if err := audit(s); err != nil {
		t.Error(err)
	}
}
