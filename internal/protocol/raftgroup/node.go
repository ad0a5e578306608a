package raftgroup

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/wal"
)

// Config is the configuration of a Node.
type Config struct {
	ID uint64 // random, not 0, below 1<<63, and used only together with one log
	// Addresses lists the founding nodes, including this one. Later, they tell a new node where to look, and a member
	// where the group has moved.
	Addresses []string
	// Standbys is like Addresses, for the nodes that get no vote. The two lists have no address in common.
	Standbys []string
	// MayMove is set if the operator has confirmed that the node's disk has moved to one of Addresses; see address.go.
	MayMove bool
	// Copy is the name of the copy of the group to which the node belongs, or "" for the original; see copy.go.
	Copy string
	// ElectionTimeout is the least time for which a follower waits for a silent leader before it starts an election.
	ElectionTimeout time.Duration
	// MinPromise is the time after a heartbeat for which a leader asks its followers to elect no other, even if its
	// connections have ended. It adds some round trips, and asks for at most ElectionTimeout; see lease.go.
	MinPromise time.Duration
	// SnapshotLogSize is the least number of log bytes between two automatic snapshots. Slow writes lead to one
	// sooner; see backlog.go.
	SnapshotLogSize int64
	// MinLogSlack is the least number of bytes by which the log may grow while a snapshot is being taken.
	MinLogSlack int64
	// MaxEntrySize is the largest part of a batch that one entry carries, in bytes.
	MaxEntrySize int
	// MinFormat is the oldest log format in which the node founds or leads a group; see MinWrittenFormat.
	MinFormat int
	// MaxFormat is the newest log format to which the node lets the group switch. It must not exceed Format.
	MaxFormat int
	// Capacity is the size in bytes up to which a part of the dataset can grow on this node; see Status.Capacity.
	Capacity int64
	// Traits are shown to the other nodes; see MemberStatus.
	Traits Traits
	// OnRoundTrip, unless it is nil, receives the measured round trips to the other members. It must return at once.
	OnRoundTrip func(address string, d time.Duration)

	// The remaining fields matter only while the log is empty.

	// MayFound is false if the node must not take part in founding a group, because it has belonged to one before.
	MayFound bool
	// HasData says that the dataset is not empty, and should become that of a new group.
	HasData bool
	// UsersSum is a checksum of the users that the node would give to a new group. All founders must have the same.
	UsersSum uint64
	// NewHistory returns a random replication ID.
	NewHistory func() string
}

// TicksPerElection is the number of calls of Node.Tick in one Config.ElectionTimeout.
const TicksPerElection = 20

const (
	maxMessageSize   = 1 << 20 // limit for the entries of one message, in bytes; a single entry may exceed it
	maxInflightBytes = 8 << 20 // limit for the entries that a follower has not acknowledged
)

// Node is one member of a group. It is not safe for concurrent use.
type Node struct {
	cfg  Config
	host Host
	log  Log
	raft *raft.RawNode

	role   raft.StateType
	leader uint64 // ID of the current leader, or 0
	// decided is the index up to which entries are both committed and stored here. The membership and the log summary
	// are those at that index.
	decided    uint64
	membership Membership
	summary    logSummary
	// noVoteBefore is the time before which the node takes no part in elections, because a leader may hold a lease.
	noVoteBefore time.Duration
	lastPromise  time.Duration // the length of the latest promise that it has made
	heardAt      time.Duration // when it last heard from a leader, or started
	ledUntil     time.Duration // when its last tenure ended
	refusedAt    time.Duration // when it last refused a pre-vote to a node whose log or term is behind
	suspicion    suspicion

	disk       diskState
	tenure     *tenure // nil unless this node is the leader
	dataset    dataset
	snapshots  snapshotState
	boundaries []boundary // see recent.go; oldest first
	backlog    backlogState
	pace       pace
	repair     repairState
	repairs    repairHistory
	rewinds    rewindCounts
	peers      peers
	catchUp    catchUp
	clocks     clocks
	stalls     stalls
	founding   foundingKind
	founders   []Member // the members of the group that this node is founding

	// replacedBy is the address of a node whose group has replaced this one, or "". See replaced.go.
	replacedBy string

	ticks         int64
	leaving       bool // see Leave
	damaged       bool // Host.Damaged has been called
	leaderChanges int64
	lastLedTerm   uint64 // the last term whose leader this node has known
	reported      State  // the argument of the last call of Host.Changed
}

