package raftgroup

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/wal"
)

// Each node takes its own snapshots, to bound the size of its log. A snapshot of the leader's dataset contains changes
// that have not committed, and may never do so. It counts only once the log has reached its replication offset in the
// same term, which also gives it an index:
//
//	TaskSnapshot ──┬── the host writes the file ─────────┬──> the log refers to the file, and drops older entries
//	               └── the log reaches the offset ───────┘

// snapshotState tracks the node's snapshots.
type snapshotState struct {
	stored          snapshot // the one that the log on disk refers to
	storedIsDamaged bool
	latest          uint64 // index of the newest snapshot, including one in a queued write
	logBytes        int64  // size of the entries that the dataset has read since its last snapshot began

	coveredWork time.Duration // Host.Work when that snapshot began
	overlapWork time.Duration // by how much it grew until that snapshot was complete

	wanted    bool          // a snapshot is needed regardless of logBytes
	notBefore time.Duration // the time before which no snapshot begins, after a failure
	transfers int           // number of outstanding calls of Host.SendSnapshot

	// The serial numbers of the last snapshot that has begun, been requested, been stored, and failed to be written.
	begun, requested, completed, failed int64
	failure                             error // why it has failed

	// The snapshot that this node is taking. Its Index is 0 until it is located, and its File is empty until written.
	running   bool
	abandoned bool // its data has turned out not to be that of the log
	next      snapshot
	nextBytes int64         // logBytes when it began
	nextWork  time.Duration // and Host.Work
}

// isAwaited reports whether a snapshot is needed regardless of the backlog.
func (s *snapshotState) isAwaited() bool { return s.wanted || s.requested > max(s.completed, s.failed) }

// Snapshot makes the node take a snapshot soon, and compact its log. One that has begun already does not count. The
// result is for SnapshotOutcome.
func (n *Node) Snapshot() (serial int64) {
	n.snapshots.requested = n.snapshots.begun + 1
	n.advance()
	return n.snapshots.requested
}

// SnapshotOutcome reports whether the log on disk refers to the snapshot that a call of Snapshot has requested, or to a
// later one. It returns an error if there is no point in waiting for that.
func (n *Node) SnapshotOutcome(serial int64) (stored bool, err error) {
	switch s, d := &n.snapshots, &n.dataset; {
	case s.completed >= serial:
		return true, nil
	case s.failed >= serial:
		return false, s.failure
	case s.latest == 0:
		return false, errors.New("this node has not joined a group yet")
	case n.isBroken():
		return false, errors.New("the dataset of this node is broken")
	case d.isAhead() && !d.leading && n.leader == 0 && n.host.Now()-n.ledUntil > stallTimeouts*n.cfg.ElectionTimeout:
		return false, errors.New("this node has uncommitted writes, and knows no leader")
	}
	return false, nil
}

// RetrySnapshot ends the delay that follows a failed TaskSnapshot. The host calls it when the obstacle is gone.
func (n *Node) RetrySnapshot() {
	n.snapshots.notBefore = 0
	n.advance()
}

func (n *Node) snapshotIsDue() bool {
	s, d := &n.snapshots, &n.dataset
	switch {
	case s.running || n.host.Now() < s.notBefore:
		return false
	case n.founding == recoveringGroup:
		return n.disk.idle() && d.at.Index == n.disk.lastIndex
	case n.isBroken():
		return n.repair.forced && d.at.Index == n.decided && !n.disk.storesSnapshot()
	case (d.isAhead() && !d.leading) || n.disk.storesSnapshot() || d.at.Index < s.latest:
		return false
	}
	return s.isAwaited() || n.backlogNeedsSnapshot()
}

func (n *Node) beginSnapshot() Task {
	s := &n.snapshots
	if n.host.Now() < s.notBefore {
		return Task{}
	}
	s.running = true
	s.abandoned = false
	s.begun++
	s.next = snapshot{replacesDataset: n.skipsFailures(), serial: s.begun}
	s.nextBytes, s.nextWork = s.logBytes, n.host.Work()
	return Task{Kind: TaskSnapshot}
}

// snapshotBegun handles the result of TaskSnapshot.
func (n *Node) snapshotBegun(offset int64, err error) {
	if err != nil {
		n.snapshotFailed()
		return
	}
	n.snapshots.next.Offset = offset
	n.locateSnapshot()
}

func (n *Node) snapshotFailed() {
	n.snapshots.running = false
	n.snapshots.notBefore = n.host.Now() + stallTimeouts*n.cfg.ElectionTimeout
}

// locateSnapshot gives the running snapshot its position, if the dataset's position has just reached it.
func (n *Node) locateSnapshot() {
	s, d := &n.snapshots, &n.dataset
	if s.running && s.next.Index == 0 && s.next.Offset == d.at.Offset && !d.midBatch {
		s.next.position = d.at
	}
}

// abandonSnapshot is called before the dataset is replaced.
func (n *Node) abandonSnapshot() {
	s := &n.snapshots
	s.abandoned = s.abandoned || s.next.Index == 0
	s.nextBytes, s.nextWork = 0, n.host.Work()
}

// SnapshotWritten reports that the file of the last successful TaskSnapshot is complete and durable, or that writing it
// has failed. It must be called after TaskDone.
func (n *Node) SnapshotWritten(file SnapshotFile, err error) {
	if err != nil {
		n.snapshots.failed, n.snapshots.failure = n.snapshots.next.serial, err
		n.snapshotFailed()
	} else {
		n.snapshots.next.File = file
	}
	n.advance()
}

