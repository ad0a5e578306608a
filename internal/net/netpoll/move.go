package netpoll

import (
	"sync/atomic"
	"time"
)

// sharing is what a Poll needs whose loops open with the load; see [Options.Move]. Connections change loops when they
// speak: one that has something to say is taken to its new loop before it is read, and idle ones cost nothing.
type sharing struct {
	balance
	noted  time.Duration // when balance was told last
	worked time.Duration // by all loops until then
	reads  uint64
	shared atomic.Bool   // balance.shared for other goroutines
	stuck  atomic.Bool   // the first loop does something that takes long: the others serve new connections
	age    atomic.Uint32 // changes when all connections have to look for their loop anew; see Conn.age
}

// A Move is a connection that is about to change to another loop.
type Move struct {
	Conn *Conn
	To   *Loop

	events uint32 // what the connection has to say
	gone   bool
}

// Go gives the connection to its new loop, which may use it at once. If the loops are about to end it says no: the
// connection stays, and is closed.
func (m *Move) Go() bool {
	c, from, to := m.Conn, m.Conn.loop, m.To
	from.waiter.forget(c)
	from.vacate(c.slot)
	c.loop, m.gone = to, true
	if to.Post(func() { to.attach(c) }) {
		return true
	}
	c.loop = from
	from.insert(c)
	c.Close(nil)
	return false
}

// attach takes a connection that was another loop's.
func (l *Loop) attach(c *Conn) {
	l.insert(c)
	if err := c.link.start(); err != nil {
		c.Close(err)
	} else if !l.deadline.IsZero() {
		c.Close(nil)
	}
}

// leave takes note that a connection with something to say belongs to another loop now. It says no if the connection
// stays, or has to finish something here first.
func (l *Loop) leave(c *Conn, events uint32) bool {
	if c.paused || c.finishing || c.dirty || c.resumed || c.whenSent != nil || c.Unsent() != 0 {
		return false
	}
	c.age = l.poll.sharing.age.Load()
	to := l.poll.pickLoop(l.Index)
	if to == l {
		return false
	}
	l.leaving = append(l.leaving, Move{Conn: c, To: to, events: events})
	return true
}

// moveLeaving moves the connections of leaving, and returns those that have to stay.
func (l *Loop) moveLeaving() (stay []Move) {
	moves := l.leaving
	l.leaving = nil
	l.poll.opts.Move(l, moves)
	stay = moves[:0]
	for i := range moves {
		if m := moves[i]; !m.gone {
			m.To.assigned.Add(-1)
			l.assigned.Add(1)
			stay = append(stay, m)
		}
	}
	return stay
}

// share has the balance look at what has passed, and the loops share the connections or not. The first loop calls it.
func (p *Poll) share(now time.Duration) {
	s := &p.sharing
	passed := now - s.noted
	reads := p.loops[0].count.Reads
	if passed < balanceEvery || passed < balanceIdle && reads-s.reads < manyReads && !s.shared.Load() {
		return
	}
	if shared := s.shared.Load(); shared != s.balance.shared { // another goroutine has called Share
		s.balance.shared, s.since = shared, 0
	}
	worked := time.Duration(0)
	for _, l := range p.loops {
		worked += l.waiter.worked()
	}
	changed := s.note(passed, worked-s.worked, reads-s.reads) || s.stuck.Load()
	s.noted, s.worked, s.reads = now, worked, reads
	if changed {
		p.Share(s.balance.shared)
	}
}

// Share has all loops serve connections, or only the first one, until the load says otherwise.
func (p *Poll) Share(shared bool) {
	if p.opts.Move == nil {
		return
	}
	for _, l := range p.loops {
		l.assigned.Store(0)
	}
	p.sharing.stuck.Store(false)
	p.sharing.shared.Store(shared)
	p.sharing.age.Add(1)
	p.watchListeners()
}

func (p *Poll) watchListeners() {
	p.acceptors.Range(func(_, a any) bool {
		_ = a.(loopAcceptor).watch(p) // a loop that can't is one less that accepts
		return true
	})
}

// stuckAfter is how long a turn of the first loop may take before new connections are served by the others.
const stuckAfter = 50 * time.Millisecond

// Relieve has the other loops serve new connections as long as the first one does something that takes long. It should
// be called some times a second, by any goroutine but the loops'.
func (p *Poll) Relieve() {
	l := p.loops[0]
	if p.opts.Move == nil || p.Sharing() || l.Asleep() {
		return
	}
	if turned := l.turned.Load(); time.Since(p.began)-time.Duration(turned) > stuckAfter && l.turned.Load() == turned {
		p.sharing.stuck.Store(true)
		p.watchListeners()
	}
}

// Sharing says whether more than one loop serves connections at present.
func (p *Poll) Sharing() bool {
	return p.sharing.shared.Load() || p.sharing.stuck.Load() || p.opts.Move == nil && len(p.loops) > 1
}

// open are the loops for connections that look for one.
func (p *Poll) open() []*Loop {
	switch {
	case !p.Sharing():
		return p.loops[:1]
	case p.sharing.stuck.Load():
		return p.loops[1:]
	}
	return p.loops
}

// Asleep says whether the loop has nothing to do. Any goroutine may ask.
func (l *Loop) Asleep() bool { return l.inbox.asleep.Load() }
