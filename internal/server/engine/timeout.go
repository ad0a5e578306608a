package engine

import (
	"container/heap"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
)

// timeouts are a loop's blocked commands for which something is to be done at some time, the next one first.
type timeouts []*Blocked

// nextWakeup is when something is to be done for b, Unix ms: its end, or another try before. 0 is never.
func (b *Blocked) nextWakeup() int64 {
	if b.Deadline == 0 || b.retryAt != 0 && b.retryAt < b.Deadline {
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

// addTimeout sets the loop's alarm for b.
func (l *Loop) addTimeout(b *Blocked) {
	if b.nextWakeup() == 0 {
		return
	}
	heap.Push(&l.timeouts, b)
	if b.heapIndex == 0 {
		l.setTimer()
	}
}

// removeTimeout forgets the end of b. An alarm that was set for it finds nothing to do.
func (l *Loop) removeTimeout(b *Blocked) {
	if b.heapIndex >= 0 {
		heap.Remove(&l.timeouts, b.heapIndex)
	}
}

// maxTimerMs bounds a timer: far beyond any wait that a clock change should not have to correct.
const maxTimerMs = 24 * 3600 * 1000

// due says that the time of b is up. A wait begins somewhere in the millisecond that the clock shows, so that it is
// only over when the one in which it ends has passed.
func (l *Loop) due(b *Blocked) bool { return b.nextWakeup() < l.Worker.Now }

// setTimer makes the loop look at its timeouts when the first one is due.
func (l *Loop) setTimer() {
	ms := l.timeouts[0].nextWakeup() + 1 - l.Engine.Space.Now().UnixMilli()
	wait := time.Duration(min(max(ms, 0), maxTimerMs)) * time.Millisecond
	if l.timer == nil {
		l.timer = time.AfterFunc(wait, func() {
			defer crash.Guard()
			l.Post(l.HandleTimeouts)
		})
	} else {
		l.timer.Reset(wait)
	}
}

// retryBlocked runs a waiting command, whose keys have not changed, because it asked for that. On its session's loop
// inside the gate, without any shard locked.
func (l *Loop) retryBlocked(b *Blocked) {
	w := l.Worker
	w.LockServing(b.DB, b.Keys)
	defer w.Unlock()
	if b.Done { // its reply is on its way
		return
	}
	if l.Engine.holdsWrites(b.Keys[0]) {
		const recheck = 10 // ms
		b.retryAt = w.Now + recheck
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

// holdsWrites reports whether a key must not change at the moment.
func (e *Engine) holdsWrites(k keyspace.Key) bool {
	return e.Conditions.Any(isPaused|ScriptBusy) || e.Conditions.Any(pausesSlots) && e.Slots.Paused.Has(e.Space.SlotOf(k))
}

// HandleTimeouts answers all blocked commands whose time-out is over, and tries those again that asked for that.
func (l *Loop) HandleTimeouts() {
	l.Enter()
	for len(l.timeouts) != 0 && l.due(l.timeouts[0]) {
		b := heap.Pop(&l.timeouts).(*Blocked)
		if b.Deadline == 0 || b.Deadline >= l.Worker.Now {
			l.retryBlocked(b)
		} else if l.cancelBlocked(b) { // or its reply is on its way
			l.FinishBlocked(b, b.timeoutReply())
		}
	}
	if len(l.timeouts) != 0 {
		l.setTimer()
	}
	l.EnforceClientLimits()
	l.Leave()
}
