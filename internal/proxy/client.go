package proxy

import (
	"time"

	"vermilion/internal/base/preauth"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
)

// maxUnsent is the amount of input that waits for the leader at which a client is no longer read.
const maxUnsent = 64 << 10

// client is a connection of a client, with its session. The session outlives the connection while input is left to run.
type client struct {
	loop      *loop
	conn      *netpoll.Conn
	names     CertifiedNames
	session   relay.Session
	id        uint64        // see loop.sessions; 0 before the first link
	arrivedAt time.Duration // on loop.clock

	hangup     *netpoll.Hangup // nil unless the client has hung up
	hungUpAt   time.Duration
	stalledAt  time.Duration // when its input was last held up for long; 0 if never
	answeredAt time.Duration // when it was last sent output; 0 if never

	inputEnded, sentEOF bool
	hasEnded            bool // its session has
	isClosed            bool // its connection is
	isUnacked           bool // it is in link.unacked

	memory  int64
	output  int64 // since it has had to authenticate
	charged int64 // to its ticket

	lastLeft int           // the unsent output after the end of the session
	leftAt   time.Duration // when that last changed, on loop.clock
}

func (l *loop) accept(conn *netpoll.Conn) {
	c := &client{loop: l, conn: conn, arrivedAt: l.clock}
	c.names, _ = conn.UserData.(CertifiedNames)
	conn.UserData = c
	l.clients[c] = struct{}{}
	l.relay.Stats.Clients.Add(1)
	nl := l.net
	conn.Ticket.OnEvict(func() {
		nl.Post(func() {
			conn.Write([]byte(preauth.EvictionReply))
			conn.SendNow()
			c.abort()
		})
	})
	if l.isLinked() {
		l.link.add(c)
	} else {
		if len(l.sessions)+len(l.waiting) == 0 {
			l.lostAt = l.now()
		}
		l.waiting = append(l.waiting, c)
		l.review()
	}
	conn.OnEOF(func() {
		c.checkHangup()
		c.endInput()
	})
	conn.OnHangup(c.checkHangup)
	c.drain()
}

func (c *client) origin() relay.Origin {
	return relay.Origin{Remote: c.conn.Remote, Local: c.conn.Local, TLS: c.conn.TLS, Names: c.names}
}

// isAttached reports whether the client has a session on the current link.
func (c *client) isAttached() bool { return !c.hasEnded && c.loop.isLinked() }

// take handles input.
func (c *client) take(in []byte) {
	l := c.loop
	now := l.now()
	hasStalled := l.hasStalled(now)
	if hasStalled {
		c.stalledAt = now
	}
	if hasStalled || !c.conn.SupportsZeroCopy() { // epoll reports a hangup before the input that precedes it
		c.checkHangup()
	}
	if c.inputEnded || c.hasEnded {
		return
	}
	c.session.Write(in)
	c.forward()
	c.countMemory()
	l.limitMemory()
}

// forward sends the leader as much input as it allows, and reads the client only while little is left.
func (c *client) forward() {
	if c.isAttached() && !c.sentEOF {
		k := c.loop.link
		if !c.gaveUp() {
			k.conn.End(c.session.AppendInput(k.conn.Begin(), c.id))
		}
		if c.inputEnded && (c.session.Unsent() == 0 || c.gaveUp()) {
			c.sentEOF = true
			k.send(relay.KindEOF, c.id)
		}
	}
	switch isFull := c.session.Unsent() >= maxUnsent && !c.inputEnded; {
	case isFull && !c.conn.Paused():
		c.conn.Pause(netpoll.Pause{Hangup: netpoll.Run})
	case !isFull && c.conn.Paused():
		if now := c.loop.now(); c.loop.hasStalled(now) {
			c.stalledAt = now
		}
		c.conn.ResumeRead()
	}
}

// endInput passes on no further input. The leader then sends what it owes, and ends the session.
func (c *client) endInput() {
	c.inputEnded = true
	c.forward()
	c.reviewDetached()
}

// reviewDetached ends a session that has no link, if it need not wait for one.
func (c *client) reviewDetached() {
	isDone := c.inputEnded && c.session.Unanswered() == 0
	if !c.isAttached() && (isDone || c.gaveUp() || c.session.Flags()&relay.Unframed != 0) {
		c.end()
	}
}

// mayGoOn is called before a client gets a session on a new link. It ends the client and returns false if its input
// must not run, because it could overwrite what the client has written since on another connection.
func (c *client) mayGoOn() bool {
	if c.session.Unanswered() != 0 {
		now := c.loop.now()
		if c.loop.hasStalled(now) {
			c.stalledAt = now
		}
		c.checkHangup()
		if c.hangup != nil && now-c.hungUpAt >= netpoll.LongStall {
			c.end()
		}
	}
	c.reviewDetached()
	return !c.hasEnded
}

func (c *client) gaveUp() bool { return c.hangup != nil && c.hangup.GaveUp() }

// checkHangup tells the leader if the client has hung up.
func (c *client) checkHangup() {
	if c.hangup != nil || c.hasEnded {
		return
	}
	h, ok := c.conn.Hangup()
	if !ok {
		return
	}
	now := c.loop.now()
	if c.answeredAt != 0 { // the kernel records no times for a Unix socket
		h.Unanswered = min(h.Unanswered, now-c.answeredAt)
	}
	// The rest of a large value, and the FIN behind it, arrive some time after the stall.
	if c.loop.hasStalled(now) || (c.stalledAt != 0 && now-c.stalledAt < min(h.Unanswered, drainTimeout)) {
		h.Waited = netpoll.LongStall
	}
	c.setHangup(h)
}

