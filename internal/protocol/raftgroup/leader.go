package raftgroup

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"vermilion/internal/base/logfile"
)

// tenure is the state of a node while it is the leader of one term.
type tenure struct {
	term       uint64
	firstIndex uint64 // index of the empty entry that begins the term
	began      time.Duration
	impediment Impediment // the one with which the node began to serve, for as long as it lasts

	confirmed Confirmation // what the dataset has to be told
	reported  Confirmation // what it has been told
	throttle  throttle

	backers map[uint64]backing // the members that have answered a heartbeat, by ID
	// lapses rises while the leader is out of touch with a majority at more than a third of the ticks. Unlike a
	// duration, it does not include a pause of the process.
	lapses int

	unsent   Batch // the rest of a batch that spans several entries
	inflight []proposal
	// waitingSince is the time of the last commit or, if that is later, of the oldest proposal in flight.
	waitingSince time.Duration

	changeIndex uint64 // index of the last proposed membership change
	move        move
	followers   map[uint64]*followerOffset

	successor     uint64 // ID of the node to which the leadership is being transferred, or 0
	transferBegan time.Duration
	handedOver    bool // Raft has been told to transfer the leadership
}

// proposal is an entry that has not committed yet.
type proposal struct {
	index       uint64
	endsBatch   bool
	localOffset int64 // see Batch
	offset      int64
}

// followerOffset translates a follower's progress from log indexes to replication offsets, by sampling.
type followerOffset struct {
	match  uint64 // at the last tick, the follower had stored the log up to this index
	stored int64  // it has stored the stream up to this offset
	// The commit index and its offset at an earlier tick. The follower has not been seen to reach them yet.
	goalIndex  uint64
	goalOffset int64
	goalAt     time.Duration // the time of that tick
	caughtUp   bool          // at the last tick, it had reached the previous goal, or had not had the time to say so

	snapshots int // the number of snapshots that it has been sent since it last kept up

	noRepairBefore time.Duration // see sendRepairs
}

func (n *Node) beginTenure() {
	n.tenure = &tenure{
		term: n.term(), firstIndex: n.disk.lastIndex + 1, followers: map[uint64]*followerOffset{},
		confirmed: Confirmation{Term: n.term()}, began: n.host.Now(), backers: map[uint64]backing{},
	}
}

func (n *Node) endTenure() {
	n.tenure.confirmed.Lease, n.tenure.confirmed.InTouch = 0, 0
	n.tenure.confirmed.Ended = true
	n.tenure.confirmed.Paused = false
	n.host.Confirm(n.tenure.confirmed)
	n.tenure = nil
	n.ledUntil = n.host.Now()
	if n.repair.forced { // the next leader may have intact data
		n.repair.forced = false
		n.snapshots.abandoned = true
	}
}

// established reports whether the leader has committed an entry in its term, and so knows all committed entries.
func (n *Node) established() bool { return n.tenure != nil && n.decided >= n.tenure.firstIndex }

// serving reports whether the dataset executes commands for the current tenure.
func (n *Node) serving() bool {
	return n.tenure != nil && n.dataset.leading && n.dataset.executed.term == n.tenure.term
}

// Propose must be called when the host has new batches.
func (n *Node) Propose() { n.advance() }

// Limits for the entries that have not committed.
const (
	minInflightBatches = 2   // as many are allowed while the leader's disk is busy
	maxInflightBatches = 256 // and while it is idle
	maxInflightParts   = 8   // the parts of a large batch gain nothing from waiting for the disk
)

// mayProposeBatch reports whether the next batch should be proposed now. While the leader's disk is busy, waiting costs
// little, and lets more commands share one entry and one fsync. Waiting for a commit would cost a round trip.
func (n *Node) mayProposeBatch() bool {
	inflight := n.tenure.inflight
	if len(inflight) < minInflightBatches {
		return true
	}
	size := inflight[len(inflight)-1].offset - n.tenure.confirmed.Offset
	return n.disk.idle() && len(inflight) < maxInflightBatches && size < maxInflightBytes/2
}

