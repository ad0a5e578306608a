package raftnode

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// leaderLog connects the leader's event loops to Raft. It collects their writes into batches, and tells them which
// replies may be sent. It implements changelog.Committer and engine.DurableLog.
//
// It uses local offsets, which count all bytes that this process has ever appended. Unlike replication offsets, they do
// not go back when a deposed leader reloads its data.
type leaderLog struct {
	group *Group
	wake  chan struct{} // tells the member that there are batches

	end atomic.Int64 // the local offset of the last write; written under mu
	// current is the tenure whose replies the loops hold. It outlasts the leadership until those connections are
	// closed.
	current atomic.Pointer[tenure]

	mu     sync.Mutex // leaf lock, except for those of the replication link and of timings
	latest *tenure    // the tenure of the last TaskLead, which may not have run yet
}

// tenure is the time for which the dataset executes commands in one term.
type tenure struct {
	term       uint64
	batches    []raftgroup.Batch // not yet proposed; guarded by leaderLog.mu
	offset     int64             // the replication offset of the last write; guarded likewise
	batchEnded bool              // the last of them takes no more writes; guarded likewise
	waiting    waitingBatches    // guarded likewise
	pending    atomic.Bool       // batches is not empty

	// A batch is kept until it commits, for a rewind, and its buffer is then reused. Both fields are guarded likewise.
	taken  []raftgroup.Batch // proposed
	spares [][]byte          // empty

	committed atomic.Int64 // the local offset up to which writes have committed
	lease     atomic.Int64 // the end of the lease, on the clock of now
	inTouch   atomic.Int64 // see raftgroup.Confirmation.InTouch
	ended     atomic.Bool  // the node no longer leads in this term
	planned   atomic.Bool  // the node is transferring the leadership
}

const (
	// fullBatchSize is the size in bytes at which a batch takes no more writes.
	fullBatchSize = 512 << 10
	// maxUncommitted is the number of uncommitted bytes above which writers wait, until half of them have committed.
	maxUncommitted = 32 << 20
	// maxIdleBuffer is the capacity in bytes of the largest buffer that is kept for reuse.
	maxIdleBuffer = 4 << 20
	// maxSpares is the number of such buffers for batches.
	maxSpares = 4
)

// expect creates the tenure for a term, which receives the confirmations from then on.
func (l *leaderLog) expect(term uint64) *tenure {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latest = &tenure{term: term}
	l.latest.committed.Store(l.end.Load())
	return l.latest
}

// End implements changelog.Committer.
func (l *leaderLog) End() int64 { return l.end.Load() }

// Append implements changelog.Committer. Raft needs mu for each heartbeat, so a large write is copied without it.
func (l *leaderLog) Append(records []changelog.Record, offset int64) {
	var size, streamSize int
	for _, r := range records {
		size += len(r.Data)
		if r.Kind == changelog.Commands {
			streamSize += len(r.Data)
		}
	}
	var large []byte
	if size >= fullBatchSize {
		large = encodeLarge(records)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.current.Load()
	t.batchEnded = t.batchEnded || large != nil
	b := t.openBatch(l.end.Load())
	sizeBefore := len(b.Data)
	if large != nil {
		b.Data = large
	} else {
		for _, r := range records {
			b.Data = append(r.AppendHeader(b.Data), r.Data...)
		}
	}
	b.Private += int64(len(b.Data) - sizeBefore - streamSize)
	t.offset = offset
	b.Offset, b.LocalOffset = offset, l.end.Add(int64(size))
	if b.LocalOffset-t.committed.Load() > maxUncommitted {
		l.group.engine.Conditions.Set(engine.LogFull, true)
	}
}

func encodeLarge(records []changelog.Record) []byte {
	var pieces [][]byte
	for _, r := range records {
		pieces = append(pieces, r.AppendHeader(nil))
		pieces = slices.AppendSeq(pieces, slices.Chunk(r.Data, fullBatchSize))
	}
	return concat(nil, pieces)
}

// concat joins slices, in buffer if they fit. Copying a huge slice in one piece could not be preempted, so a garbage
// collection that begins meanwhile would stop the heartbeats.
func concat(buffer []byte, pieces [][]byte) []byte {
	size := 0
	for _, p := range pieces {
		size += len(p)
	}
	joined := buffer[:0]
	if cap(joined) < size {
		joined = make([]byte, 0, size)
	}
	for _, p := range pieces {
		joined = append(joined, p...)
		if len(p) >= fullBatchSize {
			runtime.Gosched()
		}
	}
	return joined
}

// openBatch returns the batch that takes the write after the local offset end. The caller must hold leaderLog.mu.
func (t *tenure) openBatch(end int64) *raftgroup.Batch {
	if n := len(t.batches); n == 0 || t.batchEnded || len(t.batches[n-1].Data) >= fullBatchSize {
		var b raftgroup.Batch
		if last := len(t.spares) - 1; last >= 0 {
			b.Data = t.spares[last]
			t.spares = slices.Delete(t.spares, last, last+1)
		}
		t.batches, t.batchEnded = append(t.batches, b), false
		t.pending.Store(true)
		t.waiting.begin(end)
	}
	return &t.batches[len(t.batches)-1]
}

// addBarrier advances the end of the log without a write. When the new end has committed, a majority has confirmed the
// leadership since this call.
func (l *leaderLog) addBarrier(t *tenure) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := t.openBatch(l.end.Load())
	b.Offset, b.LocalOffset = t.offset, l.end.Add(1)
}

