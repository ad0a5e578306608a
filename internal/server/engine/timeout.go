package engine

import (
	"container/heap"
	"time"

	"vermilion/internal/keyspace"
)

// timeouts is a min-heap of a loop's blocked commands, ordered by nextWakeup.
type timeouts []*Blocked

// nextWakeup returns the earlier of b's deadline and its retry time in Unix ms, or 0 if it has neither.
func (b *Blocked) nextWakeup() int64 {
	if b.Deadline == 0 || (b.retryAt != 0 && b.retryAt < b.Deadline) {
		return b.retryAt
	}
	return b.Deadline
}

func (t timeouts) Len() int { return len(t) }

func (t timeouts) Less(i, j int) bool { return t[i].nextWakeup() < t[j].nextWakeup() }

func (t timeouts) Swap(i, j int) { t[i], t[j] = t[j], t[i]; t[i].heapIndex, t[j].heapIndex = i, j }

// Push implements heap.Interface.
func (t *timeouts) Push(b any) {
	b.(*Blocked).heapIndex = len(*t)
	*t = append(*t, b.(*Blocked))
}

// Pop implements heap.Interface.
func (t *timeouts) Pop() any {
	last := len(*t) - 1
	b := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	b.heapIndex = -1
	return b
}

// addTimeout schedules b's next wakeup, if it has one.
func (l *Loop) addTimeout(b *Blocked) {
	if b.nextWakeup() == 0 {
		return
	}
	heap.Push(&l.timeouts, b)
	if b.heapIndex == 0 {
		l.setAlarm()
	}
}

// removeTimeout cancels b's wakeup. The alarm may still ring, which is harmless.
func (l *Loop) removeTimeout(b *Blocked) {
	if b.heapIndex >= 0 {
		heap.Remove(&l.timeouts, b.heapIndex)
	}
}

// due reports whether b's wakeup time has passed. Times are truncated to whole milliseconds, so the comparison is
// strict. Otherwise a wait could end up to a millisecond early.
func (l *Loop) due(b *Blocked) bool { return b.nextWakeup() < l.Worker.Now }

// setAlarm sets the loop's alarm for the earliest wakeup. An idle loop with many blocked commands handles them in
// batches, at most maxGap apart, because waking up costs far more than a timeout. Redis has the same gap.
func (l *Loop) setAlarm() {
	const maxWaitMs, gapPerCommand, maxGap = 24 * 3600 * 1000, time.Millisecond, 100 * time.Millisecond
	now, ms := time.Now(), l.timeouts[0].nextWakeup()-l.Engine.Space.Now().UnixMilli()
	wait := time.Duration(min(max(ms, 0), maxWaitMs)+1) * time.Millisecond
	latest := max(wait, min(time.Duration(len(l.timeouts))*gapPerCommand, maxGap))
	l.Engine.Poll.Loops()[l.Index].SetAlarm(now.Add(wait), now.Add(latest), l.HandleTimeouts)
}

// recheckMs is how soon a blocked command is tried again if it was due to run, but was not allowed to.
const recheckMs = 10

// retryBlocked runs a blocked command again at the retry time that it has requested (command.Suspension.RetryAt),
// although its keys have not changed. It must be called on the session's loop, inside the gate and without stripe
// locks.
func (l *Loop) retryBlocked(b *Blocked) {
	w := l.Worker
	w.LockServing(b.DB, b.Keys)
	defer w.Unlock()
	if b.Done.Load() { // another loop has served the command, and its reply is in this loop's mailbox
		return
	}
	if l.Engine.writesPaused(b.Keys[0]) || b.awaitsNextLeader() || b.MayHaveHungUp() {
		b.retryAt = w.Now + recheckMs
		l.addTimeout(b)
		return
	}
	if l.serve(b) {
		w.Space().RemoveWaiter(w, &b.Waiter)
		return
	}
	b.retryAt = l.serving.Suspension.RetryAt
	l.addTimeout(b)
}

// writesPaused reports whether writes to k are currently paused.
func (e *Engine) writesPaused(k keyspace.Key) bool {
	return e.Conditions.Any(IsPaused|ScriptBusy) ||
		(e.Conditions.Any(pausesSlots) && e.Slots.Paused.Has(e.Space.SlotOf(k)))
}

// HandleTimeouts replies to the blocked commands that have timed out, and retries those whose retry time has come.
func (l *Loop) HandleTimeouts() {
	l.Enter()
	for len(l.timeouts) != 0 && l.due(l.timeouts[0]) {
		b := heap.Pop(&l.timeouts).(*Blocked)
		if b.Deadline == 0 || b.Deadline >= l.Worker.Now {
			l.retryBlocked(b)
		} else if l.cancelBlocked(b) { // if canceling fails, the command has just been served
			l.FinishBlocked(b, b.timeoutReply())
		}
	}
	if len(l.timeouts) != 0 {
		l.setAlarm()
	}
	l.EnforceClientLimits()
	l.Leave()
}
