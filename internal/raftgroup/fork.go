package raftgroup

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/logfile"
)

// Raft assumes that every leader has all committed entries, and that a term has only one leader. So the library
// acknowledges any message that begins below its commit index without comparing it, takes entries with the same index
// and term to be equal, and replaces a log with any later snapshot. If a disk has lost entries, a leader can be elected
// without them. A node that still has them would then discard them, or seem to store entries that it never accepted.
//
// A follower therefore compares its log with what a message carries, and with the leader's timeline. A voter does the
// same with a candidate's timeline, so that one node with a forked log cannot make the majority give up theirs.

// ErrForked is wrapped by the error for Host.Damaged if the node has committed entries that the leader lacks. Its files
// may then hold the only copy of acknowledged writes.
var ErrForked = errors.New("the log has forked")

// attachTimeline adds this node's timeline to an outgoing message, if the receiver should compare it.
func (n *Node) attachTimeline(m *pb.Message) {
	if m.GetType() == pb.MsgPreVote || (m.GetType() == pb.MsgApp && !n.isKnownToAgree(m.GetTo())) {
		m.Context = mustMarshal(n.timeline)
	}
}

// isKnownToAgree reports whether a follower has stored enough of the leader's term to have compared the two logs.
func (n *Node) isKnownToAgree(id uint64) bool {
	t := n.tenure
	return t != nil && t.followers[id] != nil && t.followers[id].match > t.firstIndex+1
}

// timelineOf returns the timeline in a MsgApp, MsgSnap or MsgPreVote. It is empty if the message has none.
func timelineOf(m *pb.Message) (timeline, error) {
	if m.GetType() == pb.MsgSnap {
		s, err := decodeSnapshot(m.GetSnapshot())
		return s.Timeline, err
	}
	if len(m.GetContext()) == 0 {
		return timeline{}, nil
	}
	var t timeline
	if err := json.Unmarshal(m.GetContext(), &t); err != nil {
		return timeline{}, fmt.Errorf("a message with an invalid timeline: %w", err)
	}
	return t, nil
}

// isForked reports whether a message from the current leader or from a candidate contradicts this node's log. If it is
// from a leader that is known to belong to the group, the node gives up its log.
func (n *Node) isForked(envelope Message) (bool, error) {
	m := envelope.Raft
	if m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgVote {
		return false, nil
	}
	theirs, err := timelineOf(m)
	if err != nil {
		return false, err
	}
	n.drainRaft() // brings decided up to date after a start
	index := n.forkFromTimeline(theirs)
	if index == 0 && m.GetType() == pb.MsgApp {
		index = n.forkFromEntries(m)
	}
	switch {
	case index == 0 || !n.knows(envelope.From) || envelope.History != n.membership.History:
	case m.GetType() == pb.MsgPreVote:
		n.host.Logf(logfile.Warning, "Refusing to vote for %s, because the logs have forked at entry %d. If no leader "+
			"is elected, stop the nodes of one side, and see RAFT RECOVER.", n.addressOf(envelope.From), index)
	default:
		n.fail(forkError(index))
	}
	return index != 0, nil
}

// forkFromTimeline returns the index of an entry at which this node's log contradicts another timeline, or 0.
func (n *Node) forkFromTimeline(theirs timeline) uint64 {
	if index := n.timeline.firstDifference(theirs); index != 0 {
		return index
	}
	for _, e := range theirs.Epochs {
		if e.Index >= n.decided && e.Sum != 0 && n.hasConflict(e.Index+1, e.Term, e.Sum) {
			return e.Index + 1
		}
	}
	if n.contradicts(theirs.End.Index, theirs.End.Term) {
		return theirs.End.Index
	}
	return 0
}

// forkFromEntries returns the index of an entry at which this node's log contradicts the entries of a message, or 0.
// A new leader's timeline may lack them, because it does not know yet that they have committed.
func (n *Node) forkFromEntries(m *pb.Message) uint64 {
	if n.contradicts(m.GetIndex(), m.GetLogTerm()) {
		return m.GetIndex()
	}
	entries := m.GetEntries()
	for _, e := range entries {
		if n.contradicts(e.GetIndex(), e.GetTerm()) {
			return e.GetIndex()
		}
	}
	// Comparing one entry is enough, because a leader probes no further back than to the last entry that can match.
	first := slices.IndexFunc(entries, func(e *pb.Entry) bool { return len(e.GetData()) != 0 })
	if first < 0 {
		return 0
	}
	if e := entries[first]; e.GetIndex() <= n.disk.lastIndex && n.hasConflict(e.GetIndex(), e.GetTerm(), entrySum(e)) {
		return e.GetIndex()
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

// hasConflict reports whether the log has an entry with the given index and term, but with another checksum.
func (n *Node) hasConflict(index, term uint64, sum uint32) bool {
	own, err := n.log.Entries(index, index+1, 0)
	return err == nil && own[0].GetTerm() == term && entrySum(own[0]) != sum
}

func forkError(index uint64) error {
	return fmt.Errorf("%w: the leader's log differs from this node's at entry %d", ErrForked, index)
}
