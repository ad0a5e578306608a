package engine

import (
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
)

// A command that has waited must not run if its client has left meanwhile. For the client of a relay,
// that is known only while the link to the relay is current; see netpoll.Carrier.

// longLockWait is the time that a session may wait for locks before its client is checked again.
const longLockWait = 10 * time.Millisecond

// HasWaitedLong reports whether the client of a Raft group may have given up while its session waited for locks.
func (s *Session) HasWaitedLong() bool { return s.Loop.Worker.Waited >= longLockWait }

// mayRunLocked reports whether a command that has just taken its locks may run. If not, the session has been postponed.
func (s *Session) mayRunLocked() bool { return !s.HasWaitedLong() || s.recheckClient() }

func (s *Session) recheckClient() bool {
	w := s.Loop.Worker
	waited, isCurrent := w.Waited, s.Conn.IsCurrent()
	w.Waited = 0
	switch {
	case !s.Conn.MayContinue(waited):
		s.Wait(forState) // for good, because the connection is closing
	case !isCurrent:
		s.Conn.WhenCurrent(s.await(forWork))
	}
	return !s.IsPostponed()
}

// confirmation is the progress in finding out whether the relayed client of a blocked command is still connected.
type confirmation uint8

const (
	notRequested confirmation = iota
	requested                 // the command has been skipped, and serveSkipped will be called
	confirmed                 // serveSkipped is running
)

// MayHaveHungUp reports whether the command must be skipped, because its client has disconnected or may have. In the
// second case the command keeps its place in the queues, and is tried again as soon as the answer is known. The caller
// must hold the locks of the keys.
func (b *Blocked) MayHaveHungUp() bool {
	conn := b.Session.Conn
	consumes := b.row.Flags&cmdtable.Write != 0
	inDoubt := consumes && b.confirmation != confirmed && !conn.IsCurrent()
	if conn.HungUp() { // after IsCurrent, which vouches only for the reports that have arrived before it
		return true
	}
	if inDoubt && b.confirmation == notRequested {
		b.confirmation = requested
		b.Session.serveWhenCurrent()
	}
	return inDoubt
}

// serveWhenCurrent schedules serveSkipped. Any goroutine may call it, because a relayed session never changes its loop.
func (s *Session) serveWhenCurrent() {
	s.Conn.WhenCurrent(func() {
		s.Loop.Post(func() { s.Loop.runInGate(s.serveSkipped) })
	})
}

// serveSkipped signals the keys of a command that MayHaveHungUp has skipped. That serves all their waiters in order,
// whichever loop hears from the link first.
func (s *Session) serveSkipped() {
	l, w := s.Loop, s.Loop.Worker
	b := s.Blocked
	if b == nil || len(b.Keys) == 0 {
		return
	}
	w.LockServing(b.DB, b.Keys)
	defer w.Unlock()
	switch {
	case b.Done.Load() || b.confirmation != requested:
	case l.Engine.writesPaused(b.Keys[0]) || l.Engine.LacksLease():
		time.AfterFunc(recheckMs*time.Millisecond, crash.Guarded(s.serveWhenCurrent))
	default:
		b.confirmation = confirmed // a very slow link is not current even now
		for _, k := range b.Keys {
			b.DB.Signal(w, k)
		}
		l.serveReady()
		b.confirmation = notRequested
	}
}
