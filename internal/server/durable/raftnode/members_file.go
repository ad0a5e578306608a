package raftnode

import (
	"errors"
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
)

// A node that loses its disk has only raft-nodes and raft-standby-nodes to find its group. With lists that are out of
// date, it may stay outside, or found an empty group. So each node keeps them current in its configuration file.

// memberLists holds values of raft-nodes and raft-standby-nodes.
type memberLists struct{ nodes, standbys []string }

func (l memberLists) equal(other memberLists) bool {
	return sameAddresses(l.nodes, other.nodes) && sameAddresses(l.standbys, other.standbys)
}

func sameAddresses(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// currentLists returns the group's lists. ok is false unless this node knows them, and has the role that they give it.
// A learner may be waiting because its file calls it a standby.
func (g *Group) currentLists() (l memberLists, ok bool) {
	s := g.Status()
	hasRole := s.Role == raftgroup.Leader || s.Role == raftgroup.Follower || s.Role == raftgroup.Standby
	ok = hasRole && !s.Moving && !g.IsBehind() && slices.Contains(allAddresses(s), s.Address)
	return memberLists{s.Addresses, s.Standbys}, ok
}

// adoptLists puts the lists into the running configuration. A move is over by then, so its confirmation is dropped. The
// gate must be held exclusively.
func (g *Group) adoptLists(l memberLists) {
	g.cfg.RaftNodes, g.cfg.RaftStandbyNodes, g.cfg.RaftMoveTo = l.nodes, l.standbys, nil
}

// withCurrentNodes wraps CONFIG REWRITE, which runs with the gate held exclusively, and may come before recordMembers.
func (g *Group) withCurrentNodes(rewrite engine.Handler) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		if l, ok := g.currentLists(); ok {
			g.adoptLists(l)
		}
		rewrite(s, c)
	}
}

// recordMembers writes the lists to the configuration file whenever they change. In between, it leaves the file alone,
// because an operator may be preparing a move.
func (g *Group) recordMembers() {
	const retryInterval = time.Minute
	recorded := memberLists{g.seeds, g.standbySeeds}
	if g.mayMove {
		recorded = memberLists{} // raft-move-to has to go
	}
	w := g.space.NewWorker()
	var failed memberLists
	var retryAt time.Duration
	for g.beat.Wait(g.ctx, time.Second) {
		l, ok := g.currentLists()
		isRetry := l.equal(failed)
		if !ok || l.equal(recorded) || (isRetry && now() < retryAt) {
			continue
		}
		if !isRetry {
			w.Exclusively(func() { g.adoptLists(l) })
		}
		err := g.configFile.RewriteMembers(l.nodes, l.standbys)
		switch {
		case err == nil:
			recorded, failed = l, memberLists{}
			g.log.Noticef("The configuration file now lists the current nodes of the Raft group")
			continue
		case errors.Is(err, config.ErrFileBusy):
			continue
		case !isRetry:
			g.log.Warningf("Can't record the nodes of the Raft group: %v. Before its next start, give this node the "+
				"raft-nodes %q and the raft-standby-nodes %q. It needs them if it loses its disk.", err, l.nodes,
				l.standbys)
		}
		failed, retryAt = l, now()+retryInterval
	}
}
