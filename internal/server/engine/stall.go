package engine

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine/changelog"
)

// The process can stall at any moment and for any length of time, for example when its virtual machine is suspended or
// migrated, or when it swaps. To other servers a stall looks like a crash, so they may fail over. Each thread therefore
// checks the clock after every wait, before it does anything else. If the previous check was too long ago, it notifies
// the subsystems with the gate held exclusively:
//
//	event loops ───┐
//	cron ──────────┼──> DetectStall: no check for a second?  ──> Hooks.AfterStall
//	cluster bus ───┘                 system clock stepped?   ──> Hooks.ClockStepped
//
// After a stall, a subsystem may have to confirm with other servers that this server is still a master. It pauses the
// clients until then. For commands that were running during the stall, see confirmReplies.

const (
	// stallThreshold is the shortest gap between two checks that counts as a stall.
	stallThreshold = 2 * CronPeriodIdle
	// clockStepThreshold is the smallest step of the system clock that is handled. Smaller steps accumulate until their
	// sum reaches the threshold.
	clockStepThreshold = keyspace.ClockStepThreshold
)

// DetectStall checks for a process stall and for a step of the system clock, and notifies the subsystems of either.
// Every thread must call it after a wait. w must be inside the gate and hold no stripe locks. If w holds the gate
// exclusively, it still does afterwards.
func (e *Engine) DetectStall(w *keyspace.Worker) {
	last, now := e.lastStallCheck.Load(), time.Now()
	uptime := int64(now.Sub(e.Lifecycle.Started))
	if uptime-last < int64(stallThreshold) && e.unhandledClockStep(now).Abs() < clockStepThreshold {
		e.lastStallCheck.CompareAndSwap(last, max(last, uptime))
		return
	}
	if !w.GateClosed() {
		w.CloseGate()
		defer w.OpenGate()
	}
	now = time.Now()
	stall, step := now.Sub(e.Lifecycle.Started)-time.Duration(e.lastStallCheck.Load()), e.unhandledClockStep(now)
	if step.Abs() >= clockStepThreshold {
		e.clockSteps += step
		e.applyClockStep(step)
	}
	stall = max(stall, step)
	// stall includes step, because a suspended machine shows up as a forward step of the clock
	if stall >= stallThreshold {
		w.ReadClock()
		e.lastStallEnd = w.Now
		for _, f := range e.Hooks.AfterStall {
			f(w, stall)
		}
	}
	e.lastStallCheck.Store(int64(time.Since(e.Lifecycle.Started)))
}

// unhandledClockStep returns how far the system clock has stepped, not counting the steps that have been handled.
func (e *Engine) unhandledClockStep(now time.Time) time.Duration {
	return time.Duration(now.UnixNano()-e.Lifecycle.Started.UnixNano()) - now.Sub(e.Lifecycle.Started) - e.clockSteps
}

// applyClockStep shifts all wall-clock deadlines by the amount that the system clock has jumped, so that the jump does
// not lengthen or shorten any client's wait. The expiry times of keys are absolute and do not move. The gate must be
// held exclusively.
func (e *Engine) applyClockStep(delta time.Duration) {
	ms := delta.Milliseconds()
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
			ShiftTime(&s.sentAt, ms)
			ShiftTime(&s.stalledSince, ms)
		}
	}
	e.Pause.shift(ms)
	ShiftTime(&e.lastStallEnd, ms)
	ShiftTimeAtomic(&e.Lifecycle.ShutdownDeadline, ms)
	for _, f := range e.Hooks.ClockStepped {
		f(delta)
	}
}

// ShiftTime adds delta to *t, unless *t is 0, which means that the time is not set.
func ShiftTime(t *int64, delta int64) {
	if *t != 0 {
		*t += delta
	}
}

// ShiftTimeAtomic is like ShiftTime, for a time that is read outside the gate.
func ShiftTimeAtomic(t *atomic.Int64, delta int64) {
	if t.Load() != 0 {
		t.Add(delta)
	}
}

// confirmReplies prevents a master from acknowledging writes that may have been lost in a failover. It is called at the
// end of a turn (event loop iteration) that was long enough to contain a stall. It runs outside the gate, before the
// replies are sent. It is also called if replies were held for that long. since is the start of that time.
//
// A cluster node waits here until it has learned whether a replica has replaced it. If so, the new master may lack the
// latest writes, so the writers' connections are closed without a reply. A master with min-replicas-to-write cannot
// wait for its replicas in the same way, because their acknowledgments may arrive on this loop, which reads no input
// while it waits.
func (l *Loop) confirmReplies(since int64) {
	e := l.Engine
	for l.Enter(); e.Pause.By[PausedByCluster].Kind != NotPaused; l.Enter() {
		l.Leave()
		time.Sleep(time.Millisecond)
	}
	stalled := e.lastStallEnd >= l.Clock.wall(since)/1000
	replaced := stalled && e.Slots != nil && !e.InGroup() && (e.IsReplica() || e.Slots.Down)
	l.Leave()
	if replaced {
		l.CloseWriters(errReplaced)
	}
}

// CloseWriters closes the connections of clients whose unsent replies might acknowledge a lost write. It must be called
// at the end of a turn, outside the gate.
func (l *Loop) CloseWriters(reason error) {
	l.Enter()
	defer l.Leave()
	for _, s := range slices.Clone(l.Sessions) {
		if s.owesAck && s.Class == config.ClientNormal && s.Conn.Unsent() != 0 {
			s.Kill(reason)
		}
	}
}

// RecordWrite records the end of the logs after the session's commands. own reports whether those commands, and not
// only other clients or the master, may have added to them.
func (s *Session) RecordWrite(end changelog.Offsets, own bool) {
	s.LastWrite = end
	s.owesAck = s.owesAck || own
}

// settleAcks clears owesAck if the client has been told about all its writes. It is called between batches.
func (s *Session) settleAcks() {
	if s.owesAck && s.Conn.Unsent() == 0 && s.unanswered == 0 && !s.Muted() {
		s.owesAck = false
	}
}

var errReplaced = errors.New("this node was replaced during a process stall")

// LastStallEnd returns the time at which the last process stall ended, in Unix ms, or 0 if there was none. The caller
// must be inside the gate.
func (e *Engine) LastStallEnd() int64 { return e.lastStallEnd }
