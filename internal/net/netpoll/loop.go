package netpoll

import (
	"sync"
	"sync/atomic"
	"time"
)

// wakeToken stands in place of a slot where a loop is woken; acceptors have those below it.
const wakeToken = -1

// tickEvery is Options.Period if that is 0.
const tickEvery = 100 * time.Millisecond

// restPeriods is how many periods there are between the ticks of a loop at rest. Each one wakes the process, which is
// all that it does then.
const restPeriods = 5

// stopGrace is how long Stop lets peers take the output that is already there.
const stopGrace = 250 * time.Millisecond

// Loop is one event loop. Index, Post and Stats may be used by any goroutine, the rest only on the loop's
// own.
type Loop struct {
	Index int // position in Poll.Loops

	poll    *Poll
	handler Handler
	waiter  waiter

	conns    []*Conn // by slot; nil: free
	free     []int   // free slots
	vacated  []int   // in this turn: an event of it that still names such a slot must not find another connection there
	accepted []*Conn // to be registered
	open     int     // connections in conns
	assigned atomic.Int64

	shared []byte // the read buffer
	spare  []byte // a private input buffer for reuse, or nil

	room         []byte // of Conn.Borrow, until Data returns
	giveRoomBack func()

	turn      []turnBuf // output of this turn by depth of nesting
	depth     int       // open replies
	turnBytes int
	ranges    []outRange
	dirty     []*Conn // connections with something to send
	closing   []*Conn // closed in this turn
	resumed   []*Conn // to be offered their rest
	last      []*Conn // the same, when the others have had theirs
	others    bool    // the others have had theirs

	sent []*Conn // have sent all their output, and have a function to call then

	leaving []Move // have something to say to another loop

	resumedSpare []*Conn // the other buffer of resumed
	sentSpare    []*Conn // the other buffer of sent

	nextTick time.Time
	idle     bool      // nothing has happened in this turn: the loop has only looked
	still    bool      // nothing has happened since the last tick
	rests    bool      // as Handler.Tick said then: the next one is late if the loop stays still
	deadline time.Time // of stopping; zero: not stopping
	count    Stats

	turned atomic.Int64 // the end of the last turn, ns since Poll.began

	inbox     inbox
	published stats
}

// waiter is how a loop sleeps: in its epoll set, or on a channel.
type waiter interface {
	// begin is the first call, on the loop's goroutine.
	begin()
	// wait handles what the system reports. It does not sleep if the loop is busy, else until something is
	// reported, wake is called, or the loop's next tick is due.
	wait(l *Loop)
	// wake ends wait. Any goroutine may call it.
	wake()
	// worked is the processor time that the loop has used. Any goroutine may ask.
	worked() time.Duration
	// forget ends what link.start began, for a connection that changes to another loop.
	forget(c *Conn)
	// close releases what the waiter holds. wake is not called afterwards.
	close()
}

// inbox holds functions posted to a loop.
type inbox struct {
	mu       sync.Mutex
	list     []func()
	reading  []func() // the loop's buffer: swapped with list
	closed   bool
	nonEmpty atomic.Bool
	asleep   atomic.Bool // the loop sleeps, or is about to look into the inbox once more and then sleep
	waking   sync.WaitGroup
}

// Worked is the CPU time that the loop's thread has used, 0 where the system does not tell.
func (l *Loop) Worked() time.Duration { return l.waiter.worked() }

// Post lets f run on the loop's goroutine soon, after what was posted before, and reports whether it will: it
// will not once the loop has ended. Any goroutine may call it, the loop's own included. Posts that meet a
// sleeping loop wake it once.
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
	if wake { // without the lock, which is the first thing that the loop will want
		l.waiter.wake()
		b.waking.Done()
	}
	return true
}

// runInbox runs what was posted until now.
func (l *Loop) runInbox() {
	b := &l.inbox
	if !b.nonEmpty.Load() {
		return
	}
	b.mu.Lock()
	list := b.list
	b.list = b.reading[:0]
	b.nonEmpty.Store(false)
	b.mu.Unlock()
	l.still = false
	for i, f := range list {
		list[i] = nil
		f()
		l.settle()
	}
	b.reading = list[:0]
	if cap(list) > 4096 {
		b.reading = nil
	}
}

// Conns calls yield for each open connection until it returns false. Connections may be closed meanwhile.
func (l *Loop) Conns(yield func(*Conn) bool) {
	for _, c := range l.conns {
		if c != nil && !c.closed && !yield(c) {
			return
		}
	}
}

