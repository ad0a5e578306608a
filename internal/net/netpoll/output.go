package netpoll

import "slices"

const (
	turnBufSize = 64 << 10  // first size of a turn buffer
	turnBufKeep = 1 << 20   // a larger one is released after its turn
	turnBytesHi = 256 << 10 // output at which a turn ends early, so that buffers stay in the cache
	replyRoom   = 4 << 10   // Begin hands out at least this much room
	adoptSize   = 256 << 10 // a reply of this size that outgrew the turn buffer becomes a chunk
)

// turnBuf is one of a loop's shared output buffers. The depth of nesting of Begin selects it.
type turnBuf struct {
	buf  []byte
	conn *Conn // whose reply is open here
	mute bool  // the reply must be dropped: the connection was already closing when it began
	lent []lent
}

// lent is a part of an open reply that is not in the buffer; see Conn.Lend.
type lent struct {
	at       int
	p        []byte
	giveBack func()
}

// outRange is output of one connection in one turn buffer; next (index+1) is the same connection's following
// one.
type outRange struct {
	start, end int
	depth      int32
	next       int32
}

// Begin returns an empty slice to append output to; it must be handed back by End before the handler's method
// returns. Pairs for different connections may be nested, last begun first ended. Within the pair, output for
// the same connection goes to the slice only.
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
	t.conn, t.mute = c, c.closed || c.finishing
	n := len(t.buf)
	if cap(t.buf)-n < replyRoom {
		bigger := make([]byte, n, 2*cap(t.buf))
		copy(bigger, t.buf)
		t.buf = bigger
	}
	return t.buf[n:n]
}

// End hands back the slice of Begin with the output appended. The slice, its array included, must not be used
// any more.
func (c *Conn) End(buf []byte) {
	l := c.loop
	if l.depth == 0 || l.turn[l.depth-1].conn != c {
		panic("BUG: netpoll: End without Begin")
	}
	l.depth--
	t := &l.turn[l.depth]
	t.conn = nil
	if len(t.lent) != 0 {
		c.endLent(t, buf)
		return
	}
	if len(buf) == 0 || t.mute || c.closed {
		return
	}
	start := len(t.buf)
	switch {
	case &buf[0] == &t.buf[:start+1][start]:
		t.buf = t.buf[:start+len(buf)]
	case len(buf) >= adoptSize:
		c.gather()
		c.pend.adopt(buf)
		l.turnBytes += len(buf)
		c.markDirty()
		return
	default:
		t.buf = append(t.buf, buf...)
	}
	c.addRange(start, len(t.buf))
}

// endLent is End for a reply with parts that are lent. They are queued also if the connection is closed, and given back
// when it is buried.
func (c *Conn) endLent(t *turnBuf, buf []byte) {
	c.gather()
	before, from := c.pend.size, 0
	c.pend.list = slices.Grow(c.pend.list, 2*len(t.lent)+1)
	for i, l := range t.lent {
		c.pend.add(buf[from:l.at])
		c.pend.lend(l.p, l.giveBack)
		from, t.lent[i] = l.at, lent{}
	}
	c.pend.add(buf[from:])
	t.lent = t.lent[:0]
	c.loop.turnBytes += c.pend.size - before
	c.markDirty()
}

// Write appends p to the connection's output. It copies p.
func (c *Conn) Write(p []byte) { c.End(append(c.Begin(), p...)) }

// addRange notes that t.buf[start:end] of the current depth is output of c.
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

// gather moves the output of this turn to pend.
func (c *Conn) gather() {
	l := c.loop
	for id := c.firstRange; id != 0; {
		r := &l.ranges[id-1]
		c.pend.add(l.turn[r.depth].buf[r.start:r.end])
		id = r.next
	}
	c.forgetRanges()
}

func (c *Conn) forgetRanges() { c.firstRange, c.lastRange, c.turnBytes = 0, 0, 0 }

// single returns the output of this turn if it is all there is and lies in one piece.
func (c *Conn) single() ([]byte, bool) {
	if c.firstRange == 0 || c.firstRange != c.lastRange || c.pend.size != 0 {
		return nil, false
	}
	r := &c.loop.ranges[c.firstRange-1]
	return c.loop.turn[r.depth].buf[r.start:r.end], true
}

// sendTurn gives the output of the turn to the system and makes the turn buffers empty.
func (l *Loop) sendTurn() {
	if l.depth != 0 {
		panic("BUG: netpoll: a reply was left open by the handler")
	}
	for i := 0; i < len(l.dirty); i++ {
		c := l.dirty[i]
		l.dirty[i] = nil
		c.dirty = false
		if !c.closed {
			c.link.send()
		}
		c.forgetRanges()
	}
	l.dirty = l.dirty[:0]
	l.ranges = l.ranges[:0]
	l.turnBytes = 0
	for i := range l.turn {
		t := &l.turn[i]
		if cap(t.buf) > turnBufKeep {
			t.buf = make([]byte, 0, turnBufSize)
		}
		t.buf = t.buf[:0]
	}
}
