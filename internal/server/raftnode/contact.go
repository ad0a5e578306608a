package raftnode

import (
	"time"

	"vermilion/internal/raftgroup"
)

// watchPeers keeps up to date what this node derives from its contact with the others.
func (g *Group) watchPeers() {
	tick := time.NewTicker(g.timeout * 5 / raftgroup.TicksPerElection)
	defer tick.Stop()
	for {
		if g.isInTouch() {
			g.lastInTouch.Store(int64(now()))
		}
		s := g.status.Load()
		g.timings.keepPeers(s.Addresses)
		if s.Capacity != 0 { // as the leader, this node must not accept what another one cannot store
			g.shardLimit.Store(g.space.LimitShards(s.Capacity))
		}
		select {
		case <-g.ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// isInTouch reports whether this node has all changes of the group, except perhaps those of the last moments.
func (g *Group) isInTouch() bool { return g.HasLease() || g.status.Load().CaughtUp }

// HasStaleUsers implements engine.Group. A restart does not renew the trust, because a revoked user could cause one.
func (g *Group) HasStaleUsers() bool {
	maxAge := time.Duration(g.cfg.RaftAclMaxAge) * time.Second
	hasGroupUsers := *g.shared.secret.Load() != ""
	if maxAge == 0 || !hasGroupUsers || g.isInTouch() {
		return false
	}
	last := time.Duration(g.lastInTouch.Load())
	return last == 0 || now()-last > maxAge
}
