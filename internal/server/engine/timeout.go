package engine

import (
	"container/heap"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
)

// timeouts are a loop's blocked commands for which something is to be done at some time, the next one first.
type timeouts []*Blocked

// next is when something is to be done for b, Unix ms: its end, or another try before. 0 is never.
func (b *Blocked) next() int64 {
	if b.Until == 0 || b.again != 0 && b.again < b.Until {
		return b.again
	}
	return b.Until
}

func (t timeouts) Len() int { return len(t) }

func (t timeouts) Less(i, j int) bool { return t[i].next() < t[j].next() }

func (t timeouts) Swap(i, j int) { t[i], t[j] = t[j], t[i]; t[i].at, t[j].at = i, j }

// Push implements heap.Interface.
func (t *timeouts) Push(b any) {
	b.(*Blocked).at = len(*t)
	*t = append(*t, b.(*Blocked))
}

// Pop implements heap.Interface.
func (t *timeouts) Pop() any {
	last := len(*t) - 1
	b := (*t)[last]
	(*t)[last] = nil
	*t = (*t)[:last]
	b.at = -1
	return b
}

// awaitTimeout sets the loop's alarm for b.
func (l *Loop) awaitTimeout(b *Blocked) {
	if b.next() == 0 {
		return
	}
	heap.Push(&l.timeouts, b)
	if b.at == 0 {
		l.setAlarm()
	}
}

// dropTimeout forgets the end of b. An alarm that was set for it finds nothing to do.
func (l *Loop) dropTimeout(b *Blocked) {
	if b.at >= 0 {
		heap.Remove(&l.timeouts, b.at)
	}
}

// alarmMax bounds a timer: far beyond any wait that a clock change should not have to correct.
const alarmMax = 24 * 3600 * 1000

// due says that the time of b is up. A wait begins somewhere in the millisecond that the clock shows, so that it is
// only over when the one in which it ends has passed.
func (l *Loop) due(b *Blocked) bool { return b.next() < l.Worker.Now }

// setAlarm makes the loop look at its timeouts when the first one is due.
func (l *Loop) setAlarm() {
	ms := l.timeouts[0].next() + 1 - l.Engine.Space.Now().UnixMilli()
	wait := time.Duration(min(max(ms, 0), alarmMax)) * time.Millisecond
	if l.alarm == nil {
		l.alarm = time.AfterFunc(wait, func() {
			defer crash.Guard()
			l.Post(l.EndTimeouts)
		})
	} else {
		l.alarm.Reset(wait)
	}
}

// tryAgain runs a waiting command, whose keys have not changed, because it asked for that. On its session's loop inside
// the gate, without any shard locked.
func (l *Loop) tryAgain(b *Blocked) {
	w := l.Worker
	w.LockServing(b.DB, b.Keys)
	defer w.Unlock()
	if b.Over { // its reply is on its way
		return
	}
	if l.Engine.holdsWrites(b.Keys[0]) {
		const recheck = 10 // ms
		b.again = w.Now + recheck
		l.awaitTimeout(b)
		return
	}
	if l.serve(b) {
		w.Space().Unwait(w, &b.Waiter)
		return
	}
	b.again = l.serving.Suspension.Again
	l.awaitTimeout(b)
}

// holdsWrites reports whether a key must not change at the moment.
func (e *Engine) holdsWrites(k keyspace.Key) bool {
	return e.Conditions.Any(isPaused|IsBusy) || e.Conditions.Any(pausesSlots) && e.Slots.Paused.Has(e.Space.SlotOf(k))
}

// EndTimeouts answers all blocked commands whose time-out is over, and tries those again that asked for that.
func (l *Loop) EndTimeouts() {
	l.Enter()
	for len(l.timeouts) != 0 && l.due(l.timeouts[0]) {
		b := heap.Pop(&l.timeouts).(*Blocked)
		if b.Until == 0 || b.Until >= l.Worker.Now {
			l.tryAgain(b)
		} else if l.giveUp(b) { // or its reply is on its way
			l.Answer(b, b.timeoutReply())
		}
	}
	if len(l.timeouts) != 0 {
		l.setAlarm()
	}
	l.DropOverfull()
	l.Leave()
}
