package raftgroup

import (
	"errors"

	"vermilion/internal/base/logfile"
)

// Rewinding a dataset
//
// When the log goes on without the last writes of a deposed leader, the host may be able to undo them with the help of
// the new leader, which is much faster than a reload:
//
//	a later term begins ─> TaskRewind ─> doubtful, with TaskApply as usual ─> RewindDone
//
// A doubtful dataset is not readable, takes no snapshot and does not lead. It is reloaded after any failure, and as
// soon as the node loses the leader that was to help it, so that the group never waits for a rewind.

// rewindState is the part of a dataset's state that concerns the writes that the group has lost.
type rewindState struct {
	due      bool   // the next entry is of a later term, and TaskRewind has not begun
	doubtful bool   // TaskRewind has begun, and the dataset may still have effects of the lost writes
	term     uint64 // the node's term at that time
}

// rewindCounts counts the outcomes of TaskRewind.
type rewindCounts struct{ done, failed int64 }

func (n *Node) beginRewind() Task {
	d := &n.dataset
	n.host.Logf(logfile.Notice, "The Raft group has not committed the last %d bytes that this node executed as its "+
		"leader. No client has seen their effects.", d.executed.offset-d.at.Offset)
	d.rewind = rewindState{doubtful: true, term: n.term()}
	d.executed.term = 0
	// The log will reach the offset of such a snapshot with other writes.
	n.snapshots.abandoned = n.snapshots.abandoned || n.snapshots.next.Index == 0
	return Task{Kind: TaskRewind, Offset: d.at.Offset}
}

// RewindDone reports that the dataset is rid of the writes of the last TaskRewind or, with an error, that it has to be
// reloaded. It must be called after TaskDone, and has no effect if the node has decided on a reload meanwhile.
func (n *Node) RewindDone(err error) {
	if err != nil {
		n.abandonRewind(err)
	} else if d := &n.dataset; d.loaded && d.rewind.doubtful {
		d.rewind = rewindState{}
		n.rewinds.done++
	}
	n.advance()
}

var errRewindLeader = errors.New("it follows no leader, or another one")

// checkRewind gives up a rewind that has lost its leader.
func (n *Node) checkRewind() {
	follows := n.leader != 0 && n.tenure == nil && n.founding == notFounding
	if !follows || n.term() != n.dataset.rewind.term {
		n.abandonRewind(errRewindLeader)
	}
}

// abandonRewind has the dataset reloaded if it is doubtful.
func (n *Node) abandonRewind(reason error) {
	if d := &n.dataset; d.loaded && d.rewind.doubtful {
		n.host.Logf(logfile.Notice, "Reloading the dataset, because this node cannot undo its lost writes: %v", reason)
		d.loaded = false
		n.rewinds.failed++
	}
}
