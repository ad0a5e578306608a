package netpoll

import (
	"sync"
	"sync/atomic"
	"time"
)

// wakeToken identifies the wakeup eventfd in epoll events. A connection is identified by its slot (its index in
// Loop.conns), and a listening socket by a value below wakeToken.
const wakeToken = -1

// tickEvery is the default for Options.Period.
const tickEvery = 100 * time.Millisecond

// restPeriods is the interval between the ticks of an idle loop, as a multiple of Options.Period. A tick is a call of
// Handler.Tick. These ticks are the only wakeups of an idle process.
const restPeriods = 5

// stopGrace is how long Stop waits for peers to read their pending output.
const stopGrace = 250 * time.Millisecond

// Loop is one event loop, and one of its iterations is called a turn. Index, Post and Stats may be used from any
// goroutine. Unless noted otherwise, everything else may be used only on the loop's goroutine.
type Loop struct {
	Index int // position in Poll.Loops

	poll    *Poll
	handler Handler
	waiter  waiter

	conns []*Conn // indexed by slot; nil for a free slot
	free  []int   // free slots
	// vacated holds the slots freed in this turn. They cannot be reused until the current batch of epoll events has
	// been handled, because those events may still refer to them.
	vacated  []int
	accepted []*Conn // accepted but not yet registered
	open     int     // number of connections in conns

	// These count from the last change of the active loops, so they leave out connections that have been idle since.
	assigned atomic.Int64 // connections assigned to this loop; see pickLoop
	reviewed atomic.Int64 // connections of this loop that have chosen a loop again; see destination

	shared []byte       // the read buffer
	spare  spareBuffers // private input buffers kept for reuse

	receiveBuf        []byte // passed to UseReceiveBuffer during the current call of Data
	releaseReceiveBuf func()

	turn            []turnBuf // output buffers of this turn, one for each nesting depth of Conn.Begin
	depth           int       // number of replies that are open, that is, between Conn.Begin and Conn.End
	turnBytes       int
	ranges          []outRange
	dirty           []*Conn // connections with output to send
	closing         []*Conn // closed in this turn
	resumed         []*Conn // connections whose unconsumed input is due for delivery
	deferred        []*Conn // low-priority connections whose input is due for delivery
	servingDeferred bool    // deliverDeferred is running

	holds    holds
	blocking blocking

	sent []*Conn // connections whose WhenSent callback is due

	migrating []Move // readable connections that are about to migrate to another loop

	resumedSpare []*Conn // double buffer for resumed
	sentSpare    []*Conn // double buffer for sent

	alarm      alarm
	nextTick   time.Time
	lastStall  Stall     // the last long delay of a tick
	idle       bool      // this turn has had no events
	quiet      bool      // there have been no events since the last tick
	mayRest    bool      // result of the last Handler.Tick; if true, the next tick is delayed while there are no events
	wokeOthers bool      // a goroutine of the portable transport has been woken since the last sleep
	deadline   time.Time // deadline for stopping; zero if the loop is not stopping
	count      Stats

	lastTurn atomic.Int64 // end of the last turn, in nanoseconds since Poll.began

	inbox     inbox
	published stats
}

// waiter blocks a loop until there is work, using an epoll set or a channel.
type waiter interface {
	// begin is called first, on the loop's goroutine.
	begin()
	// wait waits for I/O events and handles them. If the loop is busy, it does not block. Otherwise it blocks until an
	// event arrives, wake is called, or Loop.wakeTime has come.
	wait(l *Loop)
	// wake interrupts wait. It is safe to call from any goroutine.
	wake()
	// cpuTime returns the CPU time that the loop has used. It is safe to call from any goroutine.
	cpuTime() time.Duration
	// unregister stops watching for the events of c, which is migrating to another loop.
	unregister(c *Conn)
	// close releases the waiter's resources. wake must not be called afterwards.
	close()
}

// inbox holds functions posted to a loop.
type inbox struct {
	mu       sync.Mutex
	list     []func()
	spare    []func() // double buffer for list, owned by the loop
	closed   bool
	nonEmpty atomic.Bool
	asleep   atomic.Bool    // the loop is sleeping, or will sleep after one more check of the inbox
	waking   sync.WaitGroup // counts the calls of waiter.wake in progress
}

// CPUTime returns the CPU time that the loop has used, or 0 if the system does not report it.
func (l *Loop) CPUTime() time.Duration { return l.waiter.cpuTime() }

