package engine

import (
	"math"
	"time"

	"vermilion/internal/net/netpoll"
)

// A reply must not acknowledge a write that a kill would lose. At the end of a turn, a loop therefore stores the new
// end of the journal in the ring, and nearly always sends its replies right afterwards. If the ring cannot take it, the
// loop holds the output of those clients whose commands have logged something, and messages, until the journal's own
// goroutine has written it. Other replies never wait.

// StoreJournal implements netpoll.Options.MayBlock.
func (e *Engine) StoreJournal(nl *netpoll.Loop) (store func()) {
	journal := e.Changes.JournalWriter()
	if journal == nil {
		return nil
	}
	e.Loops[nl.Index].holds.journalEnd = journal.End()
	if e.Conditions.Any(ScriptBusy) { // no other goroutine could resume the script
		return nil
	}
	return journal.Store()
}

// journalProgress is logProgress for the journal. The end leaves out what other loops have added since StoreJournal.
func (l *Loop) journalProgress(nl *netpoll.Loop) (end, safe int64) {
	h, journal := &l.holds, l.Engine.Changes.JournalWriter()
	end, h.journalEnd = h.journalEnd, 0
	if journal == nil {
		return end, math.MaxInt64
	}
	if end == 0 { // the turn ends early, because it has much output
		end = journal.End()
	}
	if safe = journal.Safe(); safe >= end {
		return end, safe
	}
	if nl.TurnOffset() == 0 && !nl.HasHeldOutput() {
		return end, math.MaxInt64
	}
	h.awaitsLog.Store(true) // before reading the progress, or the wakeup could be lost
	journal.Hurry()
	return end, journal.Safe()
}

// holdForJournal is updateHolds while replies wait for no other log.
func (l *Loop) holdForJournal(nl *netpoll.Loop) {
	h := &l.holds
	if end, safe := l.journalProgress(nl); safe < end || h.forJournal {
		l.holdOutput(nl, end, safe)
		h.forJournal = !nl.StopHolding()
	}
}

// awaitJournal is for the time in which a journal runs beside Hooks.DurableLog, whose offsets the held output then has.
func (l *Loop) awaitJournal(nl *netpoll.Loop) {
	h, journal := &l.holds, l.Engine.Changes.JournalWriter()
	if journal != nil && journal.Safe() < journal.End() {
		journal.AwaitWritten()
	}
	if h.forJournal {
		l.holdOutput(nl, 0, math.MaxInt64)
	}
	h.forJournal, h.journalEnd = false, 0
}

// journalIsBehind reports whether clients that write must pause, so that the journal's backlog stays within its limit.
func (e *Engine) journalIsBehind() bool {
	journal := e.Changes.JournalWriter()
	return journal != nil && journal.IsBehind()
}

// journalBuffer returns the memory of the writes that wait for the journal's disk.
func (e *Engine) journalBuffer() int64 {
	if journal := e.Changes.JournalWriter(); journal != nil {
		return journal.Memory()
	}
	return 0
}

// costlyNs is the duration from which a command counts as costly although its complexity is constant, as that of a
// SETBIT is that allocates a large string.
const costlyNs = int64(5 * time.Millisecond)

// CostlyWriteTime returns the total time of the writes whose cost does not follow from their size in the journal. Any
// goroutine may call it.
func (e *Engine) CostlyWriteTime() (total time.Duration) {
	for _, l := range e.Loops {
		total += time.Duration(l.holds.costlyWriteNs.Load())
	}
	return total
}
