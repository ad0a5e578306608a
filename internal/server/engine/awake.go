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
//	bus of the cluster ──────┘           the system's clock was set? ──> Parts.ClockSet
//
// A part that has to ask others what it may still do lets clients wait meanwhile, by a pause of its own. Commands that
// were being carried out when the process stood still are another matter: see confirmReplies.

const (
	// standstill is how long ago the last check must be: twice as long as the cron rests.
	standstill = 2 * CronPeriodAtRest
	// clockStep is by how much the system's clock must have been set. Less is corrected with the next step.
	clockStep = 100 * time.Millisecond
)

// Awake is called by each thread that has waited for the system, inside the gate with w and nothing locked. If w has
// closed the gate, it stays closed.
func (e *Engine) Awake(w *keyspace.Worker) {
	last, now := e.looked.Load(), time.Now()
	ran := int64(now.Sub(e.Started))
	if ran-last < int64(standstill) && e.clockError(now).Abs() < clockStep {
		e.looked.CompareAndSwap(last, max(last, ran))
		return
	}
	if !w.GateClosed() {
		w.CloseGate()
		defer w.OpenGate()
	}
	now = time.Now()
	still, set := now.Sub(e.Started)-time.Duration(e.looked.Load()), e.clockError(now)
	if set.Abs() >= clockStep {
		e.SetBy += set
		e.clockWasSet(set)
	}
	still = max(still, set)
	if still >= standstill { // a machine that was suspended has its clock set
		w.Now = e.Space.Now().UnixMilli()
		e.AwakeSince = w.Now
		for _, f := range e.Parts.Woken {
			f(w, still)
		}
	}
	e.looked.Store(int64(time.Since(e.Started)))
}

// clockError is by how much the system's clock was set since the last check.
func (e *Engine) clockError(now time.Time) time.Duration {
	return time.Duration(now.UnixNano()-e.Started.UnixNano()) - now.Sub(e.Started) - e.SetBy
}

// clockWasSet moves all times that are told by the system's clock, as if it had been right before: no client waits
// longer or shorter because of that. Only keys expire when it shows their time. The gate is closed.
func (e *Engine) clockWasSet(by time.Duration) {
	ms := by.Milliseconds()
	for _, l := range e.Loops {
		l.clockWasSet = true
		for _, b := range l.timeouts {
			Shift(&b.Until, ms)
			Shift(&b.again, ms)
		}
		for _, s := range l.Sessions {
			s.created += ms
			s.LastActive += ms
			Shift(&s.softSince, ms)
		}
	}
	e.Pause.shift(ms)
	Shift(&e.AwakeSince, ms)
	ShiftAtomic(&e.EndsAt, ms)
	for _, f := range e.Parts.ClockSet {
		f(by)
	}
}

// Shift moves a time, 0 being none.
func Shift(t *int64, by int64) {
	if *t != 0 {
		*t += by
	}
}

// ShiftAtomic is Shift for a time that is read without the gate.
func ShiftAtomic(t *atomic.Int64, by int64) {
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
	stoodStill := e.AwakeSince >= l.Clock.wall(l.turn.began)
	replaced := stoodStill && e.Slots != nil && (e.IsReplica() || e.Slots.Down)
	l.Leave()
	if replaced {
		l.EndWriters(errReplaced)
	}
}

// EndWriters closes the connections of clients that have written something and are about to get a reply: it might say
// that this was done, and it is lost. At the end of a turn, outside the gate.
func (l *Loop) EndWriters(why error) {
	l.Enter()
	defer l.Leave()
	for _, s := range slices.Clone(l.Sessions) {
		if s.Wrote != (propagate.Offsets{}) && s.Class == config.ClientNormal && s.Conn.Unsent() != 0 {
			s.Kill(why)
		}
	}
}

var errReplaced = errors.New("this node was replaced while it stood still")
