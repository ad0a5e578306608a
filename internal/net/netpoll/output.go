package netpoll

import (
	"bytes"
	"slices"
)

const (
	turnBufSize = 64 << 10 // initial size of a turnBuf
	// maxTurnBufSize is the largest turnBuf that is kept for the next turn. Building a long reply in a new buffer costs
	// about three times as much as building it in a reused one.
	maxTurnBufSize = 16 << 20
	// maxTurnBytes is the amount of output at which a turn (event loop iteration) ends early, so that the output
	// buffers stay in the CPU cache.
	maxTurnBytes = 256 << 10
	minReplyCap  = 4 << 10 // minimum capacity that Begin returns
	// adoptSize applies to a reply that has outgrown its turnBuf, so that append has moved it to a new allocation. If
	// the reply has at least adoptSize bytes, and would make the turnBuf too large to keep, the connection queues that
	// allocation without copying it. Otherwise the turnBuf grows, so that the next such reply fits.
	adoptSize = 256 << 10
	// minSharedWrite is the length from which Write looks for a copy of its argument in the turnBuf.
	minSharedWrite = 1 << 10
)

// turnBuf is one of a loop's shared output buffers, which collect the replies of one turn (event loop iteration). There
// is one buffer for each nesting depth of Begin.
type turnBuf struct {
	buf     []byte
	conn    *Conn // connection whose reply is open in this buffer
	discard bool  // discard the reply, because the connection was closing when it began
	pinned  []pinnedPart
	peak    int // the largest len(buf) since the last call of Loop.trimBuffers
}

// pinnedPart is a zero-copy part of an open reply; see Conn.WritePinned.
type pinnedPart struct {
	offset  int
	p       []byte
	release func()
}

// outRange is a contiguous piece of one connection's output in a turn buffer. next is the index+1 of the connection's
// next range, or 0.
type outRange struct {
	start, end int
	depth      int32
	next       int32
}

// Begin opens a reply and returns an empty slice to append it to. The slice must be passed to End before the handler
// method returns. Begin and End calls for different connections may nest. While a reply is open, all output for that
// connection must go to the slice.
func (c *Conn) Begin() []byte {
	l := c.loop
	if l.depth == len(l.turn) {
		l.turn = append(l.turn, turnBuf{buf: make([]byte, 0, turnBufSize)})
	}
	for i := range l.depth {
		if l.turn[i].conn == c {
			panic("BUG: netpoll: Begin on a connection whose output is already open")
		}
	}
	t := &l.turn[l.depth]
	l.depth++
	t.conn, t.discard = c, c.closed || c.finishing
	n := len(t.buf)
	if cap(t.buf)-n < minReplyCap {
		bigger := make([]byte, n, 2*cap(t.buf))
		copy(bigger, t.buf)
		t.buf = bigger
	}
	return t.buf[n:n]
}

// End closes the reply opened by Begin. buf is the slice from Begin with the output appended. The caller must not use
// buf or its underlying array afterwards.
func (c *Conn) End(buf []byte) { c.EndAt(buf, Latest) }

// EndAt is like End, for a reply that reveals nothing beyond the given offset of the log; see HoldOutput.
func (c *Conn) EndAt(buf []byte, offset int64) {
	l := c.loop
	if l.depth == 0 || l.turn[l.depth-1].conn != c {
		panic("BUG: netpoll: End without Begin")
	}
	l.depth--
	t := &l.turn[l.depth]
	t.conn = nil
	if len(t.pinned) != 0 {
		c.offset = max(c.offset, offset)
		c.endPinned(t, buf)
		return
	}
	if len(buf) == 0 || t.discard || c.closed {
		return
	}
	c.offset = max(c.offset, offset)
	start := len(t.buf)
	switch {
	case &buf[0] == &t.buf[:start+1][start]:
		t.buf = t.buf[:start+len(buf)]
	case start == 0 && cap(buf) > cap(t.buf) && cap(buf) <= maxTurnBufSize:
		t.buf = buf
	case len(buf) >= adoptSize && start+cap(buf) > maxTurnBufSize:
		q := c.queue()
		c.moveRangesTo(q)
		q.adopt(buf)
		l.turnBytes += len(buf)
		c.markDirty()
		return
	default:
		t.buf = append(t.buf, buf...)
	}
	c.addRange(start, len(t.buf))
}

