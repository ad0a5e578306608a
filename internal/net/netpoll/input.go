package netpoll

import "time"

const (
	sharedSize   = 64 << 10 // a loop's read buffer
	throughLimit = sharedSize / 2
	maxRead      = 1 << 20 // bytes read from one connection in a turn
	spareKeep    = 1 << 20 // the largest private buffer a loop keeps for the next big argument
)

// readBuffer returns a buffer whose first have bytes are the unread ones and whose rest is room for more.
// Small rests travel through the shared buffer, so that a pipeline is read 64 KiB at a time whatever was left
// over.
func (c *Conn) readBuffer() (buf []byte, have int, private bool) {
	unread := c.in[c.off:]
	have = len(unread)
	need := c.want
	if c.Borrows() && max(need, have+1) <= cap(c.in) {
		return c.in[:cap(c.in)], have, true
	}
	if need <= have {
		need = have + max(have, blockSize)
	}
	if have <= throughLimit && need <= sharedSize {
		copy(c.loop.shared, unread)
		return c.loop.shared, have, false
	}
	switch {
	case cap(c.in)-c.off >= need:
	case cap(c.in) >= need:
		c.in = append(c.in[:0], unread...)
		c.off = 0
	default:
		c.loop.replaceInput(c, unread, need)
	}
	return c.in[c.off:cap(c.in)], have, true
}

// offer shows data, all that is unread, to the handler and keeps what it leaves. private tells that data is
// c.in[c.off:] with more behind it, else it is the loop's or a reader's buffer.
func (l *Loop) offer(c *Conn, data []byte, private bool) {
	if private {
		c.in = c.in[:c.off+len(data)]
	}
	n := 0
	if c.Last && !l.others {
		c.waitForOthers()
	} else {
		c.want = 0
		n = l.handler.Data(c, data)
		c.seen = len(data) - n
	}
	rest := data[n:]
	switch {
	case l.room != nil:
		l.freeInput(c)
		c.in, c.borrowed = l.room, l.giveRoomBack
		l.room, l.giveRoomBack = nil, nil
	case len(rest) == 0 || c.Closing():
		l.freeInput(c)
	case c.Borrows() && n > 0:
		l.replaceInput(c, rest, len(rest))
	case private:
		c.off += n
		if cap(c.in) > sharedSize && len(rest) <= blockSize && c.want <= sharedSize {
			l.replaceInput(c, rest, len(rest)) // a small rest must not hold the room of a big argument
		}
	case cap(c.in) >= len(rest) && cap(c.in) >= c.want:
		c.in = append(c.in[:0], rest...)
		c.off = 0
	case c.want > sharedSize:
		l.replaceInput(c, rest, c.want)
	default:
		l.replaceInput(c, rest, len(rest))
	}
}

// replaceInput gives c a private buffer of at least n bytes that holds data, which may lie in the old one.
func (l *Loop) replaceInput(c *Conn, data []byte, n int) {
	in := append(l.newInput(max(n, len(data))), data...)
	l.freeInput(c)
	c.in = in
}

func (l *Loop) newInput(n int) []byte {
	switch {
	case n <= blockSize:
		return newBlock()
	case n <= cap(l.spare) && n >= cap(l.spare)/4:
		b := l.spare[:0]
		l.spare = nil
		return b
	default:
		return make([]byte, 0, n)
	}
}

func (l *Loop) freeInput(c *Conn) {
	b := c.in
	c.in, c.off = nil, 0
	switch giveBack := c.borrowed; {
	case giveBack != nil:
		c.borrowed = nil
		giveBack()
	case cap(b) <= blockSize:
		freeBlock(b)
	case cap(b) <= spareKeep && cap(b) > cap(l.spare):
		l.spare = b
	}
}

// waitForOthers has what is unread offered by offerLast.
func (c *Conn) waitForOthers() {
	if !c.resumed {
		c.resumed = true
		c.loop.last = append(c.loop.last, c)
	}
}

// offerLast offers the input of connections that have let the others go first, whose output leaves before. others is
// how long those took. These get half of that, but one is offered in any case.
func (l *Loop) offerLast(others time.Duration) {
	if len(l.dirty) > 0 {
		l.endTurn()
	}
	l.others = true
	began := time.Now()
	for offered := false; len(l.last) > 0 && (!offered || time.Since(began) < others/2); {
		c := l.last[0]
		l.last[0], l.last = nil, l.last[1:]
		offered = l.offerRest(c) || offered
	}
	l.others = false
}

// offerResumed offers what ResumeRead has released. A handler that resumes again from Data is heard in the
// next turn, so that it cannot keep the loop.
func (l *Loop) offerResumed() {
	list := l.resumed
	l.resumed = l.resumedSpare[:0]
	for i, c := range list {
		list[i] = nil
		l.offerRest(c)
	}
	l.resumedSpare = list[:0]
}

// offerRest offers what is unread of a connection that was to be resumed, and says whether there was anything.
func (l *Loop) offerRest(c *Conn) (offered bool) {
	c.resumed = false
	unread := c.in[c.off:]
	if len(unread) == 0 || c.paused || c.Closing() {
		return false
	}
	l.offer(c, unread, true)
	c.link.reading() // the peer may have ended meanwhile
	l.settle()
	return true
}
