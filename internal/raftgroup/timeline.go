package raftgroup

import (
	"hash/crc32"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// timeline summarizes a committed log by the beginnings of its terms, like the leader epoch cache of Kafka (KIP-101).
// It is stored with each snapshot, so two logs can be compared after their entries have been compacted.
type timeline struct {
	Epochs []epoch `json:"epochs,omitempty"` // the latest ones, oldest first; shared between copies of the timeline
	End    logEnd  `json:"end"`
}

// epoch is the part of a log that one leader has written.
type epoch struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"` // of the empty entry with which the leader began
	// Sum is the checksum of its second entry, or 0 if it has none. That entry has the leader's clock, so it tells
	// apart two leaders of the same term, which a disk that has forgotten its vote makes possible.
	Sum uint32 `json:"sum"`
}

// maxEpochs is the number of epochs that a timeline keeps.
const maxEpochs = 64

func entrySum(e *pb.Entry) uint32 { return crc32.ChecksumIEEE(e.GetData()) }

// add extends the timeline by the next entry.
func (t *timeline) add(e *pb.Entry) {
	count := len(t.Epochs)
	switch {
	case e.GetTerm() != t.End.Term:
		kept := slices.Clone(t.Epochs[max(count+1-maxEpochs, 0):])
		t.Epochs = append(kept, epoch{Term: e.GetTerm(), Index: e.GetIndex()})
	case count != 0 && e.GetIndex() == t.Epochs[count-1].Index+1:
		t.Epochs = slices.Clone(t.Epochs)
		t.Epochs[count-1].Sum = entrySum(e)
	}
	t.End = logEnd{Term: e.GetTerm(), Index: e.GetIndex()}
}

// firstDifference returns the index of the first entry that is known to differ between two timelines, or 0.
func (t *timeline) firstDifference(other timeline) uint64 {
	if len(t.Epochs) == 0 || len(other.Epochs) == 0 {
		return 0
	}
	first := max(t.Epochs[0].Index, other.Epochs[0].Index)
	last := min(t.End.Index, other.End.Index)
	ours, theirs := t.between(first, last), other.between(first, last)
	for len(ours) != 0 && len(theirs) != 0 {
		if ours[0] != theirs[0] {
			return min(ours[0].Index, theirs[0].Index)
		}
		ours, theirs = ours[1:], theirs[1:]
	}
	if unmatched := slices.Concat(ours, theirs); len(unmatched) != 0 {
		return unmatched[0].Index
	}
	return 0
}

// between returns the epochs that begin in a range of indexes, as they were when the log ended with that range.
func (t *timeline) between(first, last uint64) (epochs []epoch) {
	for _, e := range t.Epochs {
		if e.Index == last {
			e.Sum = 0
		}
		if e.Index >= first && e.Index <= last {
			epochs = append(epochs, e)
		}
	}
	return epochs
}
