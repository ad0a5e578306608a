package netpoll

// fedConn is the common part of the transports whose input is passed to the loop, instead of being read by it.
type fedConn struct {
	Conn
	sawEOF bool // the input has ended
}

// handleHangup closes the connection after its replies, once no more input is to run. The peer must have hung up.
func (s *fedConn) handleHangup() {
	if s.Closing() {
		return
	}
	s.checkClient()
	s.reportHangup()
	s.reportEOF()
	switch {
	case s.client.state == clientGaveUp, s.paused && s.pause.Hangup == Drop:
		s.sawEOF = true
		s.CloseAfterReply()
	case s.paused, !s.sawEOF:
	case s.resumed: // the input has yet to be delivered
		s.loop.Post(s.handleHangup)
	case s.onEOF != nil:
		s.onEOF()
	default:
		s.CloseAfterReply()
	}
}

// take appends p to the unconsumed input and delivers that input, unless the connection is paused.
func (s *fedConn) take(p []byte) {
	l, c := s.loop, &s.Conn
	if c.InputLen() == 0 && !c.paused {
		l.deliver(c, p, false)
		return
	}
	unread := c.input[c.off:]
	need := max(len(unread)+len(p), c.want)
	switch {
	case cap(c.input)-c.off >= need:
	case cap(c.input) >= need:
		c.input, c.off = append(c.input[:0], unread...), 0
	case need == c.want:
		l.replaceInput(c, unread, need)
	default:
		l.replaceInput(c, unread, len(unread)+max(len(unread), len(p)))
	}
	c.input = append(c.input, p...)
	if c.paused {
		c.reportInput()
		return
	}
	l.deliver(c, c.input[c.off:], true)
}

// isFull reports whether the transport should pass on no more input for now. A paused connection takes some, so that
// EOF can be detected.
func (s *fedConn) isFull() bool {
	return (s.hasEnough || (s.paused && !s.buffers())) && s.InputLen() >= pausedMax
}

// recheckHangup schedules handleHangup after a pause has begun or ended, if the peer has hung up.
func (s *fedConn) recheckHangup() {
	if s.sawEOF || (s.paused && (s.link.hungUp() || s.DropsOutput())) {
		s.loop.Post(s.handleHangup)
	}
}
