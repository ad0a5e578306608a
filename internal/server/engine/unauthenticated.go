package engine

import (
	"errors"
	"time"

	"vermilion/internal/base/preauth"
	"vermilion/internal/keyspace"
)

// Until a session has authenticated, its memory is charged to the budget of package preauth. It counts toward neither
// used_memory nor maxmemory-clients, so it cannot cause the eviction of keys or of other clients.

// preauthCharge is the state of a session that is charged to that budget.
type preauthCharge struct {
	bytes      int64 // the variable part of the charge
	outputBase int64 // Session.traffic.output when the charging began
}

var errUnauthenticated = errors.New("it has not authenticated, and has timed out or made room for another")

// trackAuth moves the session into or out of the budget, according to whether it has a place in an account, which it
// lacks if it has to authenticate. It must be called on the session's loop, inside the gate.
func (s *Session) trackAuth() {
	s.UpdateAccount()
	ticket := s.Conn.Ticket
	switch {
	case ticket == nil || s.IsClosed():
	case !s.account.HasPlace():
		if s.preauth == nil {
			s.enterBudget()
		}
	case ticket.Authenticated():
		s.preauth = nil
	default: // it was evicted just before
		s.Kill(errUnauthenticated)
	}
}

func (s *Session) enterBudget() {
	s.preauth = &preauthCharge{outputBase: s.traffic.output}
	s.setMemory(0, extraMemory{})
	l, conn := s.Loop, s.Conn // the session now stays on this loop; see movable
	conn.Ticket.OnEvict(func() {
		l.Post(func() { // fails only if the loop has stopped, and then the connection is closed
			conn.EndAt(append(conn.Begin(), preauth.EvictionReply...), 0) // it reveals no data, so it is not held
			conn.SendNow()
			conn.Close(errUnauthenticated)
		})
	})
	conn.Ticket.Reset()
}

// chargeBudget is CountMemory for a session that has not authenticated. All of its output is charged, because the
// kernel keeps megabytes of it for a client that does not read.
func (s *Session) chargeBudget() {
	bytes := s.totalMemory() - sessionMemory + s.traffic.output - s.preauth.outputBase
	s.Conn.Ticket.Charge(bytes - s.preauth.bytes)
	s.preauth.bytes = bytes
}

// watchUnauthenticated makes the cron enforce auth-timeout, also while loading, and log evictions.
func (e *Engine) watchUnauthenticated() {
	const logInterval = time.Minute
	var logged int64
	var loggedAt time.Time
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, func(_ *keyspace.Worker, now time.Time) {
		e.Ports.ExpireUnauthenticated()
		evictions := e.Ports.Preauth.Stats().Evictions
		logged = min(logged, evictions) // after CONFIG RESETSTAT
		if evictions > logged && now.Sub(loggedAt) >= logInterval {
			e.Log.Warningf("Closed %d connections that had not authenticated, because maxclients, the open file "+
				"limit or their memory limit was reached.", evictions-logged)
			logged, loggedAt = evictions, now
		}
	})
}
