package engine

import (
	"errors"
	"sync"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
)

// Group is the engine's interface to the durable mode, in which the server is a node of a Raft group. The leader holds
// its replies (hold.go). To the rest of the server, every other node is a replica.
type Group interface {
	// Refuse returns the error for a command while the condition NotLeader holds, or "".
	Refuse(s *Session, needs DataAccess) string
	// HasStaleUsers reports whether the node has been out of touch for too long to trust its users.
	HasStaleUsers() bool
	// IsCatchingUp reports whether the node does not lead, and what it applies next may have committed long ago.
	IsCatchingUp() bool
	// IsChangingRole reports whether the node is about to begin or finish leading. Commands then wait, instead of being
	// refused.
	IsChangingRole() bool
	// Redirect returns the cluster error for a command on a slot while the condition NotLeader holds, or "".
	Redirect(s *Session, slot int, needs DataAccess) string
	// IsElecting reports whether the node expects to know soon which node serves as the leader.
	IsElecting() bool
	// MayChangeState reports whether a command may change the group's users, settings or scripts.
	MayChangeState(row *cmdtable.Row) bool
	// HasLease reports whether the node can be sure that it is still the leader. Any goroutine may call it.
	HasLease() bool
	// ApplyCrashed is called just before the process exits because it has failed to apply a logged command.
	ApplyCrashed()
}

// DataAccess says what a command does with the data.
type DataAccess uint8

// The kinds of DataAccess.
const (
	NoData     DataAccess = iota
	CopiesData            // it saves the data or sends it to a replica, which any node may do
	ReadsData
	WritesData
)

var (
	functionRow = cmdtable.Lookup([]byte("function"))
	backupRow   = cmdtable.Lookup([]byte("backup"))
	saveRow     = cmdtable.Lookup([]byte("save"))
	bgsaveRow   = cmdtable.Lookup([]byte("bgsave"))
)

// dataAccess returns what a command, or the transaction of EXEC, does with the data. A script that does not declare
// whether it writes counts as a read, because its writes are refused one by one.
func (s *Session) dataAccess(row *cmdtable.Row) DataAccess {
	switch {
	case s.via == SentinelPort:
		return NoData
	case s.Writes(row):
		return WritesData
	case s.hasFlag(row, cmdtable.ReadOnly) || (row != debugRow && s.mayRunScript(row)):
		return ReadsData
	case s.hasFlag(row, cmdtable.MayReplicate):
		return WritesData
	case row.Parent == functionRow && row.Flags&cmdtable.AllowBusy == 0:
		return ReadsData
	case row == saveRow || row == bgsaveRow || row.Parent == backupRow:
		return CopiesData
	}
	return NoData
}

const errStaleUsers = "MASTERDOWN This node is out of touch with its Raft group, so your password may have been " +
	"revoked. Until it has caught up, it accepts this command only from its own machine. See RAFT STATUS."

// refuseIfUsersStale returns the error for a remote client that administers or reads a node whose users may be out of
// date, or "". The commands that set up a connection, find the leader or report the node's state remain available.
func (s *Session) refuseIfUsersStale(row *cmdtable.Row) string {
	if !s.Loop.Engine.Hooks.Group.HasStaleUsers() || s.IsLocal() || s.IsReplica() {
		return ""
	}
	if s.administersOrUsesData(row) {
		return errStaleUsers
	}
	return ""
}

const errLacksPassword = "DENIED This node was started with requirepass, but its Raft group has no password, and a " +
	"restart does not change that. To set it, run RAFT APPLY requirepass on the node's own host and port."

// refuseWithoutPassword returns the error for a remote client that would have needed the password in requirepass, or
// "". An operator who adds that parameter and restarts, as with Redis, would otherwise take an open group for closed.
func (s *Session) refuseWithoutPassword(row *cmdtable.Row) string {
	isAnonymous := s.User == s.Loop.Engine.Users.Default() && s.User.NoPassword()
	if isAnonymous && !s.IsLocal() && s.administersOrUsesData(row) {
		return errLacksPassword
	}
	return ""
}

func (s *Session) administersOrUsesData(row *cmdtable.Row) bool {
	administers := s.hasFlag(row, cmdtable.Admin) && row.Flags&cmdtable.Discovery == 0
	return administers || s.dataAccess(row) != NoData
}

// AcceptsStaleReads reports whether a follower may serve the client's reads. raft-stale-reads is for clients that have
// chosen a replica through Sentinel, so it does not apply to those that expect to be sent to the leader.
func (s *Session) AcceptsStaleReads() bool {
	return s.Settings.ReadOnly || (s.Loop.Engine.Cfg.RaftStaleReads && s.via == DataPort && !s.Settings.Redirectable)
}

// InGroup reports whether the server is a node of a Raft group. Any goroutine may call it.
func (e *Engine) InGroup() bool { return e.Hooks.Group != nil }

// awaitsGroup reports whether a command has to be postponed because of the state of the Raft group.
func (s *Session) awaitsGroup(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	switch {
	case s.Roles.Master != nil:
		return false
	case e.Conditions.Any(NotLeader):
		group := e.Hooks.Group
		needsLeader := s.dataAccess(row) >= ReadsData || group.MayChangeState(row)
		return (needsLeader && group.IsChangingRole()) || s.awaitsElection(row)
	case s.awaitsLease(row):
		return true
	}
	return e.Conditions.Any(LogFull) && (s.hasFlag(row, cmdtable.Write|cmdtable.MayReplicate) || s.mayRunScript(row))
}

// HoldEveryReply makes all replies to commands on data wait for the end of the log, whichever keys they use. It must be
// called after HoldReplies, with the gate held exclusively.
func (e *Engine) HoldEveryReply() { e.Space.TrackDependencies(keyspace.EndOfLog) }

// OnEachLoop runs f on every event loop, outside the gate, and waits for it. The caller must not hold the gate.
func (e *Engine) OnEachLoop(f func(l *Loop)) {
	var running sync.WaitGroup
	for _, l := range e.Loops {
		running.Add(1)
		posted := l.Post(func() {
			defer running.Done()
			f(l)
		})
		if !posted {
			running.Done()
		}
	}
	running.Wait()
}

var errDeposed = errors.New("this node is no longer the leader of its Raft group")

// DisconnectClients closes the connections of a deposed leader. When it returns, none of the held replies can be sent
// any more. An error reply would be wrong, because the next leader may still commit the commands. Clients for which
// keep returns true stay connected, unless they have held replies. w must be outside the gate.
func (e *Engine) DisconnectClients(w *keyspace.Worker, keep func(*Session) bool) {
	w.Exclusively(func() {
		for _, s := range e.Clients() {
			if !keep(s) {
				s.KillAsync(w, errDeposed)
			}
		}
	})
	e.OnEachLoop(func(l *Loop) { e.Poll.Loops()[l.Index].CloseHeld(errDeposed) })
}
