package netpoll

import (
	"net"
	"sync/atomic"
)

// Conn is one connection. Except for the fields of Info, it may be used only on its loop's goroutine. After
// Handler.Closed, its methods are safe to call and output is discarded.
//
// The comments below call one iteration of the event loop a turn.
type Conn struct {
	Info

	// UserData belongs to the handler.
	UserData any

	// LowPriority defers the connection's input in each turn until the other connections have been served and their
	// output has been sent. The handler sets it for clients with slow requests. In each turn, the low-priority
	// connections together get half as much time as the other connections took. At least one low-priority connection is
	// served per turn.
	LowPriority bool

	// NeverHold exempts the connection's output from Loop.HoldOutput. The handler may set it in Open.
	NeverHold bool

	// DropAbandoned closes the connection, and drops its input, if the client gives up (see Hangup). It does so
	// whatever has delayed the input, and overrides Pause.Hangup. The handler may set it in Open, and must then call
	// MayRun.
	DropAbandoned bool
	client        clientWatch
	onHangup      func() // see OnHangup
	onEOF         func() // see OnEOF

	loop *Loop
	link link
	slot int // index in loop.conns
	// generation is the value that Poll.activity.generation had when the connection was assigned to its loop. If the
	// two values differ, the active loops have changed since then, so the connection may migrate to another loop.
	generation  uint32
	activeLoops int32 // the number of active loops at that time

	// input[off:] is the unconsumed input. Both fields are zero if there is none.
	input []byte
	off   int
	want  int // total input length that the handler needs; set by Want for the next read
	seen  int // see InputSeen

	releaseInput func() // releases the input buffer if the handler supplied it; see UseReceiveBuffer

	// The output of this turn is a linked list of byte ranges in the loop's shared buffers. backlog holds the unsent
	// output of earlier turns, and is sent first.
	firstRange, lastRange int32 // index+1 into loop.ranges, or 0
	turnBytes             int
	backlog               chunks
	offset                int64       // the log offset for which the output of this turn must wait; see hold.go
	held                  *heldOutput // usually nil

	whenSent  func()
	err       error // reason for closing, once closed
	closed    bool  // no more input or output; Handler.Closed will be called
	finishing bool  // set by CloseAfterReply: no more input, close when all output is written
	paused    bool
	pause     Pause // the zero value unless paused
	hasEnough bool  // the last call of Data has paused with EnoughInput
	dirty     bool  // has output to send, and is listed in loop.dirty
	resumed   bool  // has input due for delivery, and is listed in loop.resumed or loop.deferred

	// outlivesPeer makes a failed write drop the output instead of closing the connection, which then ends with its
	// input.
	outlivesPeer bool
	writeFailed  atomic.Bool // set by the writer of a stream
}

// link is the transport of a connection: a descriptor in an epoll set, a net.Conn with its goroutines, or a Carrier.
type link interface {
	// start starts delivering input. It is called after Handler.Open, and again after the connection has migrated to
	// another loop.
	start() error
	// send sends or queues the output of the turn.
	send()
	// updateReading is called after Conn.paused or Conn.finishing has changed.
	updateReading()
	// inFlight returns the number of output bytes that the transport has taken from Conn.backlog, but that the kernel
	// has not accepted yet.
	inFlight() int
	// readAheadLen implements Conn.ReadAheadLen.
	readAheadLen() int
	// release closes the socket.
	release()
	// netConn returns the underlying net.Conn, or nil.
	netConn() net.Conn
	// descriptor returns the file descriptor, or -1.
	descriptor() int
	// hungUp implements Conn.HungUp.
	hungUp() bool
	// hangup describes the hangup of the peer, if there was one.
	hangup() (Hangup, bool)
	// setNoDelay sets TCP_NODELAY, if the socket supports it.
	setNoDelay(on bool)
}

// Loop returns the loop that the connection belongs to.
func (c *Conn) Loop() *Loop { return c.loop }

// NetConn returns the underlying net.Conn, or nil if the loop handles the descriptor directly.
func (c *Conn) NetConn() net.Conn { return c.link.netConn() }

// Fd returns the file descriptor, for display only, or -1 if there is none.
func (c *Conn) Fd() int { return c.link.descriptor() }

// SetNoDelay sets TCP_NODELAY, which is on by default.
func (c *Conn) SetNoDelay(on bool) {
	if c.Kind == TCP {
		c.link.setNoDelay(on)
	}
}

// Unsent returns the number of output bytes that the kernel has not accepted yet. It includes the output of this turn,
// except for a reply that is still open (between Begin and End).
func (c *Conn) Unsent() int { return c.turnBytes + c.backlog.size + c.held.size() + c.link.inFlight() }

// PinnedBytes returns how many of the Unsent bytes were added by WritePinned. These bytes were not copied, so they do
// not count as memory of the connection.
func (c *Conn) PinnedBytes() int { return c.backlog.pinned + c.held.pinned() }

// HasBacklog reports whether output is queued because it was held, or not accepted by the kernel, in an earlier turn.
func (c *Conn) HasBacklog() bool { return c.backlog.size > 0 || c.IsHeld() }

