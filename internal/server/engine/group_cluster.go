package engine

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// With cluster-enabled, a Raft group answers as a cluster of one shard. That is a matter of admission only: the
// keyspace has no slots, Engine.Slots is nil, and handlers run as on a standalone server. Nodes with and without the
// option therefore execute and replay commands alike.

// SeesOneShard reports whether the server is a node of a Raft group that answers this client as a cluster does. Clients
// of the proxy port are exempt, because they may be unable to reach the addresses in a redirection.
func (s *Session) SeesOneShard() bool {
	return s.Loop.Engine.Conditions.Any(isOneShard) && s.via == DataPort && !s.Settings.Standalone
}

// redirectToLeader is like Redirect, for a session that SeesOneShard. A follower also redirects the commands without
// keys that it cannot serve, such as PUBLISH, because cluster clients send them to any node.
func (s *Session) redirectToLeader(c *command.Ctx, row *cmdtable.Row) string {
	l := s.Loop
	l.queued = l.queued[:0]
	if row == ExecRow {
		l.queued = l.appendQueued(l.queued, s)
	}
	if l.Engine.routed[row.ID] {
		l.queued = l.AppendKeys(l.queued, row, c.Args)
	}
	slot := 0
	for i, k := range l.queued {
		previous := slot
		slot = crc.Slot(k.Name)
		if i != 0 && slot != previous {
			return ErrCrossSlot
		}
	}
	if !l.Engine.Conditions.Any(NotLeader) {
		return ""
	}
	return l.Engine.Hooks.Group.Redirect(s, slot, s.clusterAccess(row))
}

// clusterAccess is like dataAccess, but counts WATCH as a read, so that a transaction begins on the right node.
func (s *Session) clusterAccess(row *cmdtable.Row) DataAccess {
	if row == watchRow {
		return ReadsData
	}
	return s.dataAccess(row)
}

// awaitsElection reports whether a command is postponed until there is a leader to name in its reply. Cluster clients
// give up after a few quick attempts, which an election would outlast.
func (s *Session) awaitsElection(row *cmdtable.Row) bool {
	if !s.SeesOneShard() || !s.Loop.Engine.Hooks.Group.IsElecting() {
		return false
	}
	access := s.clusterAccess(row)
	return access == WritesData || (access == ReadsData && !s.Settings.ReadOnly) ||
		row == clusterSlotsRow || row == clusterShardsRow
}

var (
	clusterSlotsRow  = cmdtable.Lookup([]byte("cluster")).LookupSub([]byte("slots"))
	clusterShardsRow = cmdtable.Lookup([]byte("cluster")).LookupSub([]byte("shards"))
)