// finishSnapshot makes the log refer to the running snapshot once it is both written and located.
func (n *Node) finishSnapshot() {
	s := &n.snapshots
	next := &s.next
	switch {
	case !s.running || next.File.Name == "":
		return
	case s.abandoned || (next.Index != 0 && next.Index < s.latest):
		n.host.RemoveSnapshot(next.File.Name)
	case n.founding == foundingGroup || (n.founding == recoveringGroup && next.Index == n.disk.lastIndex):
		n.storeFounder(*next)
	case next.Index == 0:
		return
	default:
		n.queueCompaction(*next, n.entriesNeededAfter(next.Index))
		s.logBytes -= s.nextBytes
		s.coveredWork = s.nextWork
		s.overlapWork = n.host.Work() - s.nextWork
	}
	s.running = false
}

// queueCompaction makes the log refer to a snapshot of one of its committed entries. See wal.Update for keepAfter.
func (n *Node) queueCompaction(s snapshot, keepAfter uint64) {
	update := wal.Update{State: n.disk.state, Compact: s.encode(), KeepAfter: keepAfter}
	n.queueSnapshot(s)
	n.disk.queued.updates = append(n.disk.queued.updates, update)
}

// entriesNeededAfter returns the index after which entries are kept when a snapshot at the given index is stored. The
// leader keeps entries for reachable followers that lag, and every node keeps the recent ones for relays, but not
// beyond the previous snapshot.
func (n *Node) entriesNeededAfter(index uint64) uint64 {
	needed := min(index, n.oldestRecent(index))
	if n.tenure != nil {
		n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
			if n.peerByID(id) != nil {
				needed = min(needed, p.Match)
			}
		})
	}
	return max(needed, n.snapshots.stored.Index)
}

// queueSnapshot records that the next queued update refers to a snapshot.
func (n *Node) queueSnapshot(s snapshot) {
	n.snapshots.latest = s.Index
	n.disk.queued.snapshots = append(n.disk.queued.snapshots, s)
}

// snapshotStored is called when the log on disk refers to a new snapshot.
func (n *Node) snapshotStored(s snapshot) {
	if old := n.snapshots.stored.File.Name; old != "" && old != s.File.Name {
		n.host.RemoveSnapshot(old)
	}
	n.snapshots.stored = s
	n.snapshots.storedIsDamaged = false
	n.snapshots.wanted = false
	n.snapshots.completed = max(n.snapshots.completed, s.serial)
	n.updateBacklogLimits()
	n.backlog.since = n.host.Now()
	n.decided = max(n.decided, s.Index)
	n.inspectStoredSnapshot()
}

// sendSnapshot sends the snapshot of a Raft message.
func (n *Node) sendSnapshot(address string, m Message) {
	s, err := decodeSnapshot(m.Raft.GetSnapshot())
	if err != nil || address == "" {
		n.raft.ReportSnapshot(m.Raft.GetTo(), raft.SnapshotFailure)
		return
	}
	n.snapshots.transfers++
	n.host.SendSnapshot(address, m, s.File)
}

// SnapshotSent reports the outcome of Host.SendSnapshot, with the same message and file.
func (n *Node) SnapshotSent(m Message, file SnapshotFile, err error) {
	s := &n.snapshots
	s.transfers--
	status := raft.SnapshotFinish
	if err != nil {
		status = raft.SnapshotFailure
	}
	if errors.Is(err, ErrSnapshotDamaged) && file.Name == s.stored.File.Name {
		s.storedIsDamaged, s.wanted = true, true
	}
	if t := n.tenure; err == nil && t != nil && t.followers[m.To] != nil {
		t.followers[m.To].snapshots++
	}
	if isRepair(m.Raft) {
		n.repairSent(m.Raft)
	} else if m.Raft.GetTerm() == n.term() {
		n.raft.ReportSnapshot(m.Raft.GetTo(), status)
	}
	n.advance()
}

// ReceiveSnapshot handles a message of Host.SendSnapshot, whose file the host has stored durably. The node takes over
// the file, even if it returns an error.
func (n *Node) ReceiveSnapshot(m Message, file SnapshotFile) error {
	s, err := decodeSnapshot(m.Raft.GetSnapshot())
	if err == nil && (m.Raft.GetType() != pb.MsgSnap || s.Index == 0 || s.Membership.History != m.History) {
		err = errors.New("an invalid snapshot message")
	}
	s.File = file
	if err == nil && isRepair(m.Raft) {
		n.receiveRepair(s)
		n.advance()
		return nil
	}
	if err == nil {
		m.Raft.Snapshot = s.encode()
		err = n.step(m)
	}
	n.drainRaft()
	if queued := n.disk.queued.snapshots; len(queued) == 0 || queued[len(queued)-1].File != file {
		n.host.RemoveSnapshot(file.Name)
	}
	n.advance()
	return err
}

// beginRestore is called when Raft has accepted a snapshot from the leader, which replaces the whole log.
func (n *Node) beginRestore(encoded *pb.Snapshot) {
	s, _ := decodeSnapshot(encoded) // ReceiveSnapshot has encoded it
	n.host.Logf(logfile.Notice, "Received a Raft snapshot at index %d (%d bytes). Membership: %v",
		s.Index, s.File.Size, s.Membership)
	s.replacesDataset = true
	n.queueSnapshot(s)
	n.membership, n.summary = s.Membership.inCopy(n.cfg.Copy), s.Summary
	n.disk.lastIndex = s.Index
}
