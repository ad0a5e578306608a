package keyspace

import (
	"testing"
	"time"
)

// TestTimeNeverGoesBack checks that a worker which has read the clock early gets the time of the worker that locked the
// key before it, however each of them locks it.
func TestTimeNeverGoesBack(t *testing.T) {
	s, _ := newSpace(t, 4, 1)
	db, k := s.DB(0), s.Key([]byte("k"))
	lockers := map[string]func(w *Worker, f func()){
		"key":  func(w *Worker, f func()) { on(w, db, f, k) },
		"keys": func(w *Worker, f func()) { on(w, db, f, s.Key([]byte("a")), k, s.Key([]byte("b"))) },
		"gate": exclusively,
	}
	for first, lockFirst := range lockers {
		for second, lockSecond := range lockers {
			for _, wait := range []time.Duration{time.Microsecond, 5 * time.Millisecond, time.Minute} {
				early, late := s.NewWorker(), s.NewWorker()
				late.ReadClock()
				early.AdvanceTime(late.NowMicros() - wait.Microseconds())
				lockFirst(late, func() {})
				lockSecond(early, func() {})
				if early.NowMicros() < late.NowMicros() || early.Now < late.Now {
					t.Errorf("%s, then %s after %v: the time went from %d back to %d",
						first, second, wait, late.NowMicros(), early.NowMicros())
				}
			}
		}
	}
}

// TestTimeFollowsClockStep checks that time does not stall after a wrong system clock has been corrected.
func TestTimeFollowsClockStep(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	db, k := s.DB(0), s.Key([]byte("k"))
	s.SetClockOffset(24 * time.Hour)
	w.Exclusively(func() {})
	s.SetClockOffset(0)
	for _, worker := range []*Worker{w, s.NewWorker()} {
		worker.ReadClock()
		on(worker, db, func() {}, k)
		if ahead := time.Until(time.UnixMilli(worker.Now)); ahead > time.Hour {
			t.Errorf("the time is still %v ahead", ahead)
		}
	}
}

// TestAcquireKeepsTheTime checks that a script cannot lock a further key on which a later time has been seen, unless it
// could not tell the two times apart.
func TestAcquireKeepsTheTime(t *testing.T) {
	for _, c := range []struct {
		later     int64 // in microseconds
		sawMicros bool
		want      bool
	}{{0, true, true}, {10, false, true}, {10, true, false}, {1000, false, false}} {
		s, w := newSpace(t, 4, 1)
		db, k := s.DB(0), s.Key([]byte("k"))
		began := s.Now().UnixMilli() * 1000
		other := s.NewWorker()
		other.AdvanceTime(began + c.later)
		on(other, db, func() {}, k)
		w.AdvanceTime(began)
		on(w, db, func() {
			w.BeginUndo()
			defer w.EndUndo()
			if c.sawMicros {
				w.NowMicros()
			}
			ok := db.Acquire(w, k, false)
			if ok != c.want || (ok && w.NowMicros() != other.NowMicros()) {
				t.Errorf("%+v: Acquire = %v at %d, after %d", c, ok, w.NowMicros(), other.NowMicros())
			}
		})
	}
}
