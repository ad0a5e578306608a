package netpoll

import (
	"sync/atomic"
	"time"
)

// sharing holds the load-balancing state; see [Options.Move]. When sharing is off, all connections are on the first
// event loop. When it is on, they are spread across all loops. After sharing is turned on or off, each connection
// migrates (moves) to its new loop only when it next becomes readable, so idle connections cause no work.
type sharing struct {
	balance
	sampled time.Duration // when the load was last sampled
	cpuTime time.Duration // CPU time of all loops at the last sample
	reads   uint64
	shared  atomic.Bool // copy of balance.shared for other goroutines
	stalled atomic.Bool // the first loop is stalled, so the others serve new connections
	// Incrementing generation makes each connection choose a loop again when it next becomes readable.
	generation atomic.Uint32
}

// A Move is a pending migration of a connection to another loop.
type Move struct {
	Conn *Conn
	To   *Loop

	events uint32 // epoll events that triggered the migration
	moved  bool
}

// Go performs the migration: it hands the connection to the loop m.To, which may use it immediately. If m.To has ended,
// the method closes the connection on its old loop and returns false.
func (m *Move) Go() bool {
	c := m.Conn
	from := m.Conn.loop
	to := m.To
	from.waiter.unregister(c)
	from.vacate(c.slot)
	c.loop, m.moved = to, true
	if to.Post(func() { to.attach(c) }) {
		return true
	}
	c.loop = from
	from.insert(c)
	c.Close(nil)
	return false
}

// attach adds a connection that has migrated from another loop.
func (l *Loop) attach(c *Conn) {
	l.insert(c)
	if err := c.link.start(); err != nil {
		c.Close(err)
	} else if !l.deadline.IsZero() {
		c.Close(nil)
	}
}

// tryMigrate chooses a loop for a readable connection, and reports whether it queued a migration. It returns false if
// the connection stays on this loop or has unfinished work here.
func (l *Loop) tryMigrate(c *Conn, events uint32) bool {
	if c.paused || c.finishing || c.dirty || c.resumed || c.whenSent != nil || c.held != nil || c.Unsent() != 0 {
		return false
	}
	c.generation = l.poll.sharing.generation.Load()
	to := l.poll.pickLoop(l.Index)
	if to == l {
		return false
	}
	l.migrating = append(l.migrating, Move{Conn: c, To: to, events: events})
	return true
}

// runMigrations passes l.migrating to the Options.Move callback, and returns the migrations that the callback did not
// perform.
func (l *Loop) runMigrations() (stay []Move) {
	moves := l.migrating
	l.migrating = nil
	l.poll.opts.Move(l, moves)
	stay = moves[:0]
	for i := range moves {
		if m := moves[i]; !m.moved {
			m.To.assigned.Add(-1)
			l.assigned.Add(1)
			stay = append(stay, m)
		}
	}
	return stay
}

// rebalance samples the load and turns sharing on or off. Only the first loop calls it.
func (p *Poll) rebalance(now time.Duration) {
	s := &p.sharing
	elapsed := now - s.sampled
	reads := p.loops[0].count.Reads
	if elapsed < minSampleInterval || (elapsed < idleSampleInterval && reads-s.reads < manyReads && !s.shared.Load()) {
		return
	}
	if shared := s.shared.Load(); shared != s.balance.shared { // another goroutine has called Share
		s.balance.shared, s.modeAge = shared, 0
	}
	cpuTime := time.Duration(0)
	for _, l := range p.loops {
		cpuTime += l.waiter.cpuTime()
	}
	changed := s.update(elapsed, cpuTime-s.cpuTime, reads-s.reads) || s.stalled.Load()
	s.sampled = now
	s.cpuTime = cpuTime
	s.reads = reads
	if changed {
		p.Share(s.balance.shared)
	}
}

// Share makes all loops serve connections if shared is true, and otherwise only the first loop. The setting lasts until
// rebalance changes it in response to the load.
func (p *Poll) Share(shared bool) {
	if p.opts.Move == nil {
		return
	}
	for _, l := range p.loops {
		l.assigned.Store(0)
	}
	p.sharing.stalled.Store(false)
	p.sharing.shared.Store(shared)
	p.sharing.generation.Add(1)
	p.watchListeners()
}

func (p *Poll) watchListeners() {
	p.acceptors.Range(func(_, a any) bool {
		_ = a.(loopAcceptor).watch(p) // on failure, the remaining loops still accept connections
		return true
	})
}

// stalledAfter is how long one iteration of the first loop may take before that loop counts as stalled. While it is
// stalled, the other loops serve new connections.
const stalledAfter = 50 * time.Millisecond

// CheckStalled lets the other loops serve new connections while the first loop is stalled. It should be called a few
// times per second, from a goroutine that is not a loop.
func (p *Poll) CheckStalled() {
	l := p.loops[0]
	if p.opts.Move == nil || p.Sharing() || l.Asleep() {
		return
	}
	last := l.lastTurn.Load()
	if time.Since(p.began)-time.Duration(last) > stalledAfter && l.lastTurn.Load() == last {
		p.sharing.stalled.Store(true)
		p.watchListeners()
	}
}

// Sharing reports whether more than one loop currently serves connections.
func (p *Poll) Sharing() bool {
	return p.sharing.shared.Load() || p.sharing.stalled.Load() || (p.opts.Move == nil && len(p.loops) > 1)
}

// activeLoops returns the loops to which connections may be assigned.
func (p *Poll) activeLoops() []*Loop {
	switch {
	case !p.Sharing():
		return p.loops[:1]
	case p.sharing.stalled.Load():
		return p.loops[1:]
	}
	return p.loops
}

// Asleep reports whether the loop is waiting for work. It is safe to call from any goroutine.
func (l *Loop) Asleep() bool { return l.inbox.asleep.Load() }
