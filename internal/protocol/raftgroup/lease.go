package raftgroup

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The lease
//
// A reply must not leave a leader that may have been replaced, because the new leader may have newer data. The rules:
//
//   - Each heartbeat asks for a promise to take no part in elections for some time. A follower grants at most its own
//     election timeout, and its answer says how much it has granted. A later promise never shortens an earlier one.
//   - A node that starts has forgotten its promises, so it takes no part in elections for one election timeout.
//   - The leader relies on a promise from the moment at which it sent the heartbeat, and for 80 % of its length, to
//     allow for clocks that run at different rates. It holds a lease while it can rely on a majority of the current
//     voters. That majority overlaps any that can elect another leader, because the voters change one at a time.
//   - A leader gives up its lease before it votes or transfers the leadership.
//
// The leader relies only on what the answers say, so it is free to ask for any length. A short one lets the followers
// replace it soon after a crash (suspicion.go), and a long one keeps the lease through delays.
//
// The library's own lease (ReadOnlyLeaseBased) counts ticks, so it outlasts a pause of the process. This one uses
// Host.Now.

const (
	leasePercent = 80 // the part of a promise on which the leader relies
	// promisedRoundTrips is the number of round trips that a promise lasts beyond Config.MinPromise. It covers the
	// handshakes of a new connection, so that a leader whose connections were reset is back before it can be replaced.
	promisedRoundTrips = 6

	// The least numbers of heartbeats in Config.MinPromise, and in an election timeout.
	renewalsPerPromise  = 4
	renewalsPerElection = 10
)

// promise is the context of a heartbeat, which asks for it, and of the answer, which grants it.
type promise struct {
	askedAt time.Duration // on the leader's clock
	length  time.Duration
}

const promiseSize = 16

func (p promise) encode() []byte {
	encoded := binary.LittleEndian.AppendUint64(make([]byte, 0, promiseSize), uint64(p.askedAt))
	return binary.LittleEndian.AppendUint64(encoded, uint64(p.length))
}

// promiseIn returns the promise in a heartbeat or its answer, whose context must have promiseSize bytes.
func promiseIn(m *pb.Message) promise {
	return promise{
		askedAt: time.Duration(binary.LittleEndian.Uint64(m.GetContext())),
		length:  time.Duration(binary.LittleEndian.Uint64(m.GetContext()[8:])),
	}
}

// reliablePart returns the time for which a leader relies on a promise of the given length.
func reliablePart(length time.Duration) time.Duration { return length * leasePercent / 100 }

// backing is what a leader has learned from a member's answers to its heartbeats.
type backing struct {
	askedAt   time.Duration // when it sent the latest heartbeat that has been answered
	until     time.Duration // it can rely on the member's promises up to this time
	roundTrip time.Duration // smoothed, as in TCP (RFC 6298)
}

// Wake does the work for which ticks are too rare or too coarse: a leader renews its lease, and a follower that
// suspects its leader runs for election. Wake returns the time after which the host must call it again.
func (n *Node) Wake() (interval time.Duration) {
	interval = min(n.cfg.MinPromise/renewalsPerPromise, n.shortestElectionTimeout()/renewalsPerElection)
	switch {
	case n.tenure != nil:
		n.renewLease()
		n.advance()
	case n.suspectsLeader():
		interval = min(interval, n.takeTurn())
		n.advance()
	}
	return max(interval, time.Millisecond)
}

// renewLease sends heartbeats, whose answers extend the lease.
func (n *Node) renewLease() {
	// The library has no call for that, and takes this message only from one of its local threads.
	beat := &pb.Message{Type: pb.MsgBeat.Enum(), From: new(raft.LocalAppendThread)}
	_ = n.raft.Step(beat) // cannot fail
	n.updateLease()       // a sole voter gets no answer
}

// askForPromise completes a heartbeat that is about to be sent. All followers are asked for the same length, so that
// their promises end together.
func (n *Node) askForPromise(heartbeat *pb.Message) {
	now := n.host.Now()
	var slowest time.Duration
	if n.tenure != nil {
		for id, b := range n.tenure.backers {
			if n.membership.member(id).Voter && now-b.askedAt < 2*n.cfg.ElectionTimeout {
				slowest = max(slowest, b.roundTrip)
			}
		}
	}
	length := min(n.cfg.MinPromise+promisedRoundTrips*slowest, n.cfg.ElectionTimeout)
	heartbeat.Context = promise{askedAt: now, length: length}.encode()
}

// grantPromise makes the promise for which a heartbeat asks. The library copies the heartbeat's context to the answer.
func (n *Node) grantPromise(heartbeat *pb.Message) {
	p := promiseIn(heartbeat)
	p.length = min(max(p.length, 0), n.cfg.ElectionTimeout) // a restart covers no more
	n.noVoteBefore = max(n.noVoteBefore, n.host.Now()+p.length)
	n.lastPromise = p.length
	heartbeat.Context = p.encode()
}

// acceptPromise takes the promise out of the answer to a heartbeat, where the library would misread it.
func (n *Node) acceptPromise(answer *pb.Message) {
	p := promiseIn(answer)
	answer.Context = nil
	t, now := n.tenure, n.host.Now()
	if t == nil || answer.GetTerm() != t.term || n.membership.indexOf(answer.GetFrom()) < 0 {
		return
	}
	if p.askedAt < t.began || p.askedAt > now || p.length < 0 || p.length > n.cfg.ElectionTimeout {
		return // this leader has not asked for it
	}
	b, known := t.backers[answer.GetFrom()]
	if sample := now - p.askedAt; known {
		b.roundTrip += (sample - b.roundTrip) / 8
	} else {
		b.roundTrip = sample
	}
	b.askedAt = max(b.askedAt, p.askedAt)
	b.until = max(b.until, p.askedAt+reliablePart(p.length))
	t.backers[answer.GetFrom()] = b
	n.updateLease()
}

// updateLease derives the lease from the promises of the current voters. A change of the voters can shorten it.
func (n *Node) updateLease() {
	t := n.tenure
	if t == nil || t.handedOver {
		return
	}
	maps.DeleteFunc(t.backers, func(id uint64, _ backing) bool { return n.membership.indexOf(id) < 0 })
	t.confirmed.Lease = n.reachedByMajority(func(b backing) time.Duration { return b.until })
	longest := reliablePart(n.shortestElectionTimeout())
	t.confirmed.InTouch = n.reachedByMajority(func(b backing) time.Duration { return b.askedAt + longest })
}

// reachedByMajority returns the latest time that end reaches for a majority of the voters, or 0 if too few have
// answered.
func (n *Node) reachedByMajority(end func(backing) time.Duration) time.Duration {
	now := n.host.Now()
	ends := make([]time.Duration, 0, 2*MaxNodes)
	for _, m := range n.membership.Members {
		switch b, hasAnswered := n.tenure.backers[m.ID]; {
		case !m.Voter:
		case m.ID == n.cfg.ID:
			ends = append(ends, end(backing{askedAt: now, until: now + reliablePart(n.cfg.ElectionTimeout)}))
		case hasAnswered:
			ends = append(ends, end(b))
		default:
			ends = append(ends, 0)
		}
	}
	slices.Sort(ends)
	return ends[(len(ends)-1)/2]
}
