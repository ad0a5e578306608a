package netpoll

import "net"

// Conn is one connection. Except for what Info holds, it may be used only on its loop's goroutine. After
// Closed all methods are harmless and output goes nowhere.
type Conn struct {
	Info

	// UserData belongs to the handler.
	UserData any

	// Last has the connection's input wait in each turn until that of the others was offered and their output has left.
	// All connections of this kind together get half as much time as the others, or one of them is offered. The handler
	// sets it for a client whose requests take long.
	Last bool

	loop *Loop
	link link
	slot int    // index in loop.conns
	age  uint32 // of sharing when the loop was chosen

	// Input: in[off:] is unread. Both are zero for a connection without a rest.
	in   []byte
	off  int
	want int // hint of Want, for the read to come
	seen int // see InputSeen

	borrowed func() // in is the handler's memory, which this gives back; see Borrow

	// Output of this turn, in the loop's shared buffers, after what waits in pend.
	firstRange, lastRange int32 // index+1 into loop.ranges; 0: none
	turnBytes             int
	pend                  chunks

	whenSent  func()
	err       error // reason of closing, once closed
	closed    bool  // no more Data, no more output; Closed is due
	finishing bool  // CloseAfterReply: no more Data, closed when all is written
	paused    bool
	outlasts  bool // see Outlast
	dirty     bool // in loop.dirty
	resumed   bool // in loop.resumed or loop.last
}

// link is the way from a connection to the system: a descriptor in an epoll set, or a net.Conn with its
// goroutines.
type link interface {
	// start begins to deliver input. Called once, after Open.
	start() error
	// send takes the output of the turn.
	send()
	// reading follows a change of paused or finishing.
	reading()
	// inFlight is output taken from pend that is not yet with the kernel, in bytes.
	inFlight() int
	// release closes the socket.
	release()
	// netConn is the adopted connection, if any.
	netConn() net.Conn
	// descriptor is the socket's number, or -1.
	descriptor() int
	// hungUp is Conn.HungUp.
	hungUp() bool
	// setNoDelay sets TCP_NODELAY as far as the socket has it.
	setNoDelay(on bool)
}

// Loop returns the loop that the connection belongs to.
func (c *Conn) Loop() *Loop { return c.loop }

// NetConn returns the net.Conn below, or nil where the loop handles the descriptor itself.
func (c *Conn) NetConn() net.Conn { return c.link.netConn() }

// Fd returns the number of the connection's socket, for display only, or -1 if it has none.
func (c *Conn) Fd() int { return c.link.descriptor() }

// SetNoDelay says whether small packets leave at once, which is the default.
func (c *Conn) SetNoDelay(on bool) {
	if c.Kind == TCP {
		c.link.setNoDelay(on)
	}
}

// Unsent returns how many bytes of output the kernel has not yet taken: including those of this turn, but not what was
// written since Begin.
func (c *Conn) Unsent() int { return c.turnBytes + c.pend.size + c.link.inFlight() }

// Lent returns how many of the bytes of Unsent are lent, and so no memory of the connection's.
func (c *Conn) Lent() int { return c.pend.lent }

// Refused says that the kernel did not take all output of an earlier turn.
func (c *Conn) Refused() bool { return c.pend.size > 0 }

// InputLen returns the bytes of incomplete input kept for the connection.
func (c *Conn) InputLen() int { return len(c.in) - c.off }

// InputSeen returns how many of the bytes that Data is offered were offered, and left, the last time.
func (c *Conn) InputSeen() int { return c.seen }

// InputCap returns the size of the connection's own input buffer: 0 when nothing is kept.
func (c *Conn) InputCap() int { return cap(c.in) }

// Want announces, during Data, that the unread bytes must grow to n bytes in all before Data can go on, so
// that the buffer is sized once. It is a hint for the next read only.
func (c *Conn) Want(n int) { c.want = n }

