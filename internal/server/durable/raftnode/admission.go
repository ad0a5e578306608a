package raftnode

import (
	"fmt"
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
)

// Refuse implements engine.Group. Each error has a prefix that client libraries already handle, and means that the
// command has not run.
func (g *Group) Refuse(s *engine.Session, needs engine.DataAccess) string {
	state := g.Status()
	mayBeStale := needs == engine.CopiesData || (needs == engine.ReadsData && s.AcceptsStaleReads() &&
		(state.Leader != "" || g.cfg.ReplicaServeStaleData))
	switch {
	case needs == engine.NoData, mayBeStale && state.Readable:
		return ""
	case s.IsRelayed():
		s.LeaveToNextLeader()
		return "MASTERDOWN The leader of the Raft group has changed. The command was not executed."
	case state.Role == raftgroup.Removed:
		return "MASTERDOWN This node has been removed from the Raft group '" + g.cfg.RaftGroup + "'. See RAFT STATUS."
	case state.Leader == "":
		return "MASTERDOWN The Raft group '" + g.cfg.RaftGroup + "' has no leader that this node can reach. " +
			"The command was not executed. See RAFT STATUS."
	case state.Role == raftgroup.Leader && state.Defect != "":
		return "MASTERDOWN The dataset of the leader is broken. The command was not executed. See RAFT STATUS."
	case mayBeStale, state.Role == raftgroup.Leader:
		return engine.ErrLoading
	case s.Settings.Redirectable:
		return "REDIRECT " + clientAddress(state.Leader)
	case needs == engine.WritesData: // some clients look for Redis's whole sentence
		return "READONLY You can't write against a read only replica. " + g.directions(state.Leader)
	}
	return "READONLY " + g.directions(state.Leader) + " To read data that may be stale, send READONLY first."
}

// directions tells a client of a follower where to go.
func (g *Group) directions(leader string) string {
	text := "This node is a follower, and the leader is " + clientAddress(leader) + "."
	switch {
	case g.cfg.RaftProxyPort != 0:
		return fmt.Sprintf("%s Port %d of this node always leads to the leader.", text, g.cfg.RaftProxyPort)
	case g.cfg.RaftCluster == "":
		return text + " For a port that always leads to the leader, set raft-proxy-port."
	}
	return text
}

// IsChangingRole implements engine.Group.
func (g *Group) IsChangingRole() bool {
	state := g.status.Load()
	return g.leaderLog.current.Load() != nil || (state.Role == raftgroup.Leader && now()-state.since < g.timeout)
}

// HasLease implements engine.Group.
func (g *Group) HasLease() bool {
	t := g.leaderLog.current.Load()
	return t != nil && t.hasLease()
}

// leadsMajority reports whether the node leads, and a majority has confirmed that recently. Unlike HasLease, it stays
// true during a short stall, and proves nothing.
func (g *Group) leadsMajority() bool {
	t := g.leaderLog.current.Load()
	return t != nil && !t.ended.Load() && now() < time.Duration(t.inTouch.Load())
}

// localDebugCommands are the DEBUG subcommands that change the data or the replication stream outside the log.
var localDebugCommands = []string{"change-repl-id", "loadaof", "populate", "reload", "replicate"}

// refuseLocalChanges disables the commands that would change one node alone, or act on other servers before their
// effects have committed.
func (g *Group) refuseLocalChanges() {
	for name, reason := range map[string]string{
		"bgrewriteaof": "the Raft log replaces the append-only file",
		"failover":     "use RAFT TRANSFER",
		"migrate":      "use DUMP and RESTORE",
		"replicaof":    "the nodes elect their leader",
		"slaveof":      "the nodes elect their leader",
	} {
		g.engine.Wrap(name, func(engine.Handler) engine.Handler {
			return func(_ *engine.Session, c *command.Ctx) { refuseInGroup(c, c.CalledAs(), reason) }
		})
	}
	g.engine.Wrap("debug", func(debug engine.Handler) engine.Handler {
		return func(s *engine.Session, c *command.Ctx) {
			switch {
			case slices.ContainsFunc(localDebugCommands, func(name string) bool { return c.Is(1, name) }):
				refuseInGroup(c, "This DEBUG subcommand", "it would change one node alone")
			case c.Is(1, "diverge") && (len(c.Args) == 3 || len(c.Args) == 4):
				g.debugDiverge(c)
			default:
				debug(s, c)
			}
		}
	})
}

// debugDiverge implements DEBUG DIVERGE key [value], which sets or deletes a key without logging it.
func (g *Group) debugDiverge(c *command.Ctx) {
	if g.engine.Loading() {
		c.Error(engine.ErrLoading)
		return
	}
	k := g.space.Key(c.Args[2])
	if len(c.Args) == 4 {
		c.DB.SetString(c.W, k, c.Args[3], keyspace.NoExpiry)
	} else {
		c.DB.Delete(c.W, k, false)
	}
	c.DB.Modified(c.W, k)
	c.OK()
}

// TakeOver implements master.Master.TakeOver. It always refuses.
func (g *Group) TakeOver(_ *engine.Session, c *command.Ctx) bool {
	refuseInGroup(c, "PSYNC FAILOVER", "the nodes elect their leader")
	return false
}

func refuseInGroup(c *command.Ctx, what, reason string) {
	c.Error("ERR " + what + " is not allowed in a Raft group: " + reason)
}

// logOriginalNames makes the leader log renamed commands under their original names, so that rename-command may differ
// between nodes and over time. The gate must be held exclusively.
func (g *Group) logOriginalNames() error {
	visible, builtin := g.engine.Commands, g.engine.BuiltinCommands()
	if visible == builtin {
		return nil
	}
	for _, row := range builtin.All() {
		if other := visible.Lookup([]byte(row.Name)); other != nil && other != row {
			return fmt.Errorf("in a Raft group, rename-command cannot give %s the name of the command %s",
				other.Name, row.Name)
		}
	}
	g.changes.OriginalName = func(name []byte) []byte {
		if builtin.Lookup(name) != nil {
			return nil
		}
		if row := visible.Lookup(name); row != nil {
			return []byte(row.Name)
		}
		return nil
	}
	return nil
}
