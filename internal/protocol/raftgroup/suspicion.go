package raftgroup

import (
	"time"

	"vermilion/internal/base/logfile"
)

// When a leader's process dies, its machine closes its connections. The followers then need not wait for an election
// timeout of silence. They still keep their promises (lease.go), because a proxy or a firewall can close the
// connections of a living leader too. A suspicion thus decides only when a node runs, and safety never depends on it.
//
//	last heartbeat    connection closes    promises end
//	──────┴───────────────────┴─────────────────┴─┬───────┬───────┬───────┬──>
//	                                              a       b       a       b    turns to ask for pre-votes
//
// The voters take turns, so that they do not split the vote. A node that does not suspect the leader ignores them, so
// it takes a majority to replace it. The turns end with a message from the leader, with a new term, or after two
// election timeouts of silence. Raft's own timer keeps running, and takes over if they bring no leader.

// turnsPerPromise is the number of turns in the length of a promise. A turn thus outlasts a round trip.
const turnsPerPromise = 5

// suspicion is the state of a follower that has lost a connection from its leader, and has not heard from it since.
type suspicion struct {
	leader   uint64 // 0 if there is no suspicion
	term     uint64
	nextTurn time.Duration
}

// Disconnected tells the node that a connection has ended on which the node with an ID has sent it messages. The host
// must have passed those to Receive first. The call is only a hint, so it may be omitted or be wrong.
func (n *Node) Disconnected(id uint64) {
	if id != n.leader || n.tenure != nil || n.suspectsLeader() {
		return
	}
	n.host.Logf(logfile.Verbose, "A connection from the Raft leader %s has ended", n.addressOf(id))
	rank, _ := n.rankAmongSuccessors(id)
	// The first turn comes a little late, because the promises of the others do not end at quite the same moment.
	first := max(n.noVoteBefore, n.host.Now()) + n.turnLength()/4
	n.suspicion = suspicion{leader: id, term: n.term(), nextTurn: first + time.Duration(rank)*n.turnLength()}
}

// suspectsLeader reports whether the node has reason to think that the leader of its term has died.
func (n *Node) suspectsLeader() bool {
	s := &n.suspicion
	return s.leader != 0 && s.term == n.term() && n.host.Now() < n.heardAt+2*n.cfg.ElectionTimeout
}

func (n *Node) turnLength() time.Duration {
	return max(n.lastPromise, n.cfg.MinPromise) / turnsPerPromise
}

// rankAmongSuccessors returns the position of this node among the voters other than a leader, and their number.
func (n *Node) rankAmongSuccessors(leader uint64) (rank, successors int) {
	for _, m := range n.membership.Members {
		if !m.Voter || m.ID == leader {
			continue
		}
		successors++
		if m.ID < n.cfg.ID {
			rank++
		}
	}
	return rank, successors
}

// takeTurn asks for pre-votes if it is this node's turn, and returns the time until its next one.
func (n *Node) takeTurn() (wait time.Duration) {
	s, now := &n.suspicion, n.host.Now()
	if now < s.nextTurn {
		return s.nextTurn - now
	}
	_ = n.raft.ForgetLeader() // cannot fail
	_ = n.raft.Campaign()     // likewise; it does nothing on a learner
	_, successors := n.rankAmongSuccessors(s.leader)
	round := max(time.Duration(successors)*n.turnLength(), time.Millisecond)
	wait = round - (now-s.nextTurn)%round // a late call must not shift the turns
	s.nextTurn = now + wait
	return wait
}
