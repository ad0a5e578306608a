package engine

import "vermilion/internal/keyspace"

// maxPushPerTurn is the number of bytes that an event loop pushes to its sessions before it writes the output to the
// sockets. Without a limit, one pipeline of PUBLISH commands to many subscribers could exhaust memory.
const maxPushPerTurn = 1 << 20

// MaxRetainedBuffer is the largest scratch buffer, in bytes, that is kept for reuse.
const MaxRetainedBuffer = 64 << 10

// Push sends the session an out-of-band message. If the session is running a command, or waits for the reply to one
// that has run, the message is held until the reply is complete.
func (s *Session) Push(msg []byte) {
	l := s.Loop
	l.pushedBytes += len(msg)
	if s == l.Running {
		l.PendingPush = append(l.PendingPush, msg...)
		l.Worker.Observed = keyspace.EndOfLog
		return
	}
	if b := s.Blocked; b != nil && b.hasRun {
		b.pushes = append(b.pushes, msg...)
		s.CountMemory()
	} else {
		s.writeOutput(msg)
		if s.relayed != nil {
			s.endPush(0)
		}
	}
	s.checkPushLimit()
}

// checkPushLimit makes EnforceClientLimits look at the session if it has much unsent output.
func (s *Session) checkPushLimit() {
	l := s.Loop
	lim, n := &l.Engine.Cfg.ClientOutputBufferLimit[s.Class], s.unsentWithPushes()
	if (lim.Hard > 0 && n >= int(lim.Hard)) || (lim.Soft > 0 && n >= int(lim.Soft)) {
		l.overLimit = append(l.overLimit, s)
	}
}

func (s *Session) writeOutput(msg []byte) {
	s.Conn.Write(msg)
	s.countPush(len(msg))
}

func (s *Session) countPush(size int) {
	l := s.Loop
	s.restFrom(0)
	l.Count.NetOutput += int64(size)
	s.account.On(l.Index).Output += int64(size)
	s.traffic.output += int64(size)
	// If the client is not keeping up, the message stays buffered, so count it as client memory.
	if s.Buffers.Backlog > 0 || s.Conn.HasBacklog() {
		s.Buffers.Backlog = s.Conn.Unsent()
		s.CountMemory()
	}
}

// unsentWithPushes returns the size of the session's unsent output, with the messages that wait for a deferred reply.
func (s *Session) unsentWithPushes() int {
	if s.Blocked != nil {
		return s.Conn.Unsent() + len(s.Blocked.pushes)
	}
	return s.Conn.Unsent()
}

// prependPendingPush appends the held push messages to the running session's output, so that they precede its next
// reply. No part of that reply may have been written yet.
func (l *Loop) prependPendingPush() {
	if len(l.PendingPush) != 0 {
		l.Ctx.Buf = append(l.Ctx.Buf, l.PendingPush...)
		l.PendingPush = l.PendingPush[:0]
		l.ReplyMark = len(l.Ctx.Buf)
	}
}

// BeforeReply calls fn. Any messages that fn pushes to the running session are placed before the current reply. Inside
// a transaction or a script, the messages follow the reply as usual.
func (l *Loop) BeforeReply(fn func()) {
	if l.Running == nil || l.PushBeforeReply || !l.Ctx.MayBlock() || runsScript(l.Ctx.Row) {
		fn()
		return
	}
	l.PushBeforeReply = true
	fn()
	l.PushBeforeReply = false
	l.prependPendingPush()
}

// EnforceClientLimits disconnects sessions that exceed their output buffer limit or maxmemory-clients. It must not be
// called while messages are being delivered or stripe locks are held.
func (l *Loop) EnforceClientLimits() {
	for i, s := range l.overLimit {
		l.overLimit[i] = nil
		if !s.IsClosed() {
			s.overOutputLimit(s.unsentWithPushes())
		}
	}
	l.overLimit = l.overLimit[:0]
	l.evictClients()
}

// Post schedules f to run on the session's loop.
func (s *Session) Post(f func()) { s.Conn.Loop().Post(f) } // if the loop has stopped, f is dropped

// WriteAsync writes text to the session's connection. Any goroutine may call it.
func (s *Session) WriteAsync(text string) {
	conn := s.Conn
	s.Post(func() { conn.Write([]byte(text)) })
}