// endPinned implements End for a reply with pinned parts. It queues them even if the connection is closed.
// Loop.finishClosing releases only the queued parts, so any others would leak.
func (c *Conn) endPinned(t *turnBuf, buf []byte) {
	q := c.queue()
	c.moveRangesTo(q)
	prevSize, from := q.size, 0
	q.list = slices.Grow(q.list, 2*len(t.pinned)+1)
	for i, l := range t.pinned {
		q.add(buf[from:l.offset])
		q.addPinned(l.p, l.release)
		from, t.pinned[i] = l.offset, pinnedPart{}
	}
	q.add(buf[from:])
	t.pinned = t.pinned[:0]
	c.loop.turnBytes += q.size - prevSize
	c.markDirty()
}

// Write appends p to the connection's output. It copies p. If a long message is written to several connections in a
// row, as PUBLISH does, they share one copy.
func (c *Conn) Write(p []byte) {
	buf := c.Begin()
	t := &c.loop.turn[c.loop.depth-1]
	if len(p) < minSharedWrite || len(p) > maxTurnBufSize || t.discard {
		c.End(append(buf, p...))
		return
	}
	c.End(buf)
	c.offset = Latest
	if !bytes.HasSuffix(t.buf, p) {
		t.buf = append(t.buf, p...)
	}
	c.addRange(len(t.buf)-len(p), len(t.buf))
}

// addRange records that buf[start:end] of the current turnBuf is output of c.
func (c *Conn) addRange(start, end int) {
	l := c.loop
	depth := int32(l.depth)
	c.turnBytes += end - start
	l.turnBytes += end - start
	if c.lastRange != 0 {
		last := &l.ranges[c.lastRange-1]
		if last.depth == depth && last.end == start {
			last.end = end
			return
		}
	}
	l.ranges = append(l.ranges, outRange{start: start, end: end, depth: depth})
	id := int32(len(l.ranges))
	if c.lastRange == 0 {
		c.firstRange = id
	} else {
		l.ranges[c.lastRange-1].next = id
	}
	c.lastRange = id
	c.markDirty()
}

// moveToBacklog copies the output of this turn from the turn buffers to c.backlog, the connection's own output queue.
func (c *Conn) moveToBacklog() { c.moveRangesTo(&c.backlog) }

func (c *Conn) moveRangesTo(q *chunks) {
	l := c.loop
	for id := c.firstRange; id != 0; {
		r := &l.ranges[id-1]
		q.add(l.turn[r.depth].buf[r.start:r.end])
		id = r.next
	}
	c.clearRanges()
}

func (c *Conn) clearRanges() {
	c.firstRange = 0
	c.lastRange = 0
	c.turnBytes = 0
}

// contiguousOutput returns the output of this turn if it is contiguous and no other output is queued.
func (c *Conn) contiguousOutput() ([]byte, bool) {
	if c.firstRange == 0 || c.firstRange != c.lastRange || c.backlog.size != 0 {
		return nil, false
	}
	r := &c.loop.ranges[c.firstRange-1]
	return c.loop.turn[r.depth].buf[r.start:r.end], true
}

// sendTurn sends the output of the turn and empties the turn buffers.
func (l *Loop) sendTurn() {
	if l.depth != 0 {
		panic("BUG: netpoll: a reply was left open by the handler")
	}
	for i := 0; i < len(l.dirty); i++ {
		c := l.dirty[i]
		l.dirty[i] = nil
		c.dirty = false
		if !c.closed {
			c.send()
		}
		c.clearRanges()
	}
	l.dirty = l.dirty[:0]
	l.ranges = l.ranges[:0]
	l.turnBytes = 0
	for i := range l.turn {
		t := &l.turn[i]
		t.peak = max(t.peak, len(t.buf))
		if cap(t.buf) > maxTurnBufSize {
			t.buf = make([]byte, 0, turnBufSize)
		}
		t.buf = t.buf[:0]
	}
}

// trimBuffers frees the spare input buffers, and the enlarged turn buffers that have been mostly unused since the last
// call. It reports whether an enlarged buffer remains. It is called on every tick.
func (l *Loop) trimBuffers() (enlarged bool) {
	l.spare = spareBuffers{}
	for i := range l.turn {
		t := &l.turn[i]
		if cap(t.buf) > turnBufSize && t.peak < cap(t.buf)/4 && len(t.buf) == 0 && t.conn == nil {
			t.buf = make([]byte, 0, turnBufSize)
		}
		t.peak = 0
		enlarged = enlarged || cap(t.buf) > turnBufSize
	}
	return enlarged
}
