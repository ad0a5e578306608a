package keyspace

import "time"

// A worker reads the clock before it locks its keys, and only once for many commands. Another worker that has read a
// later time may get the lock first. To keep time from going back on a key, each stripe remembers the latest time at
// which it was locked, and a worker that locks the stripe adopts that time if its own is earlier. This is a Lamport
// clock (Lamport 1978) with the locks as its messages, and it needs no further clock reads.
//
// If the system clock is set back by less than ClockStepThreshold, time stalls until the clock has caught up. A
// larger step is followed, as in Redis. Otherwise, correcting a clock that was a day ahead would stop expiry for a day.

// ClockStepThreshold is the smallest change of the system clock that counts as a step.
const ClockStepThreshold = 100 * time.Millisecond

const clockStepMicros = int64(ClockStepThreshold / time.Microsecond)

// Now returns the keyspace's current time, which is the system time plus ClockOffset. Key expiry uses this clock, and
// Worker.Now is always derived from it.
func (s *Space) Now() time.Time { return time.Now().Add(s.ClockOffset()) }

// ClockOffset returns the offset of the keyspace's clock from the system clock.
func (s *Space) ClockOffset() time.Duration { return time.Duration(s.clockOffset.Load()) }

// SetClockOffset sets the offset of the keyspace's clock, so that tests need not wait for keys to expire. The offset
// may be negative.
func (s *Space) SetClockOffset(d time.Duration) { s.clockOffset.Store(int64(d)) }

// ReadClock advances the worker's time to Space.Now.
func (w *Worker) ReadClock() { w.AdvanceTime(w.s.Now().UnixMicro()) }

// AdvanceTime sets the worker's time to a recent reading of the keyspace's clock, in Unix microseconds. It keeps the
// worker's previous time if that is slightly later.
func (w *Worker) AdvanceTime(micros int64) {
	previous := w.micros
	w.setTime(micros)
	if previous > micros {
		w.catchUp(previous)
	}
}

// NowMicros is Worker.Now in microseconds.
func (w *Worker) NowMicros() int64 {
	w.undo.sawMicros = true
	return w.micros
}

func (w *Worker) setTime(micros int64) {
	w.micros = micros
	w.Now = micros / 1000
}

// catchUp advances the worker's time to the later time that a stripe or the worker itself has already seen, unless the
// system clock has since stepped back.
func (w *Worker) catchUp(seen int64) {
	if seen-w.micros >= clockStepMicros { // either the worker has waited for long, or the clock has stepped
		now := w.s.Now().UnixMicro()
		if now > seen || seen-now >= clockStepMicros {
			seen = now
		}
	}
	w.setTime(seen)
}

// adoptTime is called when the worker has locked st and has not yet used its time.
func (w *Worker) adoptTime(st *Stripe) {
	if st.micros > w.micros {
		w.catchUp(st.micros)
		st.micros = w.micros // lower than before only after a step of the clock
	}
}

// adoptTimeLate is like adoptTime, for a sequence of commands that is already under way (see BeginUndo). It fails if
// the commands could notice the change of time.
func (w *Worker) adoptTimeLate(st *Stripe) bool {
	if st.micros <= w.micros {
		return true
	}
	if w.undo.sawMicros || st.micros/1000 != w.Now {
		return false
	}
	w.micros = st.micros
	return true
}

// recordTime is called before the worker unlocks st.
func (w *Worker) recordTime(st *Stripe) { st.micros = max(st.micros, w.micros) }
