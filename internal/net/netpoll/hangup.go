package netpoll

import (
	"cmp"
	"errors"
	"math"
	"net"
	"syscall"
	"time"

	"vermilion/internal/base/network"
)

// Two kinds of client close a connection before their input has run. A script has nothing more to send, and expects its
// commands to run. A client that has timed out goes on to write on a new connection, and its old commands must not
// overwrite the new ones. TCP sends the same FIN for both, so only its time tells them apart: a script closes with its
// last byte, and the other client waits first.

const (
	// ShortestTimeout is the shortest wait after which a client that closes its connection has given up.
	ShortestTimeout = 80 * time.Millisecond
	// LongStall applies instead if the client was sending until it closed, which also describes a script. Clients do so
	// if they share a connection between requests, end TLS with an alert, or have sent more than the socket holds.
	LongStall = 300 * time.Millisecond
)

// A Hangup describes when a client has closed its side of a connection.
type Hangup struct {
	Idle       time.Duration // from the last byte in either direction to the hangup
	Unanswered time.Duration // from the last byte to the client, or from connecting, to the hangup
	Waited     time.Duration // for how long the server had made no progress with the input
}

var (
	// Abandoned is a Hangup for which GaveUp is true.
	Abandoned = Hangup{Idle: ShortestTimeout}
	// untimed is the Hangup of a connection for which the kernel records no times. Only Waited then counts.
	untimed = Hangup{Unanswered: math.MaxInt64}
)

// GaveUp reports whether the client had waited for a reply, so that its remaining input must be dropped.
func (h Hangup) GaveUp() bool {
	return h.Idle >= ShortestTimeout || min(h.Unanswered, h.Waited) >= LongStall
}

// hangupOf describes the hangup of a connection whose peer has hung up.
func hangupOf(s network.State) Hangup {
	// The last acknowledgment may also be for the last output, one round trip later.
	unanswered := s.SinceOutput - s.SinceHangup - s.RoundTrip
	return Hangup{Idle: min(unanswered, s.SinceInput-s.SinceHangup), Unanswered: unanswered, Waited: s.SinceInput}
}

// inspect returns the state of a simulated connection, which may use TLS. For any other, it returns the zero State.
func inspect(nc net.Conn) network.State {
	if inspector, ok := innermost(nc).(network.Inspector); ok {
		return inspector.Inspect()
	}
	return network.State{}
}

// Hangup describes the hangup of the peer, if there was one, even behind unread input. Of the operating systems, only
// Linux tells that.
func (c *Conn) Hangup() (h Hangup, ok bool) { return c.link.hangup() }

// OnEOF keeps the connection open after the end of its input, and calls f then, possibly more than once. Output that
// the peer no longer takes is dropped. The connection must not be paused with the rule Drop.
func (c *Conn) OnEOF(f func()) { c.onEOF, c.outlivesPeer = f, true }

// IsUnreachable reports whether a connection has ended with err because the peer could not be reached.
func IsUnreachable(err error) bool {
	return errors.Is(err, syscall.ETIMEDOUT) || errors.Is(err, syscall.EHOSTUNREACH) ||
		errors.Is(err, syscall.ENETUNREACH)
}

// clientState is what a connection knows of its client.
type clientState uint8

const (
	clientConnected clientState = iota
	clientFinished              // it has hung up, and its input is to run
	clientGaveUp
)

// clientWatch is what a connection needs to judge a hangup. Its times are uptimes of the Poll, and are kept only with
// DropAbandoned.
type clientWatch struct {
	state      clientState
	seenAt     time.Duration // when the client was first attended to
	checkedAt  time.Duration // when the client was last known to be connected
	progressAt time.Duration // when the handler last consumed input
	incomplete bool          // the handler has since asked for more

	waited    time.Duration // see Hangup.Waited
	updatedAt time.Duration // when waited was last brought up to date
}

// A Stall is a period in which work that was due was not done.
type Stall struct{ Length, End time.Duration }

// Recent returns the length of the stall, or 0 if it has ended too long before now to have delayed what is read now.
func (s Stall) Recent(now time.Duration) time.Duration {
	if now-s.End >= ShortestTimeout {
		return 0
	}
	return s.Length
}

// updateWait brings c.client.waited up to date, and returns the time. Neither the client's own commands nor its own
// pauses count.
func (c *Conn) updateWait() (now time.Duration) {
	w, l := &c.client, c.loop
	now = l.poll.uptime()
	w.seenAt = cmp.Or(w.seenAt, now)
	if c.paused {
		w.waited += now - w.updatedAt
	} else if c.seen == 0 && now-w.updatedAt >= ShortestTimeout { // it has turned out that no input was waiting
		w.waited = 0
	}
	stall := max(l.lastStall.Recent(now), now-l.nextTick.Sub(l.poll.began))
	w.waited = max(w.waited, min(stall, now-w.progressAt))
	w.updatedAt = now
	return now
}