func (l *Loop) run() {
	l.nextTick = time.Now().Add(l.poll.opts.Period)
	for {
		var began time.Time
		if len(l.last) > 0 { // then nothing is waited for
			began = time.Now()
		}
		l.waiter.wait(l)
		l.free, l.vacated = append(l.free, l.vacated...), l.vacated[:0]
		if l.still { // it may have slept through many ticks
			l.tick()
		}
		l.runInbox()
		if len(l.resumed) > 0 {
			l.offerResumed()
		}
		if len(l.sent) > 0 {
			l.callWhenSent()
		}
		if len(l.last) > 0 {
			others := time.Duration(0)
			if !began.IsZero() {
				others = time.Since(began)
			}
			l.offerLast(others)
		}
		l.endTurn()
		l.tick() // with the turn's output gone: what is unsent now is what peers do not take
		if !l.deadline.IsZero() && l.stopped() {
			break
		}
	}
	l.end()
}

// callWhenSent calls the functions of WhenSent whose connection has sent all its output.
func (l *Loop) callWhenSent() {
	list := l.sent
	l.sent = l.sentSpare[:0]
	for i, c := range list {
		list[i] = nil
		if f := c.whenSent; f != nil && !c.closed && c.Unsent() == 0 {
			c.whenSent = nil
			f()
			l.settle()
		}
	}
	l.sentSpare = list[:0]
}

func (l *Loop) tick() {
	now := time.Now()
	since := now.Sub(l.poll.began)
	l.turned.Store(int64(since))
	if l.Index == 0 && l.poll.opts.Move != nil {
		l.poll.share(since)
	}
	if l.rests && !l.still {
		l.rests = false
		if soon := now.Add(l.poll.opts.Period); soon.Before(l.nextTick) {
			l.nextTick = soon
		}
	}
	if now.Before(l.nextTick) {
		return
	}
	if l.idle {
		l.count.Turns++
	}
	l.publish()
	l.rests, l.still = l.handler.Tick(l, now), true
	l.nextTick = now.Add(l.poll.opts.Period)
	if l.rests {
		l.nextTick = now.Add(restPeriods * l.poll.opts.Period)
	}
}

// needsNoTick says that the loop, which has nothing to do, can sleep until it is called.
func (l *Loop) needsNoTick() bool { return l.rests && l.still && l.open == 0 && l.Index > 0 }

// busy reports whether there is work left for a next turn, so that the loop must not sleep.
func (l *Loop) busy() bool {
	return len(l.resumed)+len(l.last)+len(l.sent)+len(l.dirty)+len(l.closing) > 0 || l.inbox.nonEmpty.Load()
}

// endTurn writes the turn's output and ends closed connections.
func (l *Loop) endTurn() {
	if !l.idle {
		l.count.Turns++
	}
	l.handler.Flush(l)
	if len(l.closing) > 0 { // by Flush
		l.bury()
	}
	if len(l.dirty) > 0 {
		l.sendTurn()
	}
	if len(l.closing) > 0 { // by what was sent
		l.bury()
	}
}

// settle follows each piece of work for one connection. Connections closed by it are gone for the next piece: what a
// command would give to a client must not go to one that has hung up before. And the turn ends early when there is much
// output.
func (l *Loop) settle() {
	if len(l.closing) > 0 {
		l.bury()
	}
	if l.turnBytes >= turnBytesHi {
		l.endTurn()
	}
}

// bury ends closed connections.
func (l *Loop) bury() {
	for i := 0; i < len(l.closing); i++ {
		c := l.closing[i]
		l.closing[i] = nil
		l.freeInput(c)
		c.pend.drop()
		l.vacate(c.slot)
		if c.age == l.poll.sharing.age.Load() {
			l.assigned.Add(-1)
		}
		l.handler.Closed(c, c.err)
		c.link.release() // not before: see HungUp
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
	c.age = l.poll.sharing.age.Load()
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
		l.settle()
	}
	l.accepted = l.accepted[:0]
}

// insert finds a slot for c.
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

// vacate ends the use of a slot.
func (l *Loop) vacate(slot int) {
	l.conns[slot] = nil
	l.vacated = append(l.vacated, slot)
	l.open--
}

// stop begins the end: peers get what is already written for them, then all are closed.
func (l *Loop) stop() {
	l.deadline = time.Now().Add(stopGrace)
	l.nextTick = l.deadline
	l.Conns(func(c *Conn) bool {
		c.CloseAfterReply()
		return true
	})
}

// stopped reports whether a stopping loop is done.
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

// end refuses further posts and runs those already accepted.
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

// leaveThread says whether the loop may go on with another thread.
func (l *Loop) leaveThread() bool {
	free := l.poll.opts.LeaveThread
	return free == nil || free(l)
}
