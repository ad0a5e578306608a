package raftgroup

import (
	"fmt"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// After a change of the leader, relays ask the new one for what the old one has logged last. Every node therefore keeps
// its recent entries, even if a snapshot covers them, and remembers some points from which they can be read.

// recentTimeouts is the number of election timeouts for which an entry counts as recent.
const recentTimeouts = 30

// A boundary is a point in the log between two batches.
type boundary struct {
	history string
	index   uint64
	offset  int64
	passed  time.Duration // when the dataset read the next entry
}

// noteBoundary is called before the dataset reads an entry.
func (n *Node) noteBoundary() {
	const maxSpacing = 1 << 20
	at := &n.dataset.at
	if n.dataset.midBatch {
		return
	}
	next := boundary{at.Membership.History, at.Index, at.Offset, n.host.Now()}
	if len(n.boundaries) != 0 {
		switch last := n.boundaries[len(n.boundaries)-1]; {
		case last.history != next.history:
			n.boundaries = nil
		case next.index <= last.index:
			return
		case next.passed-last.passed < n.cfg.ElectionTimeout/10 && next.offset-last.offset < maxSpacing:
			return
		}
	}
	n.dropOldBoundaries()
	n.boundaries = append(n.boundaries, next)
}

func (n *Node) dropOldBoundaries() {
	horizon := n.host.Now() - recentTimeouts*n.cfg.ElectionTimeout
	for len(n.boundaries) != 0 && n.boundaries[0].passed < horizon {
		n.boundaries = n.boundaries[1:]
	}
}

// oldestRecent returns the index after which the entries are recent. So that the log stays within its limits, a
// snapshot at the given index covers no more of them than would cause another one.
func (n *Node) oldestRecent(snapshotIndex uint64) uint64 {
	n.dropOldBoundaries()
	limit := n.log.SizeAfter(snapshotIndex) + n.backlog.threshold
	i := slices.IndexFunc(n.boundaries, func(b boundary) bool { return n.log.SizeAfter(b.index) <= limit })
	if i < 0 || n.membership.Format < ReceiptsFormat {
		return math.MaxUint64
	}
	return n.boundaries[i].index
}

// A Span is a range of whole batches that have committed.
type Span struct {
	History  string
	From, To int64 // replication offsets

	log         Log
	after, last uint64 // indexes
}

// SpanAfter returns the batches from a replication offset, or from as close to it as the recent entries allow, to the
// position of the dataset.
func (n *Node) SpanAfter(offset int64) Span {
	at := &n.dataset.at
	s := Span{
		History: n.membership.History, From: at.Offset, To: at.Offset, log: n.log, after: at.Index, last: at.Index,
	}
	first, _ := n.log.FirstIndex() // cannot fail
	for _, b := range slices.Backward(n.boundaries) {
		if s.From <= offset || b.index+1 < first || b.history != s.History {
			break
		}
		if b.index < s.after {
			s.From, s.after = b.offset, b.index
		}
	}
	return s
}

// Read calls visit with the data of each batch, and the replication offset of its start. It needs no lock, and fails if
// the log has been compacted meanwhile.
func (s Span) Read(visit func(data []byte, offset int64) error) error {
	var parts []byte
	offset, term := s.From, uint64(0)
	for index := s.after; index < s.last; {
		entries, err := s.log.Entries(index+1, s.last+1, maxApplySize)
		if err != nil {
			return fmt.Errorf("reading the log after entry %d: %w", index, err)
		}
		index += uint64(len(entries))
		for _, e := range entries {
			if e.GetTerm() != term { // the previous leader did not finish its last batch
				parts, term = nil, e.GetTerm()
			}
			if e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
				continue
			}
			batch, err := decodeStreamEntry(e.GetData())
			if batch.continues || parts != nil {
				parts = append(parts, batch.data...)
				batch.data = parts
			}
			if batch.continues {
				continue
			}
			if err != nil || offset+int64(len(batch.data))-batch.private != batch.offset {
				return fmt.Errorf("entry %d does not continue the stream at offset %d", e.GetIndex(), offset)
			}
			if err := visit(batch.data, offset); err != nil {
				return err
			}
			parts, offset = nil, batch.offset
		}
	}
	return nil
}
