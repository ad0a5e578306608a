package engine

// castMax is how many bytes of messages a loop hands to its sessions before it sends them off: what one read brought
// may publish to many subscribers more than memory should hold.
const castMax = 1 << 20

// MessageKeep is the largest buffer that a loop keeps for its next message.
const MessageKeep = 64 << 10

// Push gives the session a message that answers no command of its own. One for the session whose command is running is
// held back until the reply is complete.
func (s *Session) Push(msg []byte) {
	l := s.Loop
	l.castBytes += len(msg)
	if s == l.Running {
		l.Held = append(l.Held, msg...)
		return
	}
	s.Conn.Write(msg)
	l.Count.NetOutput += int64(len(msg))
	s.Traffic.Output += int64(len(msg))
	lim := &l.Engine.Cfg.ClientOutputBufferLimit[s.Class]
	n := s.Conn.Unsent()
	if s.Backlog > 0 || s.Conn.Refused() { // this message, too, is kept here
		s.Backlog = n
		s.CountMemory()
	}
	if lim.Hard > 0 && n >= int(lim.Hard) || lim.Soft > 0 && n >= int(lim.Soft) {
		l.overfull = append(l.overfull, s)
	}
}

// sendHeldFirst puts what the running session was sent before its next reply, which has not begun.
func (l *Loop) sendHeldFirst() {
	if len(l.Held) != 0 {
		l.Ctx.Buf = append(l.Ctx.Buf, l.Held...)
		l.Held = l.Held[:0]
		l.ReplyMark = len(l.Ctx.Buf)
	}
}

// BeforeReply has what send sends to the running session come before the reply of its command, unless that runs others.
func (l *Loop) BeforeReply(send func()) {
	if l.Running == nil || l.Evicting || !l.Ctx.MayBlock() || runsCode(l.Ctx.Row) {
		send()
		return
	}
	l.Evicting = true
	send()
	l.Evicting = false
	l.sendHeldFirst()
}

// DropOverfull ends the sessions that got more than each, or all together, may have; not while messages are being
// delivered, and not under the locks of shards.
func (l *Loop) DropOverfull() {
	for i, s := range l.overfull {
		l.overfull[i] = nil
		if !s.Gone {
			s.overOutputLimit(s.Conn.Unsent())
		}
	}
	l.overfull = l.overfull[:0]
	l.evictClients()
}

// Post runs f on the session's loop.
func (s *Session) Post(f func()) { s.Conn.Loop().Post(f) } // a loop that has ended has closed it already

// Write has text written to the replica, from anywhere.
func (s *Session) Write(text string) {
	conn := s.Conn
	s.Post(func() { conn.Write([]byte(text)) })
}
