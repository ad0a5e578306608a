package cluster

import (
	"cmp"
	"maps"
	"slices"
)

// Tick is called ten times per second, or twice if the cluster is calm.
func (s *State) Tick() {
	s.lastEpoch = s.CurrentEpoch
	s.reconnect()
	if since := s.Now - s.pinged; since >= 1000 || since < 0 { // a clock may be set back
		s.pinged = s.Now
		s.pingOldest()
	}
	orphans := s.checkNodes()
	if s.manual.until != 0 && s.manual.until < s.Now {
		s.log.Warningf("Manual failover timed out.")
		s.endManualFailover()
	}
	if s.Self.Is(Replica) {
		s.advanceManualFailover()
		s.advanceElection()
		if orphans && s.AllowMigration {
			s.migrate()
		}
	}
	if s.down {
		s.todo |= evaluate
	}
	s.finish()
}

// Calm says that all nodes are connected, answer, and have nothing to decide, and that the timeout is so long that half
// a second more or less until the next Tick does not matter. A ping that is not answered by then ends the calm.
// A node that is only dialed now and then does not end it: see awaitsRedial.
func (s *State) Calm() bool {
	if s.down || s.doubt.since != 0 || s.manual.until != 0 ||
		min(s.NodeTimeout, cmp.Or(s.PingInterval, s.NodeTimeout)) < 5000 {
		return false
	}
	return !slices.ContainsFunc(s.nodes, func(n *Node) bool {
		switch {
		case n.Is(Myself|NoAddr) || s.awaitsRedial(n):
			return false
		case n.Is(Handshake|PFail|Fail) || n.link == nil || !n.link.up:
			return true
		}
		return n.PingSent != 0 && s.Now-n.PingSent >= 500
	})
}

// pingOldest pings, of a few nodes by chance, the one that was heard of least recently.
func (s *State) pingOldest() {
	var oldest *Node
	for range 5 {
		n := s.nodes[s.rand.IntN(len(s.nodes))]
		if n.link == nil || !n.link.up || n.PingSent != 0 || n.Is(Myself|Handshake) {
			continue
		}
		if oldest == nil || n.PongReceived < oldest.PongReceived {
			oldest = n
		}
	}
	if oldest != nil {
		s.sendPing(oldest.link, Ping)
	}
}

// checkNodes pings each node that has not answered for half the timeout, and marks nodes that do not answer as
// suspects. It reports whether a master has lost its replicas and this node could be the one to move there.
func (s *State) checkNodes() (orphans bool) {
	me, most, mine := s.Self, 0, 0
	var suspects, newSuspects []*Node
	for _, n := range s.nodes {
		if n.Is(Myself | NoAddr | Handshake) {
			continue
		}
		if me.Is(Replica) && n.Is(Master) && !n.Is(Fail) {
			ok := n.workingReplicas(Fail)
			orphans = orphans || ok == 0 && n.NumSlots > 0 && n.Is(MigrateTo)
			most = max(most, ok)
			if me.Master == n {
				mine = ok
			}
		}
		suspected := n.Is(PFail)
		s.checkNode(n)
		if !n.Is(PFail) {
			continue
		}
		suspects = append(suspects, n)
		if !suspected {
			newSuspects = append(newSuspects, n)
		}
	}
	s.suspects = suspects
	s.reportSuspects(newSuspects)
	return orphans && most >= 2 && mine == most
}

func (s *State) checkNode(n *Node) {
	silence := s.Now - n.dataReceived
	if l := n.link; l != nil {
		unanswered := n.PingSent != 0 && s.Now-n.PingSent > s.NodeTimeout/2
		if unanswered && silence > s.NodeTimeout/2 && s.Now-l.Created > s.NodeTimeout {
			s.closeLink(l) // it may be the connection, not the node
		}
	}
	if l := n.link; l != nil {
		due := n.PingSent == 0 && s.Now-n.PongReceived > cmp.Or(s.PingInterval, s.NodeTimeout/2)
		asked := s.Self.Is(Master) && s.manual.until != 0 && s.manual.by == n // it waits for this master's offset
		switch {
		case l.up && (due || asked):
			s.sendPing(l, Ping)
			return
		case due:
			n.PingSent = s.Now // the connection may never stand
			return
		}
	}
	// Other data counts as an answer, too: pongs may stand behind much of it.
	if n.PingSent != 0 && min(s.Now-n.PingSent, silence) > s.NodeTimeout && !n.Is(PFail|Fail) {
		s.log.Debugf("*** NODE %s possibly failing", n)
		n.Flags |= PFail
		s.todo |= evaluate
		s.judge(n) // a single master decides alone
	}
}

