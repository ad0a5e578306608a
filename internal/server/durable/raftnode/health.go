package raftnode

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/engine"
)

// health finds the faults that Raft does not notice. Its connections last for months, so they say nothing about a
// password, a certificate or a firewall that has changed since. Each node therefore opens a new connection to each
// other node now and then.
type health struct {
	group    *Group
	failures atomic.Pointer[[]linkFailure] // the links that have failed twice in a row

	busyUntil atomic.Int64 // see noteScript; on the clock of now
	diskSpace atomic.Pointer[raftgroup.DiskSpace]
}

// linkTarget describes a connection that this node must be able to open.
type linkTarget struct {
	address string
	node    uint64
	relay   bool // it carries a client of the proxy port
}

type linkFailure struct {
	linkTarget
	err error
}

// String returns the failure as a sentence without its subject.
func (f linkFailure) String() string {
	if f.relay {
		return fmt.Sprintf("cannot relay the clients of its proxy port to %s: %v", f.address, f.err)
	}
	return fmt.Sprintf("cannot open a new connection to %s: %v", f.address, f.err)
}

// linkCheck is the result of the last attempt to open a link.
type linkCheck struct {
	next     time.Duration // when to try again, on the clock of now
	failures int           // in a row
	err      error
}

// linkCheckTimeouts is the number of election timeouts between two checks of a link that works.
const linkCheckTimeouts = 5

func (h *health) init(g *Group) {
	h.group = g
	h.failures.Store(new([]linkFailure))
	h.diskSpace.Store(new(raftgroup.DiskSpace))
}

// checkLinks keeps health.failures up to date until the node stops.
func (h *health) checkLinks() {
	g := h.group
	tick := time.NewTicker(g.timeout)
	defer tick.Stop()
	var checks map[linkTarget]*linkCheck
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-tick.C:
		}
		links := h.links()
		previous := checks
		checks = map[linkTarget]*linkCheck{}
		var attempts sync.WaitGroup
		for _, l := range links {
			c := previous[l]
			if c == nil {
				c = new(linkCheck)
			}
			if now() >= c.next {
				attempts.Go(crash.Guarded(func() { h.check(l, c) }))
			}
			checks[l] = c
		}
		attempts.Wait()
		var failures []linkFailure
		for _, l := range links {
			if c := checks[l]; c.failures >= 2 { // a single failure may be due to a restart or an election
				failures = append(failures, linkFailure{l, c.err})
			}
		}
		h.failures.Store(&failures)
	}
}

// links returns the links to check. Nodes that are not reachable at all are reported as missing.
func (h *health) links() (links []linkTarget) {
	g := h.group
	s := g.Status()
	for _, m := range s.Members {
		if m.Reachable && m.ID != 0 && m.ID != s.ID && s.Role != raftgroup.Removed {
			links = append(links, linkTarget{m.Address, m.ID, m.Leader && g.cfg.RaftProxyPort != 0})
		}
	}
	return links
}

// check opens and closes a link, and records the result in c.
func (h *health) check(l linkTarget, c *linkCheck) {
	g := h.group
	conn, err := g.bus.Dial(g.ctx, raftbus.Target{Address: l.address, ID: l.node}, raftbus.Messages, nil)
	if err != nil {
		c.failures++
		c.err = err
		return
	}
	conn.Close()
	*c = linkCheck{next: now() + linkCheckTimeouts*g.timeout}
}

// checkLeaderLink returns an error if this node cannot open a connection to the leader.
func (h *health) checkLeaderLink(s *raftgroup.Status) error {
	for _, f := range *h.failures.Load() {
		if f.address == s.Leader {
			return fmt.Errorf("this node %v", f)
		}
	}
	return nil
}

// Descriptions of a node, as sentences without their subject.
const (
	atMaxclients  = "refuses new clients, because it has reached maxclients"
	hasPaused     = "has paused its clients"
	buildsIndexes = "is building its search indexes"
)

// acceptsClients reports whether maxclients allows another client.
func (g *Group) acceptsClients() bool { return g.engine.Ports.HasCapacity() }

// Trouble implements raftgroup.Host.
func (m *member) Trouble() string {
	g := m.group
	diskError, failures := g.diskError.Load(), *g.health.failures.Load()
	switch {
	case diskError != nil:
		return fmt.Sprintf("cannot write its log: %v", *diskError)
	case len(failures) != 0:
		return failures[0].String()
	case !g.acceptsClients():
		return atMaxclients
	case g.engine.Conditions.Any(engine.IsPaused):
		return hasPaused
	case g.engine.Conditions.Any(engine.RDBFailed):
		return "has failed to save its RDB file"
	case g.indexes.IsRebuilding():
		return buildsIndexes
	case g.timings.slowFsyncs.isLasting():
		return hasSlowDisk
	}
	return ""
}

// isUndisturbed reports whether a change of the leader would end neither a slot migration nor an operator's pause.
func (h *health) isUndisturbed() bool {
	return !h.group.Shard.IsMovingSlots() && !h.group.engine.Conditions.Any(engine.IsPaused)
}

// noteScript is called again and again while a script runs. The node counts as busy until shortly after the last call
// for a slow one. Its tasks would not show that while the group is idle.
func (h *health) noteScript(running time.Duration) {
	if timeout := h.group.timeout; running > timeout {
		h.busyUntil.Store(int64(now() + timeout/2))
	}
}

// Impediment implements raftgroup.Host.
func (m *member) Impediment() raftgroup.Impediment {
	switch g := m.group; {
	case g.engine.Conditions.Any(engine.IsPaused):
		return raftgroup.Impediment{Severity: raftgroup.Unfit, Reason: hasPaused}
	case !g.acceptsClients():
		return raftgroup.Impediment{Severity: raftgroup.Unfit, Reason: atMaxclients}
	case now() < time.Duration(g.health.busyUntil.Load()):
		return raftgroup.Impediment{Severity: raftgroup.Unfit, Reason: "is running a slow script"}
	case g.engine.Conditions.Any(engine.NotLeader) && g.indexes.IsBackfilling(), g.indexes.IsRebuilding():
		return raftgroup.Impediment{Severity: raftgroup.Degraded, Reason: buildsIndexes}
	}
	return raftgroup.Impediment{}
}
