package raftgroup

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// dataset tracks how the host's data relates to the log.
//
//	            TaskLoad              TaskLead             TaskFollow
//	not loaded ─────────> following ──────────> leading ─────────────> ahead of the log
//	    ^                   ^   ^                                        │   │
//	    │        RewindDone │   └──── all that it executed commits ──────┘   │
//	    └─ it fails ──── doubtful <── a later term begins without all of it ─┘
type dataset struct {
	task      Task // the running task, or the zero value
	taskBegan time.Duration
	taskStart uint64 // at.Index before the last TaskApply

	loaded bool
	// at is the position up to which the log has been read. The dataset has the effects of the entries up to there.
	at position
	// midBatch is set if the entry at that position does not end its batch. parts then holds the batch so far.
	midBatch  bool
	parts     [][]byte
	partsSize int // in bytes
	// replaying is set until the dataset has applied the entries up to replayEnd, which had committed before it was
	// loaded. It is then older than what this node may have served before.
	replaying bool
	replayEnd uint64

	leading bool // TaskLead has begun, and TaskFollow has not ended
	// executed describes the commands that the dataset has executed as the leader. The entries of that term are
	// therefore not applied. offset is valid once leading is false.
	executed struct {
		term   uint64
		offset int64
	}
	rewind rewindState
}

// isAhead reports whether the dataset may have changes that have not committed.
func (d *dataset) isAhead() bool { return d.hasTail() || d.rewind.doubtful }

// hasTail reports whether the dataset may have executed commands beyond its position in the log.
func (d *dataset) hasTail() bool {
	return d.leading || (d.executed.term != 0 && d.executed.offset != d.at.Offset)
}

// appliedIndex returns the index up to which the dataset has finished applying the log.
func (d *dataset) appliedIndex() uint64 {
	if d.task.Kind == TaskApply {
		return d.taskStart
	}
	return d.at.Index
}

// isReadable reports whether the dataset holds committed data only, and has recovered all of it.
func (d *dataset) isReadable() bool { return d.loaded && !d.isAhead() && !d.replaying }

// taskDuration returns the time for which the current task has been running, or 0 if there is none.
func (n *Node) taskDuration() time.Duration {
	if n.dataset.task.Kind == noTask {
		return 0
	}
	return n.host.Now() - n.dataset.taskBegan
}

// nextTask reads the log as far as the dataset allows, and returns the next task or the zero value.
func (n *Node) nextTask() Task {
	d, t := &n.dataset, n.tenure
	switch {
	case d.task.Kind != noTask:
		return Task{}
	case d.leading && (!n.serving() || t.successor != 0):
		return Task{Kind: TaskFollow, Planned: n.serving()}
	case n.founding == foundingGroup && !n.snapshots.running:
		return n.beginSnapshot()
	case n.snapshots.stored.Index == 0 || n.founding == storingFounder:
		return Task{}
	}
	if task, halted := n.repairTask(); halted {
		return task
	}
	n.checkRewind()
	if t == nil && d.loaded && !d.midBatch && n.snapshotIsDue() { // a busy follower always has more to apply
		return n.beginSnapshot()
	}
	d.taskStart = d.at.Index
	data := n.readLog()
	switch {
	case !d.loaded && n.snapshots.latest != n.snapshots.stored.Index: // a newer snapshot is being stored
		return Task{}
	case !d.loaded:
		return n.beginLoad()
	case d.rewind.due:
		return n.beginRewind()
	case len(data) != 0:
		return Task{Kind: TaskApply, Data: data, Offset: d.at.Offset, SkipFailures: n.skipsFailures()}
	}
	d.replaying = d.replaying && d.at.Index < d.replayEnd
	switch {
	case t != nil && d.at.Term == t.term && d.executed.term != t.term && t.successor == 0 && !n.isBroken() &&
		!n.awaitsBetterClock():
		d.leading, d.executed.term = true, t.term
		t.confirmed.Offset, t.throttle.offset = d.at.Offset, d.at.Offset
		t.impediment = n.host.Impediment()
		n.renewLease()
		n.drainRaft()
		return Task{Kind: TaskLead, Term: t.term, Clock: d.at.Clock}
	case n.snapshotIsDue() && !d.midBatch:
		return n.beginSnapshot()
	case d.leading && n.host.Now()-d.taskBegan > n.cfg.ElectionTimeout:
		return Task{Kind: TaskProbe}
	}
	return Task{}
}

func (n *Node) beginLoad() Task {
	s := &n.snapshots.stored
	n.abandonSnapshot()
	n.dataset = dataset{at: s.position, replaying: true, replayEnd: n.disk.state.GetCommit()}
	n.snapshots.logBytes, n.snapshots.coveredWork = 0, n.host.Work()
	return Task{Kind: TaskLoad, File: s.File, History: s.Membership.History, Offset: s.Offset}
}

