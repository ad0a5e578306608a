package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
)

// Held replies
//
// With appendfsync always or in a Raft group, commands do not wait for the disk. Their replies do, each for the changes
// that it reveals:
//
//	reply to                                           waits for
//	a command on keys                                  its own changes, and the last change of each of its keys
//	PING, INFO, CLIENT and other connection commands   nothing
//	anything else, such as SCAN or a pub/sub message   the end of the log
//
// A reply also waits for all that the earlier commands of its connection depend on, even if they had no reply.
//
// The keyspace tracks the dependencies (keyspace/dependencies.go), and netpoll holds the output (netpoll/hold.go).

// DurableLog is a log of changes for which replies have to wait. keyspace.Hooks.Commit returns its offsets.
type DurableLog interface {
	// Progress starts to make the whole log durable. It returns the end of the log, and the offset up to which replies
	// may be sent. The caller is inside the gate. When the second result has grown, the log must call
	// Engine.ReleaseReplies. turnOffset is the highest offset of the replies that the caller has produced since its
	// previous call, and may be netpoll.Latest.
	Progress(turnOffset int64) (end, durable int64)
}

// replyHolds is a loop's state for holding replies.
type replyHolds struct {
	enabled   bool        // the loop has begun this turn with netpoll holding its output
	awaitsLog atomic.Bool // ReleaseReplies must wake the loop
	checkedAt int64       // time of the last call of holdOutput, from Loop.Clock

	forJournal bool  // netpoll holds output for the journal instead; see hold_journal.go
	journalEnd int64 // what the output of this turn may depend on, or 0 if StoreJournal has not been called

	writeNs       atomic.Int64 // see Engine.WriteTime
	costlyWriteNs atomic.Int64 // see Engine.CostlyWriteTime
	countedDirty  int64        // Worker.Dirty when a write was last counted
}

// WriteTime returns the total time that commands have spent on changing data while replies were held, which is about
// the time that replaying them would take. Any goroutine may call it.
func (e *Engine) WriteTime() (total time.Duration) {
	for _, l := range e.Loops {
		total += time.Duration(l.holds.writeNs.Load())
	}
	return total
}

// HoldReplies sets whether replies wait for Hooks.DurableLog. Replies that are held already keep waiting. The gate must
// be held exclusively.
func (e *Engine) HoldReplies(on bool) {
	switch {
	case e.holdsReplies.Swap(on) == on:
	case on:
		e.Space.TrackDependencies(e.Changes.DurableEnd())
		e.wakeLoops() // an idle loop would otherwise begin its next turn in the previous mode
	default:
		e.Space.StopTrackingDependencies()
	}
}

func (e *Engine) wakeLoops() {
	if e.Poll == nil {
		return
	}
	for _, l := range e.Loops {
		l.Post(func() {})
	}
}

// HoldsReplies reports whether the replies of the current turn (event loop iteration) will wait for Hooks.DurableLog.
// After a call of Engine.HoldReplies, a loop finishes its turn in the previous mode.
func (l *Loop) HoldsReplies() bool { return l.holds.enabled }

// ReleaseReplies wakes the loops that hold replies. Any goroutine may call it.
func (e *Engine) ReleaseReplies() {
	for _, l := range e.Loops {
		if l.holds.awaitsLog.Load() && l.holds.awaitsLog.Swap(false) {
			l.Post(func() {}) // the end of the turn does the work
		}
	}
}

// updateHolds runs at the end of a turn, outside the gate. It tells netpoll which output may be sent.
func (l *Loop) updateHolds(nl *netpoll.Loop) {
	h, wanted := &l.holds, l.Engine.holdsReplies.Load()
	if !h.enabled && !wanted {
		l.holdForJournal(nl)
		return
	}
	l.awaitJournal(nl)
	if !h.enabled {
		nl.HoldOutput(0, 0) // releases the replies of this turn, for which the loop has waited already
		h.enabled = true
		return
	}
	end, durable := l.logProgress(nl)
	l.holdOutput(nl, end, durable)
	if !wanted && nl.StopHolding() {
		h.enabled = false
	}
}

// holdOutput calls netpoll.Loop.HoldOutput, after confirming the replies that a stall may have outdated.
func (l *Loop) holdOutput(nl *netpoll.Loop, end, durable int64) {
	h, now := &l.holds, l.Clock.Now()
	if nl.HasHeldOutput() && now-h.checkedAt >= int64(stallThreshold) {
		l.confirmReplies(h.checkedAt)
	}
	h.checkedAt = now
	nl.HoldOutput(end, durable)
}

// logProgress returns the result of DurableLog.Progress, and makes sure that the loop is woken if output has to wait.
func (l *Loop) logProgress(nl *netpoll.Loop) (end, durable int64) {
	l.Worker.Enter()
	defer l.Worker.Leave()
	offset := nl.TurnOffset()
	if offset == netpoll.Latest {
		l.Worker.CommitAll()
	}
	// Ask for the wakeup before reading the progress, or it could be lost.
	l.holds.awaitsLog.Store(true)
	end, durable = l.Engine.Hooks.DurableLog.Progress(offset)
	if durable >= end || (durable >= offset && !nl.HasHeldOutput()) {
		l.holds.awaitsLog.Store(false)
	}
	return end, durable
}

// dependencyAfter returns the value for Worker.Observed after a command that locks no keys. before is the value
// before the command. Diagnostic commands depend on nothing, so that they still work if the disk hangs. Because PUBLISH
// waits for the end of the log, a publisher is slowed down as much as its messages are.
func dependencyAfter(row *cmdtable.Row, before int64) int64 {
	if row.Flags&cmdtable.Diagnostic != 0 || row == MultiRow || row.Cats&cmdtable.CatConnection != 0 {
		return before
	}
	return keyspace.EndOfLog
}
