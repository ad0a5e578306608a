package raftgroup

import "slices"

// Severity says how much of its service a node cannot provide.
type Severity int

// The severities, from best to worst.
const (
	Fit      Severity = iota
	Degraded          // some commands would fail, but writes would succeed
	Unfit             // a new client could not write
)

// Impediment is what keeps a node from serving clients as the leader, or would if it led. The zero value means nothing.
//
// Such a node leads only for want of a better one. It cannot be excluded altogether, because it may have the longest
// log, and because all nodes may have the same impediment.
type Impediment struct {
	Severity Severity `json:"severity"`
	Reason   string   `json:"reason"` // a sentence without its subject
}

// impediment returns this node's Impediment.
func (n *Node) impediment() Impediment {
	switch limit := lagTimeouts * n.cfg.ElectionTimeout; {
	case !n.dataset.loaded || n.dataset.replaying || n.dataset.rewind.doubtful:
		return Impediment{Unfit, "is loading its data"}
	case n.taskDuration() > limit:
		return Impediment{Unfit, "is running a slow command"}
	case n.lag() > limit:
		return Impediment{Unfit, "lags behind the leader"}
	}
	known := n.host.Impediment()
	if known.Severity != Unfit && n.host.Now() < n.stalls.impededUntil {
		return stalledProcess
	}
	return known
}

// severityOf returns the severity of another node's impediment. A node that is absent or not ready is unfit.
func (n *Node) severityOf(id uint64) Severity {
	if p := n.peerByID(id); p != nil && p.Ready {
		return p.Health.Impediment.Severity
	}
	return Unfit
}

// knowsFitterVoter reports whether another voter would serve clients better than this node.
func (n *Node) knowsFitterVoter() bool {
	own := n.impediment().Severity
	return slices.ContainsFunc(n.membership.Members, func(m Member) bool { return m.Voter && n.severityOf(m.ID) < own })
}

// isHealthyFollower returns the value of MemberStatus.Healthy.
func (n *Node) isHealthyFollower(m Member) bool {
	return m.Voter && n.severityOf(m.ID) == Fit && n.peerByID(m.ID).Health.Trouble == ""
}

// bestSuccessor returns the most suitable ready voter, or 0 if there is none. A right clock counts most, because a
// wrong one destroys keys. Next come the least impediment and the longest log.
func (n *Node) bestSuccessor() uint64 {
	for _, rightClock := range []bool{true, false} {
		for severity := Fit; severity <= Unfit; severity++ {
			id := n.longestLog(func(id uint64) bool {
				return n.isReady(id) && n.hasRightClock(id) == rightClock && n.severityOf(id) == severity
			})
			if id != 0 {
				return id
			}
		}
	}
	return 0
}

// yieldTimeouts is the number of election timeouts that a new leader has to overcome its impediment.
const yieldTimeouts = 2

// yieldToFitterVoter makes a leader that was elected in spite of an impediment hand over to a better node.
//
// An impediment that arises later is no reason to, except for stalls. A pause of the leader is meant to stop the
// group's writes, and the clients that fill one leader would fill the next.
func (n *Node) yieldToFitterVoter() {
	t := n.tenure
	own := Unfit
	if n.serving() {
		if t.impediment != n.host.Impediment() {
			t.impediment = Impediment{}
		}
		own = t.impediment.Severity
	}
	switch {
	case t.successor != 0 || n.repair.forced || n.host.Now()-t.began < yieldTimeouts*n.cfg.ElectionTimeout:
	case own != Fit:
		if id := n.bestSuccessor(); n.severityOf(id) < own && n.hasRightClock(id) {
			n.beginTransfer(id)
		}
	case n.stalls.lostPeriods >= maxLostPeriods && n.impediment() == stalledProcess:
		n.yieldToSteadyVoter()
	}
}
