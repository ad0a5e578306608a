package engine

import "vermilion/internal/net/netpoll"

// A LinkHandler can be the UserData of a connection that carries the sessions of a relay. Its methods are like those of
// netpoll.Handler, and are called outside the gate.
type LinkHandler interface {
	OpenLink(c *netpoll.Conn)
	LinkData(in []byte) (consumed int)
	LinkClosed()
}

// BecomeLink ends a session after its current command, which must not reply, and passes its connection to h. That must
// release its ticket. The links take turns on the loops, because their sessions cannot migrate when the load rises.
func (s *Session) BecomeLink(h LinkHandler) {
	l, conn := s.Loop, s.Conn
	s.Closing = true
	s.Post(func() {
		isOpen := false
		l.runInGate(func() {
			isOpen = !s.IsClosed() && !conn.Closing()
			if isOpen {
				s.unwatch(l.Worker)
				l.detach(s)
			}
		})
		if isOpen {
			conn.DropAbandoned, conn.LowPriority = false, false
			conn.MoveTo(l.Engine.Poll.NextLoop(), func() {
				conn.UserData = h
				conn.Write([]byte("+OK\r\n"))
				h.OpenLink(conn)
			})
		}
	})
}
