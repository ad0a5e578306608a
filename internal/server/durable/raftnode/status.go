package raftnode

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/discovery"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// The functions in this file read Group.Status instead of locking the node, which may be waiting for its disk.

// problem returns what keeps the group from working as it should, or "".
func (g *Group) problem() string {
	problems := []string{g.groupProblem(), g.bus.CredentialsProblem()}
	if err := g.diskError.Load(); err != nil {
		problems = []string{fmt.Sprintf("this node cannot write its log: %v", *err)}
	}
	problems = append(problems, g.verifier.Assessment.Problem(), g.Shard.Problem(), g.forkProblem())
	problems = append(problems, g.slowVoters()...)
	return strings.Join(slices.DeleteFunc(problems, func(p string) bool { return p == "" }), "; ")
}

// groupProblem returns the problem that the node has found, and the reason for a failed handshake that may explain it.
func (g *Group) groupProblem() string {
	s := g.Status()
	if s.Problem == "" {
		return ""
	}
	for _, address := range slices.Concat(allAddresses(s), g.configuredAddresses()) {
		err := g.bus.ProblemWith(address)
		// That a node cannot be reached is in the text already. A failed handshake needs explaining.
		if operation, ok := errors.AsType[*net.OpError](err); err != nil && (!ok || operation.Op != "dial") {
			return fmt.Sprintf("%s (%s %v)", s.Problem, address, err)
		}
	}
	return s.Problem
}

func formatID(id uint64) string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", id)
}

// NodeID returns the ID by which SENTINEL and CLUSTER know a member. Tools abbreviate IDs to their first digits.
func NodeID(id uint64) string { return fmt.Sprintf("%016x%024d", id, 0) }

// roleOf returns the role of a member in RAFT STATUS and INFO.
func roleOf(m *raftgroup.MemberStatus) string {
	switch {
	case m.ID == 0:
		return "vacant"
	case m.Leader:
		return "leader"
	case m.Voter:
		return "voter"
	case m.Standby:
		return "standby"
	}
	return "learner"
}

// lagOf returns the number of committed entries that a member has not applied, or -1 if this node does not know it.
func lagOf(s *raftgroup.Status, m *raftgroup.MemberStatus) int64 {
	if s.Role != raftgroup.Leader || m.ID == 0 {
		return -1
	}
	stored := m.MatchIndex
	if stored == 0 { // a new leader starts at 0 for all nodes
		if !m.Reachable {
			return -1
		}
		stored = m.CommitIndex
	}
	return int64(s.CommitIndex - min(stored, s.CommitIndex) + m.Unapplied)
}

// standbyLagOf returns Status.StandbyLag in whole seconds, or -1 if it is unknown.
func standbyLagOf(s *raftgroup.Status) int64 {
	if s.StandbyLag == raftgroup.UnknownLag || len(s.Standbys) == 0 {
		return -1
	}
	return int64(s.StandbyLag / time.Second)
}

// raftStatus implements RAFT STATUS.
func (g *Group) raftStatus(_ *engine.Session, c *command.Ctx) {
	s := g.Status()
	if s.Role == raftgroup.Leader {
		// Clients compare the followers with this commit index, so it must cover every acknowledged write.
		g.withNode(func(n *raftgroup.Node) { s = new(n.Status()) })
	}
	text := func(name, value string) {
		c.BulkString(name)
		c.BulkString(value)
	}
	number := func(name string, value int64) {
		c.BulkString(name)
		c.Int(value)
	}
	c.Map(18)
	text("group", g.cfg.RaftGroup)
	text("id", formatID(s.ID))
	text("address", clientAddress(s.Address))
	text("role", string(s.Role))
	number("term", int64(s.Term))
	text("leader", clientAddress(s.Leader))
	number("ready", infotext.Flag(g.CheckReady() == nil))
	number("commit-index", int64(s.CommitIndex))
	number("applied-index", int64(s.AppliedIndex))
	number("last-index", int64(s.LastIndex))
	number("snapshot-index", int64(s.SnapshotIndex))
	number("offset", s.Offset)
	number("log-format", int64(s.Format))
	number("quorum", infotext.Flag(s.HasQuorum))
	number("standby-lag-seconds", standbyLagOf(s))
	text("problem", g.problem())
	text("files", g.filesNotice())
	c.BulkString("members")
	c.Array(len(s.Members))
	for _, m := range s.Members {
		c.Map(7)
		text("address", clientAddress(m.Address))
		text("id", formatID(m.ID))
		text("role", roleOf(&m))
		number("reachable", infotext.Flag(m.Reachable))
		number("match-index", int64(m.MatchIndex))
		number("lag", lagOf(s, &m))
		number("standby", infotext.Flag(m.Standby))
	}
}

// LogState describes the Raft log in the terms of an AOF.
func (g *Group) LogState() persistence.LogState {
	state := persistence.LogState{Enabled: true, Failed: g.diskError.Load() != nil}
	if m := g.member.Load(); m != nil {
		state.CurrentSize = m.wal.Size()
	}
	return state
}