// New returns a node that continues from a write-ahead log, which may be empty.
func New(cfg Config, log Log, host Host) (*Node, error) {
	n := &Node{cfg: cfg, host: host, log: log, heardAt: host.Now()}
	// Before a restart, this node may have made a promise that is still running.
	n.noVoteBefore = host.Now() + cfg.ElectionTimeout
	n.stalls = stalls{lastTick: host.Now(), periodBegan: host.Now()}
	if err := n.startRaft(); err != nil {
		return nil, err
	}
	n.inspectStoredSnapshot()
	n.updateBacklogLimits()
	return n, nil
}

// startRaft starts Raft from the state in the log.
func (n *Node) startRaft() error {
	encoded, err := n.log.Snapshot()
	if err != nil {
		return err
	}
	snap, err := decodeSnapshot(encoded)
	if err != nil {
		return err
	}
	n.snapshots.stored, n.snapshots.latest = snap, snap.Index
	n.decided = snap.Index
	n.membership, n.summary = snap.Membership.inCopy(n.cfg.Copy), snap.Summary
	n.raft, err = raft.NewRawNode(&raft.Config{
		ID: n.cfg.ID, Storage: raftStorage{n.log, n}, Applied: snap.Index, Logger: raftLogger{n.host},
		// renewLease sends the heartbeats, so those of the library are as rare as it allows.
		ElectionTick: TicksPerElection, HeartbeatTick: TicksPerElection - 1,
		MaxSizePerMsg: maxMessageSize, MaxInflightMsgs: 1024, MaxInflightBytes: maxInflightBytes,
		AsyncStorageWrites: true, PreVote: true, CheckQuorum: true,
		DisableProposalForwarding: true, StepDownOnRemoval: true,
	})
	if err != nil {
		return err
	}
	n.role, n.leader = raft.StateFollower, 0
	n.disk.state = n.raft.BasicStatus().HardState
	n.disk.lastIndex, err = n.log.LastIndex()
	return err
}

// SnapshotName returns the name of the snapshot file that the log refers to, or "" if there is none. Directly after
// New, any other snapshot file may be deleted.
func (n *Node) SnapshotName() string { return n.snapshots.stored.File.Name }

// Tick advances the node's timers. The host calls it TicksPerElection times per election timeout. After a pause, it
// must not make up for missed calls.
func (n *Node) Tick() {
	n.peers.judgedAt = n.host.Now()
	n.ticks++
	n.measureStalls()
	if n.founding == notFounding && !n.isReplaced() {
		n.raft.Tick()
		n.forgetSilentLeader()
		n.drainRaft()
	}
	n.checkClock()
	n.tickBacklog()
	if n.ticks%helloTicks == 1 {
		n.measurePace()
		n.greetPeers()
	}
	n.maybeFound()
	n.tickCatchUp()
	n.tickRepair()
	if n.tenure != nil {
		n.tickLeader()
	}
	n.advance()
}

// forgetSilentLeader is for learners and removed nodes. Voters forget their leader when they start an election.
func (n *Node) forgetSilentLeader() {
	if n.role == raft.StateFollower && n.leader != 0 && n.host.Now() > n.heardAt+2*n.cfg.ElectionTimeout {
		_ = n.raft.ForgetLeader() // cannot fail
	}
}

// Receive handles a message from another node. It returns an error if the message is malformed.
func (n *Node) Receive(m Message) error {
	n.peers.judgedAt = n.host.Now()
	switch {
	case m.Hello != nil:
		n.receiveHello(m)
	case m.Raft.GetType() == pb.MsgSnap:
		return errors.New("a snapshot message without a snapshot")
	default:
		if err := n.step(m); err != nil {
			return err
		}
	}
	n.advance()
	return nil
}

// maxTermJump is more elections than a node can miss. It keeps a false message from making the term overflow.
const maxTermJump = 1 << 32

