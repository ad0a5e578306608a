package engine

import (
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

// Large strings are sent from where they lie in the keyspace, so that a client that reads slowly holds no copy of them.
// There they stay as they are until the kernel has taken them, whatever happens to their keys. The reply's writer finds
// such strings: see command.Ctx.Bulk.

// pinOverhead is about how many bytes it takes to remember a string that is lent: here, in the keyspace and in netpoll.
const pinOverhead = 200

// setZeroCopy says whether the replies to the session's commands may refer to large strings.
func (s *Session) setZeroCopy(c *command.Ctx) {
	c.ZeroCopy = s.zeroCopy && !s.Muted() && !s.IsReplica()
}

// sendPinned puts what the open replies refer to where it belongs in the output.
func (l *Loop) sendPinned(s *Session, c *command.Ctx) {
	for i := range c.Pinned {
		s.Conn.WritePinned(c.Holes[i], c.Pinned[i].Bytes, s.unpinOldest)
	}
	s.pinned = append(s.pinned, c.Pinned...)
	l.pinCount += len(c.Pinned)
	clear(c.Pinned)
	c.Pinned, c.Holes = c.Pinned[:0], c.Holes[:0]
}

// unpinOldest returns the oldest of the session's loans, which has been sent or never will be.
func (s *Session) unpinOldest() {
	w := s.Loop.Worker
	w.Enter()
	w.Unpin(s.pinned[0])
	s.Loop.pinCount--
	s.pinned[0] = keyspace.PinnedBuffer{}
	s.pinned = s.pinned[1:]
	if len(s.pinned) == 0 {
		s.pinned = nil
	}
	w.Leave()
}

// copyPinned has the reply contain what it refers to since a mark.
func (l *Loop) copyPinned(c *command.Ctx, mark int) {
	for last := len(c.Holes) - 1; last >= 0 && c.Holes[last] >= mark; last-- {
		pin := c.Pinned[last]
		c.Buf = slices.Insert(c.Buf, c.Holes[last], pin.Bytes...)
		c.Pinned, c.Holes = c.Pinned[:last], c.Holes[:last]
		l.Post(func() { l.unpin(pin) })
	}
}

// unpin ends a loan, from outside the gate.
func (l *Loop) unpin(pin keyspace.PinnedBuffer) {
	l.Worker.Enter()
	l.Worker.Unpin(pin)
	l.Worker.Leave()
}

// pinnedBytes is how many bytes of the session's replies lie in the keyspace, and how many of them are there for the
// session alone, because their keys have changed or gone.
func (s *Session) pinnedBytes() (shared, retained int64) {
	add := func(pins []keyspace.PinnedBuffer) {
		for i := range pins {
			shared += int64(len(pins[i].Bytes))
			retained += int64(pins[i].RetainedBytes())
		}
	}
	add(s.pinned)
	if s.Loop.Running == s {
		add(s.Loop.Ctx.Pinned)
	}
	return shared, retained
}

// PinnedBytes is Session.lent of all sessions together; the gate must be closed.
func (e *Engine) PinnedBytes() (shared, retained int64) {
	for _, l := range e.Loops {
		if l.pinCount+len(l.Ctx.Pinned) == 0 {
			continue
		}
		for _, s := range l.Sessions {
			n, m := s.pinnedBytes()
			shared, retained = shared+n, retained+m
		}
	}
	return shared, retained
}
