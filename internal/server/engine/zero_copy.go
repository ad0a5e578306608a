package engine

import (
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

// Large strings are sent directly from the keyspace, so that the server holds no extra copy for a slow client. Such a
// string is pinned: it stays unchanged in memory until the kernel has accepted it, even if its key is modified or
// deleted. See command.Ctx.ZeroCopy.

// pinOverhead is the approximate size in bytes of the bookkeeping for one pinned buffer, summed over the engine, the
// keyspace and netpoll.
const pinOverhead = 200

// setZeroCopy enables zero-copy replies for the next command if the session can use them.
func (s *Session) setZeroCopy(c *command.Ctx) {
	c.ZeroCopy = s.zeroCopy && !s.Muted() && !s.IsReplica()
}

// sendPinned passes the pinned buffers of the current replies to the connection.
func (l *Loop) sendPinned(s *Session, c *command.Ctx) {
	for i := range c.Pinned {
		s.Conn.WritePinned(c.Holes[i], c.Pinned[i].Bytes, s.unpinOldest)
	}
	s.pinned = append(s.pinned, c.Pinned...)
	l.pinCount += len(c.Pinned)
	clear(c.Pinned)
	c.Pinned, c.Holes = c.Pinned[:0], c.Holes[:0]
}

// unpinOldest unpins the session's oldest buffer, which has been sent or discarded.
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

// copyPinned turns the zero-copy parts of the reply at or after offset mark into ordinary copies, and unpins their
// buffers.
func (l *Loop) copyPinned(c *command.Ctx, mark int) {
	for last := len(c.Holes) - 1; last >= 0 && c.Holes[last] >= mark; last-- {
		pin := c.Pinned[last]
		c.Buf = slices.Insert(c.Buf, c.Holes[last], pin.Bytes...)
		c.Pinned, c.Holes = c.Pinned[:last], c.Holes[:last]
		l.Post(func() { l.unpin(pin) })
	}
}

// unpin releases a pinned buffer. The loop must be outside the gate.
func (l *Loop) unpin(pin keyspace.PinnedBuffer) {
	l.Worker.Enter()
	l.Worker.Unpin(pin)
	l.Worker.Leave()
}

// pinnedBytes returns two sizes. shared is the total size of the session's pinned buffers. retained is the size of the
// values that have since been changed or deleted, and that stay in memory only because of the unsent replies.
func (s *Session) pinnedBytes() (shared, retained int64) {
	for pin := range s.unsentPins {
		shared += int64(len(pin.Bytes))
		retained += int64(pin.RetainedBytes())
	}
	return shared, retained
}

// sharedOutput is like pinnedBytes, for reports. As in Redis, unshared is a part of shared, so it leaves out the rest
// of the blocks that the replies keep.
func (s *Session) sharedOutput() (shared, unshared int64) {
	shared, retained := s.pinnedBytes()
	return shared, min(shared, retained)
}

// unsentPins iterates over the session's pinned buffers, including those of the commands that it is running.
func (s *Session) unsentPins(yield func(*keyspace.PinnedBuffer) bool) {
	for i := range s.pinned {
		if !yield(&s.pinned[i]) {
			return
		}
	}
	if s.Loop.Running != s {
		return
	}
	for i := range s.Loop.Ctx.Pinned {
		if !yield(&s.Loop.Ctx.Pinned[i]) {
			return
		}
	}
}

// PinnedBytes returns the sums of Session.sharedOutput over the loop's sessions. The caller must be visiting the loop;
// see keyspace.Worker.Visit.
func (l *Loop) PinnedBytes() (shared, unshared int64) {
	if l.pinCount+len(l.Ctx.Pinned) == 0 {
		return 0, 0
	}
	for _, s := range l.Sessions {
		n, m := s.sharedOutput()
		shared, unshared = shared+n, unshared+m
	}
	return shared, unshared
}

// retainedByReplies returns the bytes of deleted values that are kept for unsent replies, as of the last tick.
func (e *Engine) retainedByReplies() (n int64) {
	for _, l := range e.Loops {
		n += l.retainedMemory.Load()
	}
	return n
}