// step passes a message to Raft, unless it has to be ignored.
func (n *Node) step(envelope Message) error {
	m := envelope.Raft
	if err := validateMessage(m, envelope.From); err != nil {
		return err
	}
	if m.GetTerm() > n.term()+maxTermJump {
		return fmt.Errorf("a message of term %d in term %d", m.GetTerm(), n.term())
	}
	// A message for another ID is meant for a node that had this address before.
	if m.GetTo() != n.cfg.ID || n.isOtherGroup(envelope.History) || n.founding != notFounding || n.damaged {
		return nil
	}
	if n.hasForkedFrom(envelope.From) || n.isReplaced() {
		return nil
	}
	switch m.GetType() {
	case pb.MsgHeartbeat, pb.MsgApp, pb.MsgSnap:
		if m.GetTerm() < n.term() {
			break
		}
		if m.GetType() == pb.MsgHeartbeat && m.GetCommit() > n.disk.lastIndex {
			n.checkLostEntries(envelope)
			return nil
		}
		if forked, err := n.contradictsMessage(m); forked || err != nil {
			return err
		}
		n.heardAt = n.host.Now()
		n.suspicion = suspicion{}
		if m.GetType() == pb.MsgHeartbeat {
			n.grantPromise(m)
		}
	case pb.MsgHeartbeatResp:
		n.acceptPromise(m)
	case pb.MsgAppResp:
		if n.tenure != nil && m.GetTerm() == n.term() && !m.GetReject() && m.GetIndex() > n.disk.lastIndex {
			return fmt.Errorf("an acknowledgment of entry %d, but the log ends at %d", m.GetIndex(), n.disk.lastIndex)
		}
	case pb.MsgVote, pb.MsgPreVote:
		if !isTransferVote(m) && n.host.Now() < n.noVoteBefore {
			return nil
		}
		if n.suspectsLeader() {
			_ = n.raft.ForgetLeader() // cannot fail; the library ignores the request while it knows a leader
		}
	case pb.MsgPreVoteResp:
		if n.host.Now() < n.noVoteBefore { // a late answer would make this node vote for itself
			return nil
		}
	case pb.MsgTimeoutNow:
		if n.leaving {
			return nil
		}
	}
	_ = n.raft.Step(m) // fails only for a response from a node that is no longer a member
	return nil
}

// checkLostEntries handles a heartbeat that commits entries that this node does not have. A leader commits only what a
// follower has acknowledged.
func (n *Node) checkLostEntries(heartbeat Message) {
	fromGroup := heartbeat.History != "" && (n.membership.History == "" || n.knows(heartbeat.From))
	if fromGroup {
		n.fail(fmt.Errorf("the log ends at entry %d, but this node has acknowledged entry %d",
			n.disk.lastIndex, heartbeat.Raft.GetCommit()))
	}
}

// isTransferVote reports whether a vote was requested on the orders of the previous leader, which has given up its
// lease.
func isTransferVote(m *pb.Message) bool { return len(m.GetContext()) != 0 }

// isOtherGroup reports whether a peer with the given history belongs to a group that was founded separately.
func (n *Node) isOtherGroup(history string) bool {
	return history != "" && n.membership.History != "" && history != n.membership.History
}

// validateMessage checks what the Raft library takes for granted in a message.
func validateMessage(m *pb.Message, from uint64) error {
	if m.GetFrom() != from || !validID(from) || m.GetTo() == from || m.GetTerm() == 0 {
		return errors.New("a message with an invalid sender or term")
	}
	switch m.GetType() {
	case pb.MsgApp:
		for i, e := range m.GetEntries() {
			if e.GetIndex() != m.GetIndex()+1+uint64(i) || e.GetTerm() == 0 || e.GetTerm() > m.GetTerm() {
				return fmt.Errorf("log entry %d is out of order", e.GetIndex())
			}
			if err := validateEntry(e); err != nil {
				return err
			}
		}
	case pb.MsgHeartbeat, pb.MsgHeartbeatResp:
		if len(m.GetContext()) != promiseSize {
			return errors.New("a heartbeat or its answer without a promise")
		}
	case pb.MsgAppResp, pb.MsgSnap, pb.MsgTimeoutNow,
		pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp:
	default:
		return fmt.Errorf("a message of the unexpected type %v", m.GetType())
	}
	return nil
}

func validID(id uint64) bool { return id != 0 && id < 1<<63 }

// term returns the current term.
func (n *Node) term() uint64 { return n.disk.state.GetTerm() }

// advance does all the work that an event has made possible. Every exported method that changes the node ends with it.
func (n *Node) advance() {
	for !n.damaged {
		n.drainRaft()
		if !n.propose() {
			break
		}
	}
	if n.damaged {
		return
	}
	n.confirm()
	task := n.nextTask()
	n.finishSnapshot()
	n.storeRepair()
	n.startWrite()
	n.reportState() // first, so that the host stops serving reads before a task changes the dataset
	if task.Kind != noTask && !n.damaged {
		n.dataset.task, n.dataset.taskBegan = task, n.host.Now()
		n.host.Run(task)
	}
}

