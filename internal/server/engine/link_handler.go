package engine

import "vermilion/internal/net/netpoll"

// A LinkHandler can be the UserData of a connection that carries the sessions of a relay. Its methods are like those of
// netpoll.Handler, and are called outside the gate.
type LinkHandler interface {
	OpenLink(c *netpoll.Conn)
	LinkData(in []byte) (consumed int)
	LinkClosed()
}

// BecomeLink ends a session after its current command, and passes its connection to h, which must release its ticket.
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
			conn.UserData, conn.DropAbandoned, conn.LowPriority = h, false, false
			h.OpenLink(conn)
			conn.ResumeRead()
		}
	})
}
