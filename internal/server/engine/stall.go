package engine

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/propagate"
)

// A process may stand still at any moment and for any time: its machine is suspended or moves to another host, or it
// swaps. To other servers that looks like a crash, so they may have taken over what it was allowed to do. Therefore
// each thread that comes out of a wait checks the clock before it does anything else. If the last check was long ago,
// it tells the parts of the server, with the gate closed:
//
//	event loops: Enter ──────┐
//	cron: look ──────────────┼──> Awake: no check for a second?      ──> Parts.Woken
//	bus of the cluster ──────┘           the system's clock was set? ──> Parts.ClockStepped
//
// A part that has to ask others what it may still do lets clients wait meanwhile, by a pause of its own. Commands that
// were being carried out when the process stood still are another matter: see confirmReplies.

const (
	// stallThreshold is how long ago the last check must be: twice as long as the cron rests.
	stallThreshold = 2 * CronPeriodIdle
	// clockStepThreshold is by how much the system's clock must have been set. Less is corrected with the next step.
	clockStepThreshold = 100 * time.Millisecond
)

// DetectStall is called by each thread that has waited for the system, inside the gate with w and nothing locked. If w
// has closed the gate, it stays closed.
func (e *Engine) DetectStall(w *keyspace.Worker) {
	last, now := e.lastStallCheck.Load(), time.Now()
	ran := int64(now.Sub(e.Lifecycle.Started))
	if ran-last < int64(stallThreshold) && e.clockError(now).Abs() < clockStepThreshold {
		e.lastStallCheck.CompareAndSwap(last, max(last, ran))
		return
	}
	if !w.GateClosed() {
		w.CloseGate()
		defer w.OpenGate()
	}
	now = time.Now()
	stall, step := now.Sub(e.Lifecycle.Started)-time.Duration(e.lastStallCheck.Load()), e.clockError(now)
	if step.Abs() >= clockStepThreshold {
		e.clockSteps += step
		e.applyClockStep(step)
	}
	stall = max(stall, step)
	if stall >= stallThreshold { // a machine that was suspended has its clock set
		w.Now = e.Space.Now().UnixMilli()
		e.lastStallEnd = w.Now
		for _, f := range e.Hooks.AfterStall {
			f(w, stall)
		}
	}
	e.lastStallCheck.Store(int64(time.Since(e.Lifecycle.Started)))
}

// clockError is by how much the system's clock was set since the last check.
func (e *Engine) clockError(now time.Time) time.Duration {
	return time.Duration(now.UnixNano()-e.Lifecycle.Started.UnixNano()) - now.Sub(e.Lifecycle.Started) - e.clockSteps
}

// applyClockStep moves all times that are told by the system's clock, as if it had been right before: no client waits
// longer or shorter because of that. Only keys expire when it shows their time. The gate is closed.
func (e *Engine) applyClockStep(by time.Duration) {
	ms := by.Milliseconds()
	for _, l := range e.Loops {
		l.clockStepped = true
		for _, b := range l.timeouts {
			ShiftTime(&b.Deadline, ms)
			ShiftTime(&b.retryAt, ms)
		}
		for _, s := range l.Sessions {
			s.created += ms
			s.lastActive += ms
			ShiftTime(&s.softSince, ms)
		}
	}
	e.Pause.shift(ms)
	ShiftTime(&e.lastStallEnd, ms)
	ShiftTimeAtomic(&e.Lifecycle.ShutdownDeadline, ms)
	for _, f := range e.Hooks.ClockStepped {
		f(by)
	}
}

// ShiftTime moves a time, 0 being none.
func ShiftTime(t *int64, by int64) {
	if *t != 0 {
		*t += by
	}
}

// ShiftTimeAtomic is Shift for a time that is read without the gate.
func ShiftTimeAtomic(t *atomic.Int64, by int64) {
	if t.Load() != 0 {
		t.Add(by)
	}
}

// confirmReplies is called at the end of a turn that took so long that the process may have stood still in the middle,
// with replies that have not left. A node of a cluster waits until it knows whether it was replaced. If it was, its
// successor may not have what clients were about to hear of as written, so their connections end without a reply. The
// same can't be done for min-replicas-to-write, because it may be this loop that has to read the replicas' answers.
// Outside the gate.
func (l *Loop) confirmReplies() {
	e := l.Engine
	for l.Enter(); e.Pause.By[PausedByCluster].Kind != NotPaused; l.Enter() {
		l.Leave()
		time.Sleep(time.Millisecond)
	}
	stalled := e.lastStallEnd >= l.Clock.wall(l.turn.began)
	replaced := stalled && e.Slots != nil && (e.IsReplica() || e.Slots.Down)
	l.Leave()
	if replaced {
		l.CloseWriters(errReplaced)
	}
}

// CloseWriters closes the connections of clients that have written something and are about to get a reply: it might say
// that this was done, and it is lost. At the end of a turn, outside the gate.
func (l *Loop) CloseWriters(why error) {
	l.Enter()
	defer l.Leave()
	for _, s := range slices.Clone(l.Sessions) {
		if s.LastWrite != (propagate.Offsets{}) && s.Class == config.ClientNormal && s.Conn.Unsent() != 0 {
			s.Kill(why)
		}
	}
}

var errReplaced = errors.New("this node was replaced while it stood still")

// LastStallEnd returns the time at which the last process stall ended, in Unix ms, or 0 if there was none. The caller
// must be inside the gate.
func (e *Engine) LastStallEnd() int64 { return e.lastStallEnd }