// InputLen returns the number of unconsumed input bytes.
func (c *Conn) InputLen() int { return len(c.input) - c.off }

// InputSeen returns how many leading bytes of the input to Handler.Data are not new. These bytes were passed to the
// previous call of Data, which did not consume them.
func (c *Conn) InputSeen() int { return c.seen }

// InputCap returns the size of the connection's private input buffer, or 0 if it has none.
func (c *Conn) InputCap() int { return cap(c.input) }

// Want declares that the handler cannot continue until the unconsumed input is n bytes long. The input buffer can then
// be allocated once at that size. Want must be called during Handler.Data, and applies only to the next read.
func (c *Conn) Want(n int) { c.want = n }

// UseReceiveBuffer makes the connection read directly into the handler's buffer buf. It must be called during Data,
// after Want, and only if SupportsZeroCopy is true. buf must start with a copy of the bytes that Data leaves
// unconsumed.
//
// The connection stops using buf when a later call of Data consumes input, when buf is full, or when the connection
// closes. It then calls release on the loop's goroutine, as described for WritePinned.
func (c *Conn) UseReceiveBuffer(buf []byte, release func()) {
	c.loop.receiveBuf, c.loop.releaseReceiveBuf = buf, release
}

// HasReceiveBuffer reports whether the input is in a buffer passed to UseReceiveBuffer.
func (c *Conn) HasReceiveBuffer() bool { return c.releaseInput != nil }

// DetachReceiveBuffer stops using the buffer passed to UseReceiveBuffer. It copies the input to a buffer of the
// connection's own, and schedules the call of the release function. It must not be called during Data.
func (c *Conn) DetachReceiveBuffer() {
	c.loop.Post(c.releaseInput)
	in := append(c.loop.newInput(cap(c.input)), c.input...)
	c.input, c.releaseInput = in, nil
}

// SendNow sends the connection's output immediately, ahead of the other connections in this turn. It does nothing if
// the output may have to be held.
func (c *Conn) SendNow() {
	if c.dirty && !c.closed && (!c.loop.holds.enabled || c.offset == 0) {
		c.send()
	}
}

// WhenSent arranges for f to be called once, on the loop's goroutine in a later turn, when the kernel has accepted all
// output. A sender can use it to stream a large reply piece by piece. Another call replaces f, and closing the
// connection cancels it.
func (c *Conn) WhenSent(f func()) {
	c.whenSent = f
	if s, ok := c.link.(*stream); ok {
		s.awaitWriter()
	}
	if c.Unsent() == 0 {
		c.noteSent()
	}
}

// noteSent schedules the WhenSent callback, if any. It is called when all output has been sent.
func (c *Conn) noteSent() {
	if c.whenSent != nil {
		c.loop.sent = append(c.loop.sent, c)
	}
}

// SupportsZeroCopy reports whether WritePinned and UseReceiveBuffer may be used.
func (c *Conn) SupportsZeroCopy() bool {
	_, isCarried := c.link.(*Carried)
	return c.link.netConn() == nil && !isCarried
}

// WritePinned inserts p into the output without copying it. It must be called between Begin and End.
//
// When the reply is sent, p is inserted at index offset of the slice that was passed to End. Within one reply, offset
// must not decrease from call to call.
//
// p must not change until release is called, which happens when the kernel has accepted p or the connection has closed.
// release runs on the loop's goroutine, outside any Handler method.
func (c *Conn) WritePinned(offset int, p []byte, release func()) {
	t := &c.loop.turn[c.loop.depth-1]
	t.pinned = append(t.pinned, pinnedPart{offset, p, release})
}

// Close closes the connection. Data is not called again, and unsent output is dropped. After the current handler call
// returns, Handler.Closed is called with err, or with ErrClosed if err is nil. Only the first call has an effect.
func (c *Conn) Close(err error) {
	if c.closed {
		return
	}
	if err == nil {
		err = ErrClosed
	}
	c.closed, c.err = true, err
	c.loop.closing = append(c.loop.closing, c)
}

// CloseAfterReply closes the connection once all its output, including a reply that is still open, has been written. No
// more input is read, and output begun after this call is dropped.
func (c *Conn) CloseAfterReply() {
	if c.closed || c.finishing {
		return
	}
	c.finishing = true
	c.link.updateReading()
	c.markDirty()
}

// HungUp asks the kernel whether the peer has closed or reset the connection, so it detects a hangup that the loop has
// not seen yet. It is safe to call from any goroutine until Handler.Closed returns. With the portable transport, it
// knows of no hangup, and for a Carried connection, of those that have been reported.
func (c *Conn) HungUp() bool { return c.link.hungUp() }

// Closing reports whether Close or CloseAfterReply has been called.
func (c *Conn) Closing() bool { return c.closed || c.finishing }

func (c *Conn) markDirty() {
	if !c.dirty {
		c.dirty = true
		c.loop.dirty = append(c.loop.dirty, c)
	}
}