// Post schedules f to run on the loop's goroutine, after all previously posted functions. It returns false, and f does
// not run, if the loop has ended. It is safe to call from any goroutine, including the loop's own. Several posts to a
// sleeping loop wake it only once.
func (l *Loop) Post(f func()) bool {
	b := &l.inbox
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return false
	}
	b.list = append(b.list, f)
	b.nonEmpty.Store(true)
	wake := b.asleep.Load() && b.asleep.CompareAndSwap(true, false)
	if wake {
		b.waking.Add(1)
	}
	b.mu.Unlock()
	if wake { // wake only after unlocking, because the loop takes the lock as soon as it wakes
		l.waiter.wake()
		b.waking.Done()
	}
	return true
}

// runInbox runs the functions posted so far.
func (l *Loop) runInbox() {
	b := &l.inbox
	if !b.nonEmpty.Load() {
		return
	}
	b.mu.Lock()
	list := b.list
	b.list = b.spare[:0]
	b.nonEmpty.Store(false)
	b.mu.Unlock()
	l.quiet = false
	for i, f := range list {
		list[i] = nil
		f()
		l.afterEvent()
	}
	b.spare = list[:0]
	if cap(list) > 4096 {
		b.spare = nil
	}
}

// Conns calls yield for each open connection until yield returns false. yield may close connections.
func (l *Loop) Conns(yield func(*Conn) bool) {
	for _, c := range l.conns {
		if c != nil && !c.closed && !yield(c) {
			return
		}
	}
}

// run is the main loop. It returns once the loop has stopped, or another goroutine has taken it over.
func (l *Loop) run() {
	for {
		var began time.Time
		// Measure the time spent on normal-priority connections, which deliverDeferred needs. wait does not block while
		// there is deferred input, so the measurement includes no sleep.
		if len(l.deferred) > 0 {
			began = time.Now()
		}
		l.waiter.wait(l)
		l.free, l.vacated = append(l.free, l.vacated...), l.vacated[:0]
		if l.quiet { // The loop may have slept for many periods, so run an overdue Tick before the posted functions.
			l.tick()
		}
		l.runInbox()
		if len(l.resumed) > 0 {
			l.deliverResumed()
		}
		if len(l.sent) > 0 {
			l.callWhenSent()
		}
		if len(l.deferred) > 0 {
			normalTime := time.Duration(0)
			if !began.IsZero() {
				normalTime = time.Since(began)
			}
			l.deliverDeferred(normalTime)
		}
		if !l.callBlocking() || !l.finishTurn() {
			return
		}
	}
}

// finishTurn is the last step of a turn. It reports whether the loop goes on.
func (l *Loop) finishTurn() bool {
	l.endTurn()
	l.tick() // after endTurn, so that Tick sees unsent output only if a peer reads slowly
	if l.deadline.IsZero() || !l.stopped() {
		return true
	}
	l.end()
	return false
}

// callWhenSent runs the WhenSent callbacks of the connections that have sent all their output.
func (l *Loop) callWhenSent() {
	list := l.sent
	l.sent = l.sentSpare[:0]
	for i, c := range list {
		list[i] = nil
		if f := c.whenSent; f != nil && !c.closed && c.Unsent() == 0 {
			c.whenSent = nil
			f()
			l.afterEvent()
		}
	}
	l.sentSpare = list[:0]
}

// tick records the end of a turn, lets the first loop adjust the number of active loops, checks the alarm, and calls
// Handler.Tick if it is due.
func (l *Loop) tick() {
	now := time.Now()
	since := now.Sub(l.poll.began)
	l.lastTurn.Store(int64(since))
	if l.Index == 0 && l.poll.opts.Move != nil {
		l.poll.rebalance(since)
	}
	l.checkAlarm(now)
	if l.mayRest && !l.quiet {
		l.mayRest = false
		if soon := now.Add(l.poll.opts.Period); soon.Before(l.nextTick) {
			l.nextTick = soon
		}
	}
	if now.Before(l.nextTick) {
		return
	}
	if late := now.Sub(l.nextTick); late >= LongStall && !l.needsNoTick() {
		l.lastStall = Stall{late, since}
	}
	if l.idle {
		l.count.Turns++
	}
	l.publish()
	enlarged := l.trimBuffers()
	l.mayRest = l.handler.Tick(l, now) && !enlarged // a later tick must free the enlarged buffers
	l.quiet = true
	l.nextTick = now.Add(l.poll.opts.Period)
	if l.mayRest {
		l.nextTick = now.Add(restPeriods * l.poll.opts.Period)
	}
}

