package engine

import "vermilion/internal/cmdtable"

// A leader whose lease has lapsed may have been replaced, for example while its process was suspended. Whatever it
// logged then would not commit, and it would have to reload all its data. Nothing is therefore logged until the lease
// has been renewed. This only saves work: it is the held replies that keep clients from seeing such changes.

// LacksLease reports whether the server is the leader of a Raft group whose lease has lapsed. Background work should
// not log anything then. Any goroutine may call it.
func (e *Engine) LacksLease() bool {
	return e.InGroup() && !e.Conditions.Any(NotLeader) && !e.Hooks.Group.HasLease()
}

// checkLease makes the following commands call awaitsLease if the lease has lapsed. It is called for each batch.
func (e *Engine) checkLease() {
	if e.LacksLease() {
		e.Conditions.Set(leaseLapsed, true)
	}
}

// awaitsLease reports whether a command has to be postponed until the lease has been renewed. Reads wait too, because
// they delete the expired keys that they find.
func (s *Session) awaitsLease(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	if !e.Conditions.Any(leaseLapsed) || !e.LacksLease() { // EndLeaseWait may have run just before the bit was set
		return false
	}
	return s.dataAccess(row) >= ReadsData || row == watchRow || row == ExecRow || e.Hooks.Group.MayChangeState(row)
}

// EndLeaseWait resumes the commands that wait for the lease, if it has been renewed or the node no longer leads. Any
// goroutine may call it.
func (e *Engine) EndLeaseWait() {
	if e.Conditions.Any(leaseLapsed) && !e.LacksLease() {
		e.Conditions.Set(leaseLapsed, false)
		e.RetryPostponed()
	}
}