// drainRaft handles the output of Raft until there is none left.
func (n *Node) drainRaft() {
	defer func() {
		if n.damaged {
			_ = recover() // Raft panics if it cannot read a committed entry, which Host.Damaged has reported
		}
	}()
	for n.raft.HasReady() {
		ready := n.raft.Ready()
		if !raft.IsEmptyHardState(ready.HardState) {
			n.disk.setState(ready.HardState)
		}
		if ready.SoftState != nil {
			n.setRole(ready.RaftState, ready.Lead)
		}
		for _, m := range ready.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				n.queueWrite(m)
			case raft.LocalApplyThread:
				n.decide(m.GetEntries())
				n.deliver(m.GetResponses())
			default:
				n.send(m)
			}
		}
	}
}

// setRole records a change of this node's role or of its leader.
func (n *Node) setRole(role raft.StateType, leader uint64) {
	if leader != 0 && n.term() != n.lastLedTerm { // finding the same leader again, after a broken link, is no change
		n.leaderChanges++
		n.lastLedTerm = n.term()
	}
	n.role, n.leader = role, leader
	if n.tenure != nil && (role != raft.StateLeader || n.tenure.term != n.term()) {
		n.endTenure()
	}
	if n.tenure == nil && role == raft.StateLeader {
		n.beginTenure()
	}
}

// decide takes note of committed entries. Only membership changes take effect here. The dataset reads the other entries
// from the log when it is ready for them.
func (n *Node) decide(entries []*pb.Entry) {
	for _, e := range entries {
		n.decided = e.GetIndex()
		n.summary.add(e)
		if e.GetType() != pb.EntryConfChange {
			continue
		}
		change, next, err := decodeChange(e.GetData())
		if err != nil {
			n.fail(fmt.Errorf("log entry %d: %w", e.GetIndex(), err))
			return
		}
		n.raft.ApplyConfChange(change)
		n.membership = next.inCopy(n.cfg.Copy)
		n.updateLease()
		// Store the commit index, or a restart would bring back a membership in which a lost voter may be needed.
		n.disk.queued.updates = append(n.disk.queued.updates, wal.Update{State: n.disk.state})
		n.host.Logf(logfile.Notice, "Raft membership at index %d: %v", n.decided, n.membership)
	}
}

// deliver handles the messages that Raft has made conditional on a write or on applying entries.
func (n *Node) deliver(messages []*pb.Message) {
	for _, m := range messages {
		if m.GetTo() == n.cfg.ID {
			_ = n.raft.Step(m) // fails only if this node is no longer a member
		} else {
			n.send(m)
		}
	}
}

// send sends a Raft message to another node.
func (n *Node) send(m *pb.Message) {
	n.presentSummary(m)
	if m.GetType() == pb.MsgHeartbeat {
		n.askForPromise(m)
	}
	if m.GetType() == pb.MsgPreVoteResp && m.GetReject() {
		n.refusedAt = n.host.Now()
	}
	address := n.addressOf(m.GetTo())
	envelope := Message{From: n.cfg.ID, To: m.GetTo(), History: n.membership.History, Raft: m}
	switch {
	case m.GetType() == pb.MsgSnap:
		n.sendSnapshot(address, envelope)
	case address == "", isPlaceholder(address), n.presenceOf(m.GetTo()) == superseded:
	case m.GetType() == pb.MsgPreVote && !n.mayCampaign():
	default:
		n.host.Send(address, envelope)
	}
}

// mayCampaign reports whether this node should try to become the leader. A node whose disk is not responding leaves
// that to the others. So does one that should not serve clients, but only for a while: if it has the longest log, no
// other node can win before it has passed that log on. One that merely lags stops waiting as soon as it is in another's
// way, because it can hand over at once; see yieldToCurrentVoter.
func (n *Node) mayCampaign() bool {
	waited := n.host.Now() - max(n.heardAt+n.cfg.ElectionTimeout, n.repair.since, n.ledUntil)
	isSlow := n.taskDuration() > n.cfg.ElectionTimeout || n.knowsFitterVoter()
	isNeeded := n.pace.lags() && n.refusedAt > n.heardAt
	unfit := n.isBroken() || n.clocks.offset != 0 || (isSlow && !isNeeded)
	if unfit && waited < unfitCampaignTimeouts*n.cfg.ElectionTimeout {
		return false
	}
	return n.host.Now() >= n.noVoteBefore && !n.leaving && !n.diskIsStuck() && n.mayLeadCopy() && !n.isReplaced()
}

// fail stops the node because its files are damaged.
func (n *Node) fail(err error) {
	if n.damaged {
		return
	}
	n.damaged = true
	if n.tenure != nil {
		n.endTenure()
	}
	n.host.Damaged(err)
}
