package cluster

import "slices"

// doubt is the state of a master whose process stood still, as when its machine was suspended: a replica may have taken
// over meanwhile. The master lets its clients wait until it knows.
//
//	Wake ── Ping ──> all masters ── Pong from a majority ──┬─ no new master ──> clients go on
//	                                                       └─ a new one ──> wait for its message
//
// A replica that takes over needs the votes of a majority. So at least one master of any majority that answers has
// voted, and its answer tells the epoch of the vote.
type doubt struct {
	since     int64  // when it began; 0: there is none
	epoch     uint64 // CurrentEpoch before
	condemned int64  // when this node was told that most masters take it for failed; 0: it was not
}

const (
	// holdTime is how long clients wait for a majority. Then they are told that the cluster is down.
	holdTime = 2000
	// successionTime is how long it may take the replicas of a failed master to elect one of them, and the winner to
	// tell all. If there is none by then, they could not.
	successionTime = 2000
)

// Wake tells a node that it stood still for so many ms, before it does anything else. What others have said meanwhile
// waits to be heard, so they get their time to answer again: without that, nodes which stood still together would find
// each other failed.
func (s *State) Wake(still int64) {
	for _, n := range s.nodes {
		n.dataReceived = s.Now
		if n.PingSent != 0 {
			n.PingSent = s.Now
		}
	}
	s.election = election{} // another replica may have won a later one
	s.woke = s.Now
	if s.Self.Is(Master) && s.Self.NumSlots > 0 && still > s.NodeTimeout/2 {
		s.doubt = doubt{since: s.Now, epoch: s.lastEpoch}
		s.changed = true
		s.log.Noticef("This node stood still for %d ms. Clients wait until most masters have answered.", still)
		s.askMasters()
	}
	s.finish()
}

// noteCondemned is called when another node says that most masters take this one for failed. If that is because it
// stood still, one of its replicas is about to take over.
func (s *State) noteCondemned() {
	if s.Self.Is(Replica) || s.woke == 0 || s.Now-s.woke > s.NodeTimeout {
		return
	}
	if s.doubt.since == 0 {
		s.doubt = doubt{since: s.Now, epoch: s.CurrentEpoch}
		s.changed = true
	}
	if s.doubt.condemned == 0 {
		s.doubt.condemned = s.Now
	}
}

// noteSuspected is called when another master reports this one as PFAIL. If this one has just come out of a pause, the
// masters may be about to agree on FAIL, although each of them has answered its ping.
func (s *State) noteSuspected() {
	if s.doubt.since != 0 {
		s.noteCondemned()
	}
}

// InDoubt reports that clients have to wait until this master knows whether it still is one.
func (s *State) InDoubt() bool { return s.doubt.since != 0 && !s.isolated() }

// isolated reports that a node in doubt can't reach a majority.
func (s *State) isolated() bool {
	return s.doubt.since != 0 && s.Now-s.doubt.since >= holdTime && !s.answered()
}

// askMasters pings all masters, and notes which answer is the one to that.
func (s *State) askMasters() {
	for _, n := range s.nodes {
		if !s.votes(n) {
			continue
		}
		n.owed = 1
		if l := n.link; l != nil && l.up {
			s.sendPing(l, Ping)
			n.owed = l.unanswered
		}
	}
}

// votes reports that a node is another master with slots. A majority of these masters decides.
func (s *State) votes(n *Node) bool { return n != s.Self && n.Is(Master) && n.NumSlots > 0 }

// answered reports that a majority of the masters has answered since askMasters.
func (s *State) answered() bool {
	heard := 1
	for _, n := range s.nodes {
		if s.votes(n) && n.owed == 0 {
			heard++
		}
	}
	return heard >= s.quorum()
}

// resolveDoubt looks whether the doubt is over.
func (s *State) resolveDoubt() {
	d := &s.doubt
	switch {
	case d.since == 0:
		return
	case s.Self.Is(Replica) || s.Self.NumSlots == 0: // it was replaced
	case !s.answered():
		if s.isolated() {
			s.todo |= evaluate
		}
		return
	case s.CurrentEpoch > d.epoch && !s.knowsWinner() && s.Now-d.since < successionTime:
		return
	case d.condemned != 0 && s.Now-d.condemned < successionTime && s.Self.workingReplicas(Fail|PFail) > 0:
		return
	}
	s.doubt = doubt{}
	s.changed = true
}

// knowsWinner reports that a known node has the newest epoch: that node has won the last election, and has said so.
func (s *State) knowsWinner() bool {
	return slices.ContainsFunc(s.nodes, func(n *Node) bool { return n.ConfigEpoch >= s.CurrentEpoch })
}
