package engine

// maxPushPerTurn is how many bytes of messages a loop hands to its sessions before it sends them off: what one read
// brought may publish to many subscribers more than memory should hold.
const maxPushPerTurn = 1 << 20

// MaxRetainedBuffer is the largest buffer that a loop keeps for its next message.
const MaxRetainedBuffer = 64 << 10

// Push gives the session a message that answers no command of its own. One for the session whose command is running is
// held back until the reply is complete.
func (s *Session) Push(msg []byte) {
	l := s.Loop
	l.pushedBytes += len(msg)
	if s == l.Running {
		l.PendingPush = append(l.PendingPush, msg...)
		return
	}
	s.Conn.Write(msg)
	l.Count.NetOutput += int64(len(msg))
	s.traffic.output += int64(len(msg))
	lim := &l.Engine.Cfg.ClientOutputBufferLimit[s.Class]
	n := s.Conn.Unsent()
	if s.Buffers.Backlog > 0 || s.Conn.HasBacklog() { // this message, too, is kept here
		s.Buffers.Backlog = n
		s.CountMemory()
	}
	if lim.Hard > 0 && n >= int(lim.Hard) || lim.Soft > 0 && n >= int(lim.Soft) {
		l.overLimit = append(l.overLimit, s)
	}
}

// prependPendingPush puts what the running session was sent before its next reply, which has not begun.
func (l *Loop) prependPendingPush() {
	if len(l.PendingPush) != 0 {
		l.Ctx.Buf = append(l.Ctx.Buf, l.PendingPush...)
		l.PendingPush = l.PendingPush[:0]
		l.ReplyMark = len(l.Ctx.Buf)
	}
}

// BeforeReply has what send sends to the running session come before the reply of its command, unless that runs others.
func (l *Loop) BeforeReply(send func()) {
	if l.Running == nil || l.PushBeforeReply || !l.Ctx.MayBlock() || runsScript(l.Ctx.Row) {
		send()
		return
	}
	l.PushBeforeReply = true
	send()
	l.PushBeforeReply = false
	l.prependPendingPush()
}

// EnforceClientLimits ends the sessions that got more than each, or all together, may have; not while messages are
// being delivered, and not under the locks of shards.
func (l *Loop) EnforceClientLimits() {
	for i, s := range l.overLimit {
		l.overLimit[i] = nil
		if !s.closed {
			s.overOutputLimit(s.Conn.Unsent())
		}
	}
	l.overLimit = l.overLimit[:0]
	l.evictClients()
}

// Post runs f on the session's loop.
func (s *Session) Post(f func()) { s.Conn.Loop().Post(f) } // a loop that has ended has closed it already

// WriteAsync has text written to the replica, from anywhere.
func (s *Session) WriteAsync(text string) {
	conn := s.Conn
	s.Post(func() { conn.Write([]byte(text)) })
}