// checkClient updates c.client.state. A hangup is judged only once, so the rest of a script runs however long it takes.
func (c *Conn) checkClient() {
	w := &c.client
	if w.state != clientConnected {
		return
	}
	if !c.DropAbandoned {
		c.checkPausedClient()
		return
	}
	w.checkedAt = c.updateWait()
	h, ok := c.link.hangup()
	if !ok {
		return
	}
	if h == untimed && !c.paused { // a stall may have ended before a new client connected
		h.Unanswered = w.checkedAt - w.seenAt
	}
	h.Waited = max(w.waited, min(h.Waited, w.checkedAt-w.progressAt))
	w.state = clientFinished
	if h.GaveUp() {
		w.state = clientGaveUp
	}
}

// watchPause begins a pause with RunUnlessAbandoned. A client that has hung up before has not waited for this pause.
func (c *Conn) watchPause() {
	if !c.DropAbandoned && c.client.state == clientConnected && c.HungUp() {
		c.client.state = clientFinished
	}
}

// checkPausedClient is checkClient without DropAbandoned. Only silence counts, so a client that was sending until it
// closed loses nothing.
func (c *Conn) checkPausedClient() {
	if c.pause.Hangup != RunUnlessAbandoned {
		return
	}
	switch h, ok := c.link.hangup(); {
	case !ok:
	case h.Idle >= ShortestTimeout:
		c.client.state = clientGaveUp
		c.CloseAfterReply()
	default:
		c.client.state = clientFinished
	}
}

// OnHangup arranges for f to be called once, on the loop's goroutine, when the peer has hung up without giving up. If
// it has hung up already, f is called at once. Another call replaces f.
func (c *Conn) OnHangup(f func()) {
	c.onHangup = f
	c.reportHangup()
}

// reportHangup calls the function of OnHangup, if that is due.
func (c *Conn) reportHangup() {
	if f := c.onHangup; f != nil && c.client.state != clientGaveUp {
		if _, ok := c.link.hangup(); ok {
			c.onHangup = nil
			f()
		}
	}
}

// checkClientIfDue calls checkClient if the client may have given up since the last check. It precedes output, and the
// first read after a pause, because both change the times by which a hangup is judged.
func (c *Conn) checkClientIfDue() {
	if c.DropAbandoned && c.updateWait()-c.client.checkedAt >= ShortestTimeout {
		c.checkClient()
	}
}

// noteProgress is called after Handler.Data.
func (c *Conn) noteProgress(consumed int) {
	w := &c.client
	w.updatedAt = c.loop.poll.uptime()
	w.incomplete = consumed == 0 && !c.paused
	if consumed > 0 {
		w.waited, w.progressAt = 0, w.updatedAt
	}
}

// MayRun reports whether the input of a connection with DropAbandoned may run now. Handler.Data calls it once it has
// its locks. If the result is false, Data must consume nothing. The connection is then closed, or the input is
// delivered again when the state of the client is known.
func (c *Conn) MayRun() bool {
	_, isStream := c.link.(*stream)
	carried, isCarried := c.link.(*Carried)
	w := &c.client
	w.checkedAt = c.updateWait()
	isCurrent := c.IsCurrent() // before checkClient, because it vouches only for the reports that have arrived by now
	eventsAreOld := w.checkedAt-time.Duration(c.loop.lastTurn.Load()) >= ShortestTimeout
	finIsDue := w.incomplete && w.waited >= LongStall // it follows a large value
	if isStream || isCarried || eventsAreOld || finIsDue {
		c.checkClient()
	}
	switch {
	case w.state == clientGaveUp:
		c.CloseAfterReply()
		return false
	case w.state == clientConnected && isCarried:
		return carried.confirmClient(isCurrent)
	}
	return true
}

// MayContinue reports whether Handler.Data may go on after MayRun, now that others have held it up for the given time.
// If not, the client has given up, and the connection is closed after its replies.
func (c *Conn) MayContinue(waited time.Duration) bool {
	w, now := &c.client, c.loop.poll.uptime()
	w.waited, w.updatedAt = waited, now
	w.progressAt = now - waited // the client's own commands took the remaining time
	c.checkClient()
	if w.state == clientGaveUp {
		c.CloseAfterReply()
	}
	return w.state != clientGaveUp
}

// IsCurrent reports whether HungUp would know of any hangup by now, unless it is very recent. Only a Carried connection
// can lag behind. Any goroutine may call it.
func (c *Conn) IsCurrent() bool {
	carried, ok := c.link.(*Carried)
	return !ok || carried.carrier.IsCurrent()
}

// WhenCurrent calls Carrier.WhenCurrent. IsCurrent must have returned false. Any goroutine may call it.
func (c *Conn) WhenCurrent(f func()) { c.link.(*Carried).carrier.WhenCurrent(f) }

func (p *Poll) uptime() time.Duration { return time.Since(p.began) }