// Info writes the Raft section of INFO.
func (g *Group) Info(i *infotext.Writer) {
	s := g.Status()
	var voters, reachable, learners, standbys, maxLag int64
	for _, m := range s.Members {
		if m.Standby {
			standbys += infotext.Flag(m.ID != 0 && m.Reachable)
			continue
		}
		voters += infotext.Flag(m.Voter)
		reachable += infotext.Flag(m.Voter && m.Reachable)
		learners += infotext.Flag(!m.Voter && m.ID != 0)
		maxLag = max(maxLag, lagOf(s, &m))
	}
	log := g.LogState()
	i.Word("raft_group", g.cfg.RaftGroup)
	i.Word("raft_copy", g.cfg.RaftCopy)
	i.Word("raft_node_id", formatID(s.ID))
	i.Word("raft_role", string(s.Role))
	i.Num("raft_replaced", infotext.Flag(s.Replaced))
	i.Num("raft_is_leader", infotext.Flag(s.Role == raftgroup.Leader))
	i.Num("raft_serves_as_leader", infotext.Flag(g.CheckLeader() == nil))
	i.Num("raft_ready", infotext.Flag(g.CheckReady() == nil))
	i.Num("raft_term", int64(s.Term))
	i.Word("raft_leader", clientAddress(s.Leader))
	i.Num("raft_leader_changes", s.LeaderChanges)
	i.Num("raft_has_quorum", infotext.Flag(s.HasQuorum))
	i.Num("raft_nodes", int64(len(s.Addresses)))
	i.Num("raft_voters", voters)
	i.Num("raft_voters_reachable", reachable)
	i.Num("raft_learners", learners)
	i.Num("raft_standbys", int64(len(s.Standbys)))
	i.Num("raft_standbys_reachable", standbys)
	i.Num("raft_standby_lag_seconds", standbyLagOf(s))
	i.Num("raft_commit_index", int64(s.CommitIndex))
	i.Num("raft_applied_index", int64(s.AppliedIndex))
	i.Num("raft_snapshot_index", int64(s.SnapshotIndex))
	i.Num("raft_max_follower_lag", maxLag)
	i.Num("raft_uncommitted_bytes", g.leaderLog.uncommitted())
	i.Num("raft_write_limit", s.WriteLimit)
	i.Num("raft_failed_logins", g.bus.FailedLogins())
	i.Num("raft_dataset_broken", infotext.Flag(s.Defect != ""))
	i.Num("raft_dataset_defects", s.Defects)
	i.Num("raft_dataset_repairs", s.Repairs)
	i.Num("raft_rewinds", s.Rewinds)
	i.Num("raft_failed_rewinds", s.FailedRewinds)
	i.Num("raft_forked_logs", g.forkedLogs.Load())
	i.Num("raft_unapplied_changes", g.unapplied.Load())
	i.Num("raft_log_format", int64(s.Format))
	i.Num("raft_log_bytes", log.CurrentSize)
	i.Word("raft_log_write_status", infotext.OkOrErr(!log.Failed))
	g.relayInfo(i)
	g.verifier.Info(i)
	i.Num("raft_stripe_max_size", g.stripeLimit.Load())
	g.timings.info(i)
	g.Shard.Info(i)
}

// Topology returns the group as SENTINEL and CLUSTER describe it.
func (g *Group) Topology() discovery.Topology { return topologyOf(g.dir.Group, g.Status()) }

func topologyOf(name string, s *raftgroup.Status) discovery.Topology {
	t := discovery.Topology{Name: name, Term: s.Term, Self: -1, Leader: -1}
	members := s.Members
	if s.Leader != "" && !slices.ContainsFunc(members, func(m raftgroup.MemberStatus) bool { return m.Leader }) {
		// A node that is joining or catching up is in contact with the leader before its log names it.
		leader := raftgroup.Member{ID: s.LeaderID, Address: s.Leader}
		members = append(slices.Clip(members), raftgroup.MemberStatus{Member: leader, Leader: true, Reachable: true})
	}
	for _, m := range members {
		a, err := config.ParseRaftAddress(m.Address)
		// Clients must not read from another site, unless they have chosen to connect there.
		if err != nil || m.ID == 0 || (m.Standby && m.ID != s.ID && !m.Leader) {
			continue
		}
		if m.ID == s.ID {
			t.Self = len(t.Nodes)
			m.Offset = s.Offset
		}
		if m.Leader {
			t.Leader = len(t.Nodes)
		}
		t.Nodes = append(t.Nodes, discovery.Node{
			ID: NodeID(m.ID), Host: a.Host, Port: a.Port, BusPort: a.BusPort,
			Reachable: m.Reachable, Voter: m.Voter, Offset: m.Offset,
		})
	}
	return t
}

// CountFollowers implements master.Master.CountFollowers.
func (g *Group) CountFollowers(offset int64) int64 {
	var voters, stored int64
	for _, m := range g.Status().Members {
		voters += infotext.Flag(m.Voter)
		stored += infotext.Flag(m.ID != 0 && !m.Leader && m.Offset >= offset)
	}
	return max(stored, voters/2) // a reply waits for a majority, which has at least this many followers
}

// CountReachable implements master.Master.CountReachable.
func (g *Group) CountReachable() (n int) {
	s := g.Status()
	for _, m := range s.Members {
		if m.ID != 0 && m.ID != s.ID && m.Reachable {
			n++
		}
	}
	return n
}