// needsNoTick reports whether the loop can skip its ticks and sleep without a timeout. That requires an idle loop
// without connections or an alarm. The first loop always ticks.
func (l *Loop) needsNoTick() bool {
	return l.mayRest && l.quiet && l.open == 0 && l.Index > 0 && l.alarm.ring == nil
}

// busy reports whether there is work left for a next turn, so that the loop must not sleep.
func (l *Loop) busy() bool {
	return len(l.resumed)+len(l.deferred)+len(l.sent)+len(l.dirty)+len(l.closing) > 0 || l.inbox.nonEmpty.Load()
}

// endTurn writes the turn's output and frees the connections that have been closed.
func (l *Loop) endTurn() {
	if !l.idle {
		l.count.Turns++
	}
	l.handler.Flush(l)
	if len(l.closing) > 0 { // closed by Flush
		l.finishClosing()
	}
	if len(l.dirty) > 0 {
		l.sendTurn()
	}
	if len(l.closing) > 0 { // closed while sending
		l.finishClosing()
	}
}

// afterEvent runs after each event or posted function. It calls Handler.Closed for any connections that were just
// closed. Otherwise the next command could, for example, hand a list element to a blocked client that has already hung
// up. afterEvent also ends the turn early if a lot of output has accumulated.
func (l *Loop) afterEvent() {
	if len(l.closing) > 0 {
		l.finishClosing()
	}
	if l.turnBytes >= maxTurnBytes {
		l.endTurn()
	}
}

// finishClosing frees the resources of closed connections and calls Handler.Closed.
func (l *Loop) finishClosing() {
	for i := 0; i < len(l.closing); i++ {
		c := l.closing[i]
		l.closing[i] = nil
		l.freeInput(c)
		c.backlog.drop()
		c.held.drop()
		l.vacate(c.slot)
		if c.generation == l.poll.activity.generation.Load() {
			l.assigned.Add(-1)
		}
		l.handler.Closed(c, c.err)
		c.link.release() // after Closed, because HungUp may use the descriptor until then
	}
	l.closing = l.closing[:0]
}

// register makes c one of the loop's connections.
func (l *Loop) register(c *Conn) {
	if !l.deadline.IsZero() {
		c.link.release()
		l.assigned.Add(-1)
		return
	}
	l.notePlacement(c)
	l.insert(c)
	l.count.Opened++
	l.handler.Open(c)
	if c.closed {
		return
	}
	if err := c.link.start(); err != nil {
		c.Close(err)
	}
}

// registerAccepted registers the connections that the loop has just accepted.
func (l *Loop) registerAccepted() {
	for i, c := range l.accepted {
		l.accepted[i] = nil
		l.register(c)
		l.afterEvent()
	}
	l.accepted = l.accepted[:0]
}

// insert assigns a slot to c.
func (l *Loop) insert(c *Conn) {
	if n := len(l.free); n > 0 {
		c.slot = l.free[n-1]
		l.free = l.free[:n-1]
		l.conns[c.slot] = c
	} else {
		c.slot = len(l.conns)
		l.conns = append(l.conns, c)
	}
	l.open++
}

// vacate frees a slot.
func (l *Loop) vacate(slot int) {
	l.conns[slot] = nil
	l.vacated = append(l.vacated, slot)
	l.open--
}

// stop starts a graceful shutdown: each connection closes once its pending output is written.
func (l *Loop) stop() {
	l.deadline = time.Now().Add(stopGrace)
	l.nextTick = l.deadline
	l.Conns(func(c *Conn) bool {
		c.CloseAfterReply()
		return true
	})
}

// stopped reports whether the shutdown that stop began is complete. Once the deadline has passed, it closes the
// remaining connections.
func (l *Loop) stopped() bool {
	if l.open > 0 && time.Now().Before(l.deadline) {
		return false
	}
	l.Conns(func(c *Conn) bool {
		c.Close(nil)
		return true
	})
	l.endTurn()
	return l.open == 0
}

// end rejects further calls of Post, runs the functions already posted, and releases the loop's resources.
func (l *Loop) end() {
	l.inbox.mu.Lock()
	l.inbox.closed = true
	l.inbox.mu.Unlock()
	l.runInbox()
	l.endTurn()
	l.publish()
	l.inbox.waking.Wait()
	l.leaveThread()
	l.waiter.close()
}

// leaveThread calls Options.LeaveThread and reports whether the loop may switch to another OS thread.
func (l *Loop) leaveThread() bool {
	hook := l.poll.opts.LeaveThread
	return hook == nil || hook(l)
}