func (c *client) setHangup(h netpoll.Hangup) {
	c.hangup, c.hungUpAt = &h, c.loop.now()
	c.sendHangup()
	if h.GaveUp() {
		c.endInput()
	}
}

func (c *client) sendHangup() {
	if h := c.hangup; h != nil && c.isAttached() {
		c.loop.link.send(relay.KindHangup, c.id, int64(h.Idle), int64(h.Unanswered), int64(h.Waited))
	}
}

// receive handles a message of the leader.
func (c *client) receive(m relay.Message) error {
	output, err := c.session.Receive(m)
	if err != nil {
		c.end()
		return err
	}
	if len(output) != 0 {
		c.conn.Write(output)
		c.output += int64(len(output))
		c.answeredAt = c.loop.now()
	}
	switch {
	case m.Kind == relay.KindClose:
		c.end()
	case m.Kind == relay.KindCredit:
		c.forward()
	case c.session.Flags()&relay.Final != 0:
		c.endInput()
		c.end()
	case m.Kind == relay.KindFrame, m.Kind == relay.KindReceipt:
		c.trackAuth()
		c.drain()
	}
	if m.Kind != relay.KindOutput || len(output) != 0 {
		c.acknowledge()
	}
	c.countMemory()
	return nil
}

// acknowledge tells the leader what has arrived: at once if it may be waiting, and otherwise with the next input or
// pong. A client that is behind with its output gets no more.
func (c *client) acknowledge() {
	if !c.isAttached() {
		return
	}
	if c.conn.Unsent() < relay.Window || c.conn.Closing() {
		c.session.PassOutput()
	} else {
		c.conn.WhenSent(c.acknowledge)
	}
	if k := c.loop.link; c.session.OwesAck() {
		c.sendAck()
	} else if !c.isUnacked {
		c.isUnacked = true
		k.unacked = append(k.unacked, c)
	}
}

func (c *client) sendAck() {
	if k := c.loop.link; c.isAttached() {
		k.conn.End(c.session.AppendAck(k.conn.Begin(), c.id))
	}
}

// trackAuth moves the client into or out of the budget for those that have not authenticated.
func (c *client) trackAuth() {
	if c.session.Flags()&relay.Authenticated != 0 {
		c.conn.Ticket.Authenticated() // otherwise its eviction has been posted
		c.output, c.charged = 0, 0
	} else {
		c.conn.Ticket.Reset()
	}
}

// countMemory updates the loop's total. All output of a client that has not authenticated is charged to its ticket,
// because the kernel keeps megabytes of it for one that does not read.
func (c *client) countMemory() {
	memory := int64(c.session.Memory())
	if c.conn.Ticket.IsPending() {
		c.conn.Ticket.Charge(memory + c.output - c.charged)
		c.charged = memory + c.output
	}
	if !c.isClosed {
		memory += int64(c.conn.Unsent())
	}
	c.loop.memory += memory - c.memory
	c.memory = memory
}

// drain ends the input if the relay is draining, and the client is between two commands or blocked.
func (c *client) drain() {
	if c.loop.drain == notDraining || c.inputEnded {
		return
	}
	flags := c.session.Flags()
	isIdle := c.session.Unanswered() == 0 && flags&relay.InTransaction == 0
	if isIdle || flags&relay.Blocked != 0 || c.loop.drain == cuttingOff {
		c.endInput()
	}
}

// end forgets the session, and closes the connection after its output.
func (c *client) end() {
	if c.hasEnded {
		return
	}
	l := c.loop
	c.hasEnded, c.session = true, relay.Session{}
	delete(l.sessions, c.id)
	if len(l.sessions) == 0 {
		l.previous = nil
	}
	c.countMemory()
	if c.isClosed {
		delete(l.clients, c)
		return
	}
	c.conn.CloseAfterReply()
	c.leftAt = l.clock
	l.leaving = append(l.leaving, c)
}

// hasLeft is called on each tick after end. It closes a client that does not read, and reports whether it is closed.
func (c *client) hasLeft() bool {
	if left := c.conn.Unsent(); left != c.lastLeft {
		c.lastLeft, c.leftAt = left, c.loop.clock
	}
	if c.loop.clock-c.leftAt >= stallTimeout {
		c.conn.Close(netpoll.ErrTimeout)
	}
	return c.isClosed
}

// abort disconnects the client at once. None of its remaining input runs.
func (c *client) abort() {
	c.conn.Close(nil)
	c.setHangup(netpoll.Abandoned)
	c.isClosed = true
	c.end()
	c.countMemory()
}

// closed is called when the connection has been closed.
func (c *client) closed() {
	c.checkHangup()
	if c.hangup == nil {
		c.setHangup(netpoll.Abandoned)
	}
	c.isClosed = true
	c.endInput()
	c.acknowledge()
	c.countMemory()
	if c.hasEnded {
		delete(c.loop.clients, c)
	}
	c.conn.Ticket.Close()
	c.loop.relay.Stats.Clients.Add(-1)
}