// propose appends the next batch, or the next part of one, to the log. It reports whether it gave Raft anything to do.
func (n *Node) propose() bool {
	t := n.tenure
	if t == nil || t.handedOver {
		return false
	}
	if n.leaveOldFormat() {
		return true
	}
	if t.term != n.dataset.executed.term {
		return n.handOver()
	}
	n.noteCommits()
	if len(t.unsent.Data) == 0 {
		if !n.mayProposeBatch() {
			return false
		}
		batch, ok := n.host.NextBatch(t.term)
		if !ok {
			return n.handOver()
		}
		if !n.clockAllows(batch) {
			return true
		}
		t.unsent = batch
		t.throttle.count(batch.Offset)
		t.confirmed.Paused = t.confirmed.Paused || t.throttle.isClosed()
	} else if len(t.inflight) >= maxInflightParts {
		return false
	}
	b := &t.unsent
	size := min(len(b.Data), n.cfg.MaxEntrySize)
	e := streamEntry{
		continues: size < len(b.Data), offset: b.Offset, clock: b.Clock, private: b.Private, data: b.Data[:size],
	}
	if err := n.raft.Propose(e.encode()); err != nil {
		n.stepDown(err.Error())
		return true
	}
	if len(t.inflight) == 0 {
		t.waitingSince = n.host.Now()
	}
	t.inflight = append(t.inflight, proposal{n.disk.lastIndex + 1, !e.continues, b.LocalOffset, b.Offset})
	b.Data = b.Data[size:]
	if !e.continues {
		b.Data = nil // release the memory
	}
	return true
}

// noteCommits removes the committed proposals.
func (n *Node) noteCommits() {
	t := n.tenure
	done := 0
	for _, p := range t.inflight {
		if p.index > n.disk.state.GetCommit() {
			break
		}
		if p.endsBatch {
			t.confirmed.LocalOffset, t.confirmed.Offset = p.localOffset, p.offset
		}
		done++
	}
	if done != 0 {
		t.inflight = append(t.inflight[:0], t.inflight[done:]...)
		t.waitingSince = n.host.Now()
	}
}

// confirm tells the dataset about new commits and a changed lease.
func (n *Node) confirm() {
	t := n.tenure
	if t == nil || t.term != n.dataset.executed.term || t.confirmed == t.reported {
		return
	}
	t.reported = t.confirmed
	n.host.Confirm(t.confirmed)
}

// datasetIsStuck reports whether the leader's dataset has not responded for too long. Once it serves clients, the limit
// is high, because commands such as SAVE are expected to take a while.
func (n *Node) datasetIsStuck() bool {
	timeouts := time.Duration(30)
	if !n.serving() || n.dataset.task.Kind == TaskLead {
		timeouts = 3
	}
	return n.taskDuration() > timeouts*n.cfg.ElectionTimeout
}

// tickLeader does the leader's periodic work.
func (n *Node) tickLeader() {
	t := n.tenure
	now := n.host.Now()
	timeout := n.cfg.ElectionTimeout
	const lapseWeight = 2
	if now < t.confirmed.InTouch || !n.established() {
		t.lapses = max(t.lapses-1, 0)
	} else {
		t.lapses += lapseWeight
	}
	switch {
	case n.diskIsStuck():
		n.stepDown("its disk does not complete a write")
	case len(t.inflight) != 0 && now-t.waitingSince > stallTimeouts*timeout:
		n.stepDown("no majority stores its entries")
	case t.lapses > lapseWeight*stallTimeouts*TicksPerElection: // its heartbeats would prevent an election for ever
		n.stepDown("a round trip to a majority takes longer than the longest lease; if all links are that slow, " +
			"raise raft-election-timeout on every node")
	case n.datasetIsStuck() && n.bestSuccessor() != 0:
		n.stepDown("its event loops do not respond")
	case t.successor != 0 && now-t.transferBegan > 2*timeout:
		// The successor may still receive its order and call an election, so this term can have no further lease.
		n.stepDown("the transfer of the leadership has timed out")
	case n.established():
		n.sampleFollowers()
		n.tickWriters()
		if n.isBroken() {
			n.tickBrokenLeader()
		} else if n.serving() {
			n.sendRepairs()
		}
		n.yieldToBetterClock()
		n.yieldToCurrentVoter()
		n.yieldToFitterVoter()
		n.reconcile()
	}
}

// stepDown makes the leader a follower. The library has no call for that, so it is shown a message from a later term.
// That is safe, because any node may advance its term at any time.
func (n *Node) stepDown(reason string) {
	n.host.Logf(logfile.Warning, "This node gives up the leadership of the Raft group: %s", reason)
	_ = n.raft.Step(&pb.Message{Type: pb.MsgAppResp.Enum(), From: new(n.cfg.ID), Term: new(n.term() + 1)})
	n.drainRaft()
}