// noteAnswer notes a pong, and ends the suspicion against its sender.
func (s *State) noteAnswer(n *Node) {
	n.PongReceived, n.PingSent = s.Now, 0
	n.owed = max(n.owed-1, 0)
	n.reports = nil // they are about an outage that is over, and must not count towards the quorum in the next one
	if n.Is(PFail) {
		n.Flags &^= PFail
		s.healthChanged(n)
	} else if n.Is(Fail) {
		s.forgive(n)
	}
}

// forgive takes the verdict of failure back from a node that answers again. A master with slots has to wait: a replica
// may be about to take over.
func (s *State) forgive(n *Node) {
	switch {
	case n.Is(Replica):
		s.log.Noticef("Clear FAIL state for node %s: replica is reachable again.", n)
	case n.NumSlots == 0:
		s.log.Noticef("Clear FAIL state for node %s: master without slots is reachable again.", n)
	case s.Now-n.failedAt > 2*s.NodeTimeout:
		s.log.Noticef("Clear FAIL state for node %s: is reachable again and nobody is serving its slots after some time.", n)
	default:
		return
	}
	n.Flags &^= Fail
	s.healthChanged(n)
}

// healthChanged is called when a node's PFail or Fail flag has changed. Evaluating the cluster looks at all nodes, and
// only those with slots matter to it.
func (s *State) healthChanged(n *Node) {
	s.todo |= save
	if n.NumSlots > 0 {
		s.todo |= evaluate
	}
}

// noteReport notes what a master says of a node.
func (s *State) noteReport(n, by *Node, fails bool) {
	if !fails {
		if s.dropReport(n, by) {
			s.log.Verbosef("Node %s reported node %s is back online.", by, n)
		}
		return
	}
	if _, known := n.reports[by]; !known {
		s.log.Verbosef("Node %s reported node %s as not reachable.", by, n)
	}
	if n.reports == nil {
		n.reports = map[*Node]int64{}
	}
	n.reports[by], n.reportedAt = s.Now, s.Now
	s.judge(n)
}

func (s *State) dropReport(n, by *Node) bool {
	_, known := n.reports[by]
	delete(n.reports, by)
	return known
}

// FailureReports counts the masters that say that a node fails, this one left out.
func (s *State) FailureReports(n *Node) int {
	maps.DeleteFunc(n.reports, func(_ *Node, at int64) bool { return s.reportExpired(at) })
	return len(n.reports)
}

// isReported reports in constant time whether a master has recently said that a node fails.
func (s *State) isReported(n *Node) bool {
	if n.reports != nil && (len(n.reports) == 0 || s.reportExpired(n.reportedAt)) {
		n.reports = nil
	}
	return n.reports != nil
}

func (s *State) reportExpired(at int64) bool { return s.Now-at > 2*s.NodeTimeout }

// judge declares a node as failed if this one can't reach it and most masters say the same.
func (s *State) judge(n *Node) {
	if !n.Is(PFail) || n.Is(Fail) {
		return
	}
	if len(n.reports)+1 < s.quorum() { // too few even with the expired ones, so there is no need to look at each
		return
	}
	votes := s.FailureReports(n)
	if s.Self.Is(Master) {
		votes++
	}
	if votes < s.quorum() {
		return
	}
	s.log.Noticef("Marking node %s as failing (quorum reached).", n)
	s.condemn(n)
	m := s.header(FailMessage)
	m.About = n.ID
	s.broadcast(m)
}

func (s *State) condemn(n *Node) {
	n.Flags = n.Flags&^PFail | Fail
	n.failedAt = s.Now
	s.healthChanged(n)
}

func (s *State) receiveFail(from *Node, m *Message) {
	if from == nil {
		s.log.Noticef("Ignoring FAIL message from unknown node %s about %s", m.Sender, m.About)
		return
	}
	n := s.byID[m.About]
	if n == s.Self {
		s.noteCondemned()
	} else if n != nil && !n.Is(Fail) {
		s.log.Noticef("FAIL message received from %s about %s", m.Sender, m.About)
		s.condemn(n)
	}
}