// endBatch makes a batch end at the current replication offset.
func (l *leaderLog) endBatch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.current.Load(); t != nil {
		t.batchEnded = true
	}
}

// nextBatch implements raftgroup.Host.NextBatch.
func (l *leaderLog) nextBatch(term uint64) (b raftgroup.Batch, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.latest
	if t == nil || t.term != term || len(t.batches) == 0 {
		return b, false
	}
	b, t.batches[0] = t.batches[0], raftgroup.Batch{}
	t.batches, t.taken = t.batches[1:], append(t.taken, b)
	t.pending.Store(len(t.batches) != 0)
	b.Clock = l.group.space.Now().UnixMilli()
	return b, true
}

// release drops the batches that have committed, up to a local offset. The caller must hold leaderLog.mu.
func (t *tenure) release(committed int64) {
	n := 0
	for ; n < len(t.taken) && t.taken[n].LocalOffset <= committed; n++ {
		if data := t.taken[n].Data; data != nil && cap(data) <= maxIdleBuffer && len(t.spares) < maxSpares {
			t.spares = append(t.spares, data[:0])
		}
	}
	t.taken = slices.Delete(t.taken, 0, n)
}

// unconfirmed returns the batches that are not known to have committed. t must have stopped executing commands.
func (l *leaderLog) unconfirmed(t *tenure) []raftgroup.Batch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(t.taken, t.batches)
}

// confirm implements raftgroup.Host.Confirm.
func (l *leaderLog) confirm(c raftgroup.Confirmation) {
	g := l.group
	l.mu.Lock()
	t := l.latest
	if t == nil || t.term != c.Term {
		l.mu.Unlock()
		return
	}
	t.waiting.end(c.LocalOffset, &g.timings.commit)
	t.release(c.LocalOffset)
	l.mu.Unlock()
	if c.LocalOffset != 0 {
		t.committed.Store(c.LocalOffset)
	}
	t.lease.Store(int64(c.Lease))
	t.inTouch.Store(int64(c.InTouch))
	t.ended.Store(c.Ended)
	g.engine.ReleaseReplies()
	g.changes.SetCommitted(c.Offset)
	g.engine.EndLeaseWait()
	if c.Paused {
		g.engine.Conditions.Set(engine.LogFull, true)
	} else if g.engine.Conditions.Any(engine.LogFull) && l.uncommitted() <= maxUncommitted/2 {
		g.engine.Conditions.Set(engine.LogFull, false)
		g.engine.RetryPostponed()
	}
}

// uncommitted returns the number of bytes that have been executed but have not committed.
func (l *leaderLog) uncommitted() int64 {
	t := l.current.Load()
	if t == nil {
		return 0
	}
	committed := t.committed.Load()
	return l.end.Load() - committed
}

// Progress implements engine.DurableLog. It is called after the commands of a turn have run, so a lease that is valid
// now proves that they ran on the only leader.
func (l *leaderLog) Progress(turnOffset int64) (end, durable int64) {
	t := l.current.Load()
	if t == nil { // the data of a follower has committed
		end = l.end.Load()
		return end, end
	}
	useLease := l.group.cfg.RaftLeaseReads
	if !useLease && turnOffset == netpoll.Latest {
		l.addBarrier(t)
	}
	end = l.end.Load()
	if t.pending.Load() && !l.group.member.Load().tryPropose() {
		signal(l.wake)
	}
	if useLease && !t.hasLease() {
		return end, 0
	}
	return end, t.committed.Load()
}

func (t *tenure) hasLease() bool { return now() < time.Duration(t.lease.Load()) }

// CommitWaiter implements changelog.Committer. The wait is bounded, because a leader whose writes do not commit steps
// down.
func (l *leaderLog) CommitWaiter() (wait func() bool) {
	g := l.group
	t := l.current.Load()
	end := l.end.Load()
	if t == nil {
		return func() bool { return true }
	}
	return func() bool {
		signal(l.wake)
		g.await(time.Hour, func() bool { return t.committed.Load() >= end || t.ended.Load() })
		return t.committed.Load() >= end
	}
}

// isHandingOver reports whether the node is in the middle of a planned transfer of the leadership.
func (l *leaderLog) isHandingOver() bool {
	t := l.current.Load()
	return t != nil && t.planned.Load()
}
