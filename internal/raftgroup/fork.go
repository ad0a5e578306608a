package raftgroup

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft assumes that every leader has all committed entries, so the library acknowledges any message that begins below
// its commit index without comparing it. If a disk has lost entries, a leader can be elected without them. A node that
// still has them would then seem to store new entries that it has never accepted.

// ErrForked is wrapped by the error for Host.Damaged if the node has committed entries that the leader lacks. Its files
// may then hold the only copy of acknowledged writes.
var ErrForked = errors.New("the log has forked")

// isForked reports whether a message from the current leader contradicts the entries that have committed here. If the
// sender is known to belong to the group, the node gives up its log.
//
// Comparing what the message carries is enough: a leader probes from the end of its log, and goes back no further than
// to the last entry that can match.
func (n *Node) isForked(envelope Message) bool {
	n.drainRaft() // brings decided up to date after a start
	index := n.firstContradiction(envelope.Raft)
	if index == 0 {
		return false
	}
	if n.knows(envelope.From) && envelope.History == n.membership.History {
		n.fail(forkError(index))
	}
	return true
}

// firstContradiction returns the index of the first entry of a message that contradicts a committed one, or 0.
func (n *Node) firstContradiction(m *pb.Message) uint64 {
	index, term := m.GetIndex(), m.GetLogTerm()
	if m.GetType() == pb.MsgSnap {
		index, term = m.GetSnapshot().GetMetadata().GetIndex(), m.GetSnapshot().GetMetadata().GetTerm()
	}
	if n.contradicts(index, term) {
		return index
	}
	for _, e := range m.GetEntries() {
		if n.contradicts(e.GetIndex(), e.GetTerm()) {
			return e.GetIndex()
		}
	}
	return 0
}

// contradicts reports whether the entry at an index has committed here with another term.
func (n *Node) contradicts(index, term uint64) bool {
	if index == 0 || index > n.decided {
		return false
	}
	if own, err := n.log.Term(index); err == nil {
		return own != term
	}
	latest, err := n.log.Term(n.decided) // the entry has been compacted, but terms never decrease
	return err == nil && term > latest
}

func forkError(index uint64) error {
	return fmt.Errorf("%w: entry %d has committed here, but the leader has a different one", ErrForked, index)
}