// sampleFollowers updates tenure.followers.
func (n *Node) sampleFollowers() {
	t, now := n.tenure, n.host.Now()
	n.noteCommits()
	n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		f := t.followers[id]
		if f == nil {
			f = &followerOffset{goalIndex: n.decided}
			t.followers[id] = f
		}
		f.match = p.Match
		if p.Match < f.goalIndex {
			// The answer of a distant node takes several ticks.
			f.caughtUp = f.caughtUp && now-f.goalAt < 2*t.backers[id].roundTrip
			return
		}
		if now-f.goalAt < n.cfg.ElectionTimeout {
			f.snapshots = 0
		}
		f.caughtUp, f.stored, f.goalAt = true, f.goalOffset, now
		f.goalIndex, f.goalOffset = n.disk.state.GetCommit(), t.confirmed.Offset
		if p.Match >= f.goalIndex {
			f.stored = f.goalOffset
		}
	})
}

// Errors of the operator's requests.
var (
	ErrNotLeader = errors.New("this node is not the leader")
	ErrChanging  = errors.New("a change of the membership or the leadership is in progress")
)

// Transfer begins to transfer the leadership to the voter at an address or, if the address is "", to the most suitable
// one. The leader first lets its dataset finish, so no command is left with an unknown outcome.
func (n *Node) Transfer(address string) error {
	if !n.established() {
		return ErrNotLeader
	}
	if n.tenure.successor != 0 {
		return ErrChanging
	}
	id := n.bestSuccessor()
	if address != "" {
		id = n.voterFoundAt(address)
	}
	switch {
	case id == 0 && address == "":
		return errors.New("no other voter is ready to take over")
	case id == 0 && n.membership.hasStandby(address):
		return fmt.Errorf("%s is a standby; to make its site the one that votes, use RAFT SWITCH", address)
	case id == 0:
		return fmt.Errorf("the group has no voter at %s", address)
	case id == n.cfg.ID:
		return fmt.Errorf("%s is the leader already", address)
	case n.membership.hasStandby(n.membership.member(id).Address):
		return fmt.Errorf("%s is about to become a standby", address)
	case n.isBroken() && n.peerByID(id) != nil: // the operator chooses the node for ForceRepair
	case !n.isReady(id):
		return fmt.Errorf("%s is not ready to take over", address)
	case n.severityOf(id) != Fit && !n.leaving: // after a shutdown, an election would find no better node
		reason := n.peerByID(id).Health.Impediment.Reason
		return fmt.Errorf("%s is not ready to take over: it %s", n.addressOf(id), reason)
	case address != "" && !n.hasRightClock(id):
		return fmt.Errorf("the clock of %s is wrong", address)
	}
	n.beginTransfer(id)
	n.advance()
	return nil
}

func (n *Node) beginTransfer(id uint64) {
	n.host.Logf(logfile.Notice, "Transferring the leadership of the Raft group to %s", n.addressOf(id))
	n.tenure.successor, n.tenure.transferBegan = id, n.host.Now()
}

// Leave prepares the node for a shutdown. The node stops running for leader and, if it is the leader, begins a
// transfer. Leave reports whether a transfer is in progress. Leave(false) cancels the former.
func (n *Node) Leave(leaving bool) (transferring bool) {
	n.leaving = leaving
	n.greetPeers()
	if leaving {
		_ = n.Transfer("") // the result below tells whether it has begun
	}
	return n.tenure != nil && n.tenure.successor != 0
}

// handOver tells Raft to transfer the leadership, once the dataset has stopped and all its batches have committed. It
// reports whether it did.
func (n *Node) handOver() bool {
	t := n.tenure
	if t.successor == 0 || n.dataset.leading || len(t.inflight) != 0 {
		return false
	}
	t.handedOver = true
	t.confirmed.Lease, t.confirmed.InTouch = 0, 0
	n.confirm()
	n.raft.TransferLeader(t.successor)
	return true
}

// longestLog returns the other voter with the longest log among those that are eligible, or 0 if there is none.
func (n *Node) longestLog(eligible func(id uint64) bool) (best uint64) {
	var longest uint64
	n.raft.WithProgress(func(id uint64, kind raft.ProgressType, p tracker.Progress) {
		staying := n.membership.hasAddress(n.membership.member(id).Address)
		if id != n.cfg.ID && kind == raft.ProgressTypePeer && staying && eligible(id) && p.Match > longest {
			best, longest = id, p.Match
		}
	})
	return best
}

// isReady reports whether a follower is reachable, keeps up with the log, and has loaded its dataset.
func (n *Node) isReady(id uint64) bool {
	p, f := n.peerByID(id), n.tenure.followers[id]
	return p != nil && p.Ready && f != nil && f.caughtUp
}