// ErrSnapshotDamaged is the error of a task or transfer whose snapshot file is missing or differs from its description.
var ErrSnapshotDamaged = errors.New("the snapshot file is missing or damaged")

// TaskDone reports the end of the task of the last call of Host.Run, and its result; see TaskKind. Only TaskSnapshot,
// TaskRewind, TaskLoad and TaskApply may fail. A failure of the last two breaks the dataset unless that is doubtful,
// and its text is shown to operators.
func (n *Node) TaskDone(offset int64, err error) {
	d := &n.dataset
	task := d.task
	d.task = Task{}
	switch task.Kind {
	case TaskLoad:
		d.loaded = err == nil
		n.backlog.leastUnapplied = n.unappliedSize()
		if err != nil && task.File.Name == n.snapshots.stored.File.Name { // otherwise it has been replaced meanwhile
			n.loadFailed(err)
		}
	case TaskApply, TaskRewind:
		if err != nil && d.rewind.doubtful {
			n.abandonRewind(err)
		} else if err != nil {
			n.applyFailed(offset, err)
		}
	case TaskFollow:
		d.leading, d.executed.offset = false, offset
	case TaskSnapshot:
		n.snapshotBegun(offset, err)
	}
	n.advance()
}

// maxApplySize is the number of bytes after which readLog stops at the end of a batch.
const maxApplySize = 1 << 20

// readLog advances the dataset's position, and returns the bytes that the dataset has to apply. It clears
// dataset.loaded if the dataset cannot continue from its position.
func (n *Node) readLog() (data [][]byte) {
	d := &n.dataset
	var size int64
	end := n.decided
	if n.founding == recoveringGroup && n.disk.idle() {
		end = n.disk.lastIndex
	}
	limit := int64(maxApplySize)
	if n.skipsFailures() { // bytes that cannot be parsed then cost only the rest of their batch
		limit = 0
	}
	for d.loaded && !d.rewind.due && d.at.Index < end && (len(data) == 0 || size < limit) {
		entries, err := n.log.Entries(d.at.Index+1, end+1, uint64(limit))
		if errors.Is(err, raft.ErrCompacted) { // the leader has sent a snapshot
			d.loaded = false
			return nil
		}
		for i := 0; err == nil && !d.rewind.due && i < len(entries); i++ {
			data, err = n.readEntry(entries[i], data)
			size += int64(len(entries[i].GetData()))
		}
		if err != nil {
			n.fail(fmt.Errorf("reading the log after entry %d: %w", d.at.Index, err))
			return nil
		}
	}
	if n.founding == recoveringGroup && d.at.Index == n.disk.lastIndex {
		d.resetBatch() // the rest of the batch will never arrive
	}
	return data
}

// entryOverhead is the number of bytes that an entry counts for in addition to its data.
const entryOverhead = 64

// readEntry advances the dataset's position by one entry, and appends to data what the dataset has to apply.
func (n *Node) readEntry(e *pb.Entry, data [][]byte) ([][]byte, error) {
	d := &n.dataset
	if e.GetTerm() != d.at.Term {
		d.resetBatch() // the previous leader did not finish this batch, so it was never confirmed
		if d.hasTail() && e.GetTerm() > d.executed.term {
			d.rewind.due = true
			return nil, nil
		}
		if e.GetTerm() > d.executed.term {
			d.executed.term = 0
		}
	}
	n.noteBoundary()
	var err error
	switch {
	case e.GetType() == pb.EntryConfChange:
		_, d.at.Membership, err = decodeChange(e.GetData())
	case len(e.GetData()) != 0:
		data, err = d.readStream(e, data)
	}
	d.at.Index, d.at.Term = e.GetIndex(), e.GetTerm()
	d.at.Summary.add(e)
	n.snapshots.logBytes += int64(len(e.GetData())) + entryOverhead
	n.locateSnapshot()
	return data, err
}

// readStream is the part of readEntry for an entry with a range of the replication stream.
func (d *dataset) readStream(e *pb.Entry, data [][]byte) ([][]byte, error) {
	s, err := decodeStreamEntry(e.GetData())
	if err != nil {
		return nil, err
	}
	switch {
	case e.GetTerm() == d.executed.term:
	case s.continues:
		d.parts = append(d.parts, s.data)
		d.partsSize += len(s.data)
	case d.at.Offset+int64(d.partsSize+len(s.data))-s.private != s.offset:
		return nil, fmt.Errorf("entry %d does not continue the stream at offset %d", e.GetIndex(), d.at.Offset)
	case len(s.data) != 0:
		data = append(append(data, d.parts...), s.data)
	}
	d.midBatch = s.continues
	if !s.continues {
		d.resetBatch()
		d.at.Offset, d.at.Clock = s.offset, s.clock
	}
	return data, nil
}

func (d *dataset) resetBatch() {
	d.midBatch = false
	d.parts = nil
	d.partsSize = 0
}