// Borrow has the connection read into memory of the handler's. It is called during Data, after Want and only if
// Lends says yes; room begins with a copy of the bytes that Data leaves. The loan lasts until Data consumes anything or
// the room is full. Then, or when the connection ends, giveBack is called as that of Lend is.
func (c *Conn) Borrow(room []byte, giveBack func()) {
	c.loop.room, c.loop.giveRoomBack = room, giveBack
}

// Borrows says whether the connection's input lies in the room of Borrow.
func (c *Conn) Borrows() bool { return c.borrowed != nil }

// EndBorrowing moves the input out of the room of Borrow, and has that given back soon. It is not for Data.
func (c *Conn) EndBorrowing() {
	c.loop.Post(c.borrowed)
	in := append(c.loop.newInput(cap(c.in)), c.in...)
	c.in, c.borrowed = in, nil
}

// Hurry has the output of this turn leave before that of other connections.
func (c *Conn) Hurry() {
	if c.dirty && !c.closed {
		c.link.send()
		c.forgetRanges()
	}
}

// WhenSent has f called once, on the loop's goroutine in a later turn, as soon as the kernel has taken all output. So a
// large reply need not be in memory as a whole: its sender writes a part, and the next one when that is gone. A further
// call replaces f; a connection that is closed drops it.
func (c *Conn) WhenSent(f func()) {
	c.whenSent = f
	if c.Unsent() == 0 {
		c.noteSent()
	}
}

// noteSent is called when all output is gone.
func (c *Conn) noteSent() {
	if c.whenSent != nil {
		c.loop.sent = append(c.loop.sent, c)
	}
}

// PauseRead stops the offering of Data. Bytes that arrive stay where they are; the peer's hang-up still
// closes the connection.
func (c *Conn) PauseRead() {
	if !c.paused && !c.closed {
		c.paused = true
		c.link.reading()
	}
}

// ResumeRead ends PauseRead. What is unread is offered in the next turn, also if nothing has arrived behind
// it.
func (c *Conn) ResumeRead() {
	if c.closed || c.finishing {
		return
	}
	if !c.resumed {
		c.resumed = true
		c.loop.resumed = append(c.loop.resumed, c)
	}
	if c.paused {
		c.paused, c.outlasts = false, false
		c.link.reading()
	}
}

// Outlast has the connection stay until the end of the present or the next pause, though its peer may hang up. What has
// arrived is offered then.
func (c *Conn) Outlast() { c.outlasts = true }

// Paused reports whether PauseRead is in force.
func (c *Conn) Paused() bool { return c.paused }

// Lends says whether Lend may be used.
func (c *Conn) Lends() bool { return c.link.netConn() == nil }

// Lend makes p part of the output between Begin and End without a copy: it belongs at byte at of what End will get, and
// not before what was lent already. p must not change until giveBack is called, on the loop's goroutine and outside of
// all calls of the handler: when the kernel has taken it, or the connection has ended.
func (c *Conn) Lend(at int, p []byte, giveBack func()) {
	t := &c.loop.turn[c.loop.depth-1]
	t.lent = append(t.lent, lent{at, p, giveBack})
}

// Close ends the connection: no more Data, unsent output is dropped, and Closed is called with err (nil means
// ErrClosed) when the handler has returned. Only the first call counts.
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

// CloseAfterReply closes the connection when all its output has been written, an open Begin included. Nothing
// is read any more, and output begun after this call is dropped.
func (c *Conn) CloseAfterReply() {
	if c.closed || c.finishing {
		return
	}
	c.finishing = true
	c.link.reading()
	c.markDirty()
}

// HungUp asks the system whether the peer has ended or reset the connection, even if the loop has not read that far.
// Any goroutine may ask, until Closed returns. Only Linux tells; elsewhere the answer is no.
func (c *Conn) HungUp() bool { return c.link.hungUp() }

// Closing reports whether the connection is closed or going to be.
func (c *Conn) Closing() bool { return c.closed || c.finishing }

func (c *Conn) markDirty() {
	if !c.dirty {
		c.dirty = true
		c.loop.dirty = append(c.loop.dirty, c)
	}
}
