package netpoll

import (
	"math"
	"net"
	"time"
)

// Two kinds of client close a connection before their input has run. A script has nothing more to send, and expects its
// commands to run. A client that has timed out goes on to write on a new connection, and its old commands must not
// overwrite the new ones. TCP sends the same FIN for both, so only its time tells them apart: a script closes with its
// last byte, and the other client waits first.

const (
	// ShortestTimeout is the shortest wait after which a client that closes its connection has given up.
	ShortestTimeout = 80 * time.Millisecond
	// shortestBusyTimeout applies instead if the client was sending until it closed, which also describes a script.
	// Clients do so if they share a connection between requests, or end TLS with an alert.
	shortestBusyTimeout = 400 * time.Millisecond
)

// A Hangup describes when a client has closed its side of a connection.
type Hangup struct {
	Idle       time.Duration // from the last byte in either direction to the hangup
	Unanswered time.Duration // from the last byte to the client, or from connecting, to the hangup
	Waited     time.Duration // for how long the server had left the input waiting when it noticed the hangup
}

var (
	// Abandoned is a Hangup for which GaveUp is true.
	Abandoned = Hangup{Idle: ShortestTimeout}
	// untimed is the Hangup of a connection for which the kernel records no times. Only Waited then counts.
	untimed = Hangup{Unanswered: math.MaxInt64}
)

// GaveUp reports whether the client had waited for a reply, so that its remaining input must be dropped.
func (h Hangup) GaveUp() bool {
	return h.Idle >= ShortestTimeout || (h.Unanswered >= shortestBusyTimeout && h.Waited >= ShortestTimeout)
}

// A Relayed connection leads to a client of another server, which reports the client's hangup apart from its input.
// Any goroutine may call the methods, and they may call their arguments on any goroutine.
type Relayed interface {
	net.Conn
	// Hangup returns the report, if it has arrived.
	Hangup() (h Hangup, ok bool)
	// OnHangup registers a function to call when the report has arrived.
	OnHangup(f func())
	// IsCurrent reports whether any hangup would be known by now, unless it is very recent.
	IsCurrent() bool
	// WhenCurrent calls f once any hangup before this call is known, or when the connection has failed.
	WhenCurrent(f func())
}

// clientState is what a connection with DropAbandoned knows of its client.
type clientState uint8

const (
	clientConnected clientState = iota
	clientFinished              // it has hung up, and its input is to run
	clientGaveUp
)

// checkClient updates c.client. A hangup is judged only once, so the rest of a script runs however long it takes.
func (c *Conn) checkClient() {
	if !c.DropAbandoned || c.client != clientConnected {
		return
	}
	h, ok := c.link.hangup()
	if !ok {
		return
	}
	if c.waitingSince != 0 {
		h.Waited = max(h.Waited, c.loop.poll.uptime()-c.waitingSince)
	}
	c.client = clientFinished
	if h.GaveUp() {
		c.client = clientGaveUp
	}
}

// noteProgress updates c.waitingSince after a call of Handler.Data.
func (c *Conn) noteProgress(consumed int) {
	switch {
	case !c.paused:
		c.waitingSince = 0
	case consumed > 0 || c.waitingSince == 0:
		c.waitingSince = c.loop.poll.uptime()
	}
}

// MayRun reports whether the input of a connection with DropAbandoned may run now. Handler.Data calls it once it has
// its locks. If the result is false, Data must consume nothing. The connection is then closed, or the input is
// delivered again when the state of the client is known.
func (c *Conn) MayRun() bool {
	s, isStream := c.link.(*stream)
	eventsAreOld := c.loop.poll.uptime()-time.Duration(c.loop.lastTurn.Load()) >= ShortestTimeout
	if isStream || eventsAreOld || c.waitingSince != 0 {
		c.checkClient()
	}
	switch {
	case c.client == clientGaveUp:
		c.CloseAfterReply()
		return false
	case c.client == clientConnected && isStream && s.relayed != nil:
		return s.confirmClient()
	}
	return true
}

// confirmClient reports whether a relayed client was connected a moment ago. If that is unknown, it pauses the
// connection until it is known.
func (s *stream) confirmClient() bool {
	if s.confirmed || s.relayed.IsCurrent() {
		s.confirmed = false
		return true
	}
	s.IgnoreHangup()
	s.PauseRead()
	s.relayed.WhenCurrent(func() {
		s.loop.Post(func() {
			s.confirmed = true
			s.ResumeRead()
		})
	})
	return false
}

func (p *Poll) uptime() time.Duration { return time.Since(p.began) }
