package netpoll

import (
	"math"
	"slices"
)

// Holding output
//
// A server that keeps a log of its writes must not reveal a write before the log has made it durable. Instead of
// blocking, a loop can hold back the output of single connections. Each piece of output has an offset in that log, and
// is sent once the handler has reported the offset as durable. A connection's output stays in order, so output also
// waits for everything before it.
//
// Output has the offset Latest unless the handler names a lower one, so code that knows nothing of the log is safe.

// Latest is the offset that stands for the end of the log at the end of the turn (event loop iteration).
const Latest = math.MaxInt64

// holds is a loop's state for holding output.
type holds struct {
	enabled      bool
	end, durable int64   // the arguments of the last call of HoldOutput
	conns        []*Conn // the connections whose field held is set
}

// heldOutput is the output of one connection that waits for the log. It follows Conn.backlog, in the order of the
// fields.
//
// Two batches are enough. Output joins the second batch and raises its offset only until the first one is released.
// From then on the offset is fixed, so a client that keeps writing still gets its replies.
type heldOutput struct {
	first, second heldBatch // second is empty if first is
	open          chunks    // output of this turn that is not in the turn buffers
}

type heldBatch struct {
	chunks
	offset int64
}

// size returns the number of bytes. h may be nil.
func (h *heldOutput) size() int {
	if h == nil {
		return 0
	}
	return h.first.size + h.second.size + h.open.size
}

// pinned returns the number of bytes that Conn.WritePinned has added. h may be nil.
func (h *heldOutput) pinned() int {
	if h == nil {
		return 0
	}
	return h.first.pinned + h.second.pinned + h.open.pinned
}

// drop discards the output. h may be nil.
func (h *heldOutput) drop() {
	if h != nil {
		h.first.drop()
		h.second.drop()
		h.open.drop()
	}
}

// HoldOutput makes the loop hold output from this turn on, and releases the output whose offset is at most durable.
// end is the current end of the log. It must not decrease while output is held. durable may: the handler passes 0 while
// it must not send anything that depends on the log.
//
// The handler must call HoldOutput at the end of each Handler.Flush, until StopHolding succeeds. While output is held,
// it must also cause a turn whenever more of the log has become durable, for example with Post.
func (l *Loop) HoldOutput(end, durable int64) {
	h := &l.holds
	if !h.enabled {
		h.enabled = true
		for _, c := range l.dirty { // a long reply of this turn is in the backlog already
			if !c.closed && c.backlog.size != 0 && min(c.awaitedOffset(), end) > durable {
				c.backlog.moveTo(c.queue())
			}
		}
	}
	h.end = end
	h.durable = durable
	h.conns = slices.DeleteFunc(h.conns, func(c *Conn) bool {
		for !c.closed && c.held.first.size != 0 && c.held.first.offset <= durable {
			c.held.first.moveTo(&c.backlog)
			c.held.first, c.held.second = c.held.second, heldBatch{}
			c.markDirty()
		}
		if c.held.size() == 0 {
			c.held = nil
		}
		return c.held == nil
	})
}

// StopHolding ends the effect of HoldOutput if no output has to wait any more, and reports whether it did.
func (l *Loop) StopHolding() bool {
	if h := &l.holds; len(h.conns) == 0 && h.durable >= h.end {
		h.enabled = false
	}
	return !l.holds.enabled
}

// CloseHeld closes the connections that have held output, or output of this turn that depends on the log. The handler
// calls it when the end of the log may never become durable.
func (l *Loop) CloseHeld(err error) {
	for _, c := range l.holds.conns {
		if c.IsHeld() {
			c.Close(err)
		}
	}
	for _, c := range l.dirty {
		if c.awaitedOffset() != 0 {
			c.Close(err)
		}
	}
}

// HasHeldOutput reports whether output of earlier turns may be waiting for the log.
func (l *Loop) HasHeldOutput() bool { return len(l.holds.conns) != 0 }

// IsHeld reports whether some of the connection's output is waiting for the log.
func (c *Conn) IsHeld() bool { return c.held.size() != 0 }

// TurnOffset returns the highest offset of this turn's output so far, which may be Latest.
func (l *Loop) TurnOffset() (offset int64) {
	if len(l.closing) != 0 { // Handler.Closed may produce more output
		return Latest
	}
	for _, c := range l.dirty {
		offset = max(offset, c.awaitedOffset())
	}
	return offset
}

// awaitedOffset returns the offset for which the output of this turn has to wait.
func (c *Conn) awaitedOffset() int64 {
	if c.NeverHold {
		return 0
	}
	return c.offset
}

// queue returns the queue for output that does not stay in the turn buffers.
func (c *Conn) queue() *chunks {
	holds := &c.loop.holds
	if !holds.enabled || c.closed {
		return &c.backlog
	}
	if c.held == nil {
		c.held = new(heldOutput)
		holds.conns = append(holds.conns, c)
	}
	return &c.held.open
}

// send passes the output of the turn to the transport, unless it has to be held.
func (c *Conn) send() {
	if holds := &c.loop.holds; holds.enabled {
		if offset := min(c.awaitedOffset(), holds.end); c.held != nil || offset > holds.durable {
			c.hold(offset)
		}
	}
	c.offset = 0
	c.checkClientIfDue()
	c.link.send()
	c.clearRanges()
}

// hold queues the output of the turn behind any held output, and makes it wait for the given offset.
func (c *Conn) hold(offset int64) {
	c.moveRangesTo(c.queue())
	switch h := c.held; {
	case h.open.size == 0:
	case h.first.size == 0 && offset <= c.loop.holds.durable:
		h.open.moveTo(&c.backlog)
	case h.first.size == 0:
		h.first.offset = offset
		h.first.appendQueue(&h.open)
	case h.second.size == 0 && offset <= h.first.offset:
		h.first.appendQueue(&h.open)
	default:
		h.second.offset = max(h.second.offset, offset)
		h.second.appendQueue(&h.open)
	}
}
