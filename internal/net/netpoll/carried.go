package netpoll

import (
	"io"
	"net"
	"sync/atomic"
)

// A Carrier moves the bytes of a Carried connection. Unless noted otherwise, its methods are called on the loop.
type Carrier interface {
	// Send takes output, and returns its length. If that is less than len(p), the carrier calls Carried.Flush later.
	Send(p []byte) (n int)
	// WantsInput reports that the connection is ready for more than it has been fed.
	WantsInput()
	// IsCurrent reports whether any hangup of the client would have been reported by now, unless it is very recent. Any
	// goroutine may call it.
	IsCurrent() bool
	// WhenCurrent calls f, on any goroutine, once any earlier hangup has been reported or the carrier has failed. Any
	// goroutine may call it.
	WhenCurrent(f func())
	// Closed is the last call, after Handler.Closed with the same error.
	Closed(err error)
}

// A Carried connection has no socket of its own. Its methods must be called on its loop.
type Carried struct {
	fedConn
	carrier   Carrier
	report    atomic.Pointer[Hangup]
	confirmed bool // see confirmClient
}

// NewCarried returns a connection for this loop, which Open then adds to it.
func (l *Loop) NewCarried(info Info, carrier Carrier) *Carried {
	c := &Carried{carrier: carrier}
	c.Info, c.loop, c.link = info, l, c
	return c
}

// Open calls Handler.Open, with UserData set to data.
func (c *Carried) Open(data any) {
	c.UserData = data
	c.loop.assigned.Add(1)
	c.loop.register(&c.Conn)
}

// Feed passes input to the handler, or buffers it during a pause.
func (c *Carried) Feed(p []byte) {
	if len(p) != 0 && !c.Closing() && !c.sawEOF {
		c.take(p)
		c.updateReading()
	}
}

// FeedEOF ends the input.
func (c *Carried) FeedEOF() {
	c.sawEOF = true
	c.handleHangup()
}

// ReportHangup tells that the client has hung up. The report may overtake the rest of its input.
func (c *Carried) ReportHangup(h Hangup) {
	c.report.Store(&h)
	c.handleHangup()
}

// Flush offers the carrier, at the end of this turn, the output that it has left.
func (c *Carried) Flush() { c.markDirty() }

func (c *Carried) start() error      { return nil }
func (c *Carried) inFlight() int     { return 0 }
func (c *Carried) readAheadLen() int { return 0 }
func (c *Carried) netConn() net.Conn { return nil }
func (c *Carried) descriptor() int   { return -1 }
func (c *Carried) setNoDelay(bool)   {}
func (c *Carried) hungUp() bool      { return c.report.Load() != nil }

func (c *Carried) release() {
	c.closed = true // a loop that is stopping releases a new connection without closing it
	c.carrier.Closed(c.err)
}

func (c *Carried) hangup() (Hangup, bool) {
	if h := c.report.Load(); h != nil {
		return *h, true
	}
	return Hangup{}, false
}

func (c *Carried) updateReading() {
	c.recheckHangup()
	if !c.Closing() && !c.isFull() {
		c.carrier.WantsInput()
	}
}

func (c *Carried) send() {
	if out, ok := c.contiguousOutput(); ok {
		c.backlog.add(out[c.carrier.Send(out):])
		c.clearRanges()
	} else {
		c.moveToBacklog()
		for isTaken := true; isTaken && c.backlog.size != 0; {
			piece := c.backlog.front()
			n := c.carrier.Send(piece)
			c.backlog.advance(n)
			isTaken = n == len(piece)
		}
	}
	switch {
	case c.Unsent() != 0:
	case c.finishing && c.sawEOF:
		c.Close(io.EOF)
	case c.finishing:
		c.Close(nil)
	default:
		c.noteSent()
	}
}

// confirmClient reports whether the client was connected a moment ago. If that is unknown, it pauses the connection
// until it is known.
func (c *Carried) confirmClient(isCurrent bool) bool {
	if c.confirmed || isCurrent {
		c.confirmed = false
		return true
	}
	c.Pause(Pause{Hangup: RunUnlessAbandoned})
	c.carrier.WhenCurrent(func() {
		c.loop.Post(func() {
			c.confirmed = true
			c.ResumeRead()
		})
	})
	return false
}
