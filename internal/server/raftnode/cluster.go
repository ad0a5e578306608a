package raftnode

import (
	"time"

	"vermilion/internal/config"
	"vermilion/internal/layout"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/engine"
)

// This file redirects the clients to which the group answers as a cluster of one shard.

// electionWaitTimeouts is the number of election timeouts after the loss of a leader during which the commands of
// cluster clients wait for the next one. A node that has been cut off for longer refuses them at once.
const electionWaitTimeouts = 4

// IsElecting implements engine.Group.
func (g *Group) IsElecting() bool {
	if g.state.Load().Leader != "" {
		return g.IsChangingRole()
	}
	return now()-time.Duration(g.leaderKnown.Load()) < electionWaitTimeouts*g.timeout
}

// Redirect implements engine.Group.
func (g *Group) Redirect(s *engine.Session, slot int, needs engine.DataAccess) string {
	state := g.state.Load()
	if needs < engine.ReadsData || (needs == engine.ReadsData && s.Settings.ReadOnly && state.Readable) {
		return ""
	}
	leader, err := config.ParseRaftAddress(state.Leader)
	if err != nil || state.Role == raftgroup.Leader || state.Role == raftgroup.Removed {
		return engine.ErrClusterDown
	}
	// The address is not taken from the layout, which lists the members as this node's log has them. A node that is
	// joining or catching up is in contact with the leader before its log names it.
	to := layout.Endpoint{IP: leader.Host, IPv6: leader.Host, Port: leader.Port, TLSPort: leader.Port}
	return s.RedirectTo("MOVED", slot, &to)
}
