package engine

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// DeferredReply delays the reply to a command until background work, usually disk I/O, is done. It is for commands that
// run with the gate held exclusively. If such a command did the work itself, all clients would have to wait; with a
// DeferredReply, only the command's own client does. If the command is part of a transaction or a script, the reply to
// the whole transaction or script is delayed.
type DeferredReply struct {
	mu      sync.Mutex
	pending int // number of unfinished background jobs, plus 1 until the command has returned
	late    []lateReply
	send    func() // sends the reply; nil until the command has returned
}

// lateReply is a reply that becomes known after its command has returned.
type lateReply struct {
	at   int // its offset in Loop.Ctx.Buf
	text []byte
}

// DeferReply delays the reply to the current command until the returned function is called, which any goroutine may do.
// If that function is given a non-nil text, the text becomes the command's reply, and the handler must not write a
// reply of its own. The gate must be held exclusively.
func (l *Loop) DeferReply() (done func(text []byte)) {
	if l.Deferred == nil {
		l.Deferred = &DeferredReply{pending: 1}
	}
	l.justDeferred = true
	d, row := l.Deferred, l.Ctx.Row
	d.mu.Lock() // in a transaction or script, the background jobs of earlier commands may be finishing concurrently
	defer d.mu.Unlock()
	i := len(d.late)
	d.late = append(d.late, lateReply{at: len(l.Ctx.Buf)})
	d.pending++
	return func(text []byte) {
		if len(text) != 0 && text[0] == '-' {
			l.Post(func() { l.runInGate(func() { l.countLateError(row, text) }) })
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.late[i].text = text
		d.end()
	}
}

// DeferReplyUntil delays the reply to the current command until the channel is closed.
func (l *Loop) DeferReplyUntil(finished <-chan struct{}) {
	done := l.DeferReply()
	go func() {
		defer crash.Guard()
		<-finished
		done(nil)
	}()
}

// DeferReplyFunc calls buildReply on a new goroutine and uses the result as the reply to the current command. Inside a
// script, the command replies OK immediately, and only the script's own reply is delayed.
func (l *Loop) DeferReplyFunc(c *command.Ctx, buildReply func() []byte) {
	done, scripted := l.DeferReply(), c.InScript
	if scripted {
		c.OK()
	}
	go func() {
		defer crash.Guard()
		text := buildReply()
		if scripted {
			text = nil
		}
		done(text)
	}()
}

// countLateError updates the error statistics for an error reply that was produced after its command had returned.
func (l *Loop) countLateError(row *cmdtable.Row, text []byte) {
	l.Stats[row.ID].Failed++
	l.CountError(string(text[1:len(text)-2]), 1)
}

// end decrements d.pending and sends the reply when the count reaches zero. d.mu must be held.
func (d *DeferredReply) end() {
	d.pending--
	if d.pending == 0 {
		d.send()
	}
}

// assemble returns reply with the late replies inserted. start is the offset that reply had in the output buffer.
func (d *DeferredReply) assemble(reply []byte, start int) []byte {
	var all []byte
	for _, late := range d.late {
		if n := late.at - start; late.text != nil && n <= len(reply) { // skip replies that CLIENT REPLY has suppressed
			all = append(append(all, reply[:n]...), late.text...)
			reply, start = reply[n:], late.at
		}
	}
	return append(all, reply...)
}

// blockOnDeferredReply blocks the session if the command has deferred its reply. start is the offset of the reply in
// the output buffer. The master's session gets no replies and is never blocked.
func (l *Loop) blockOnDeferredReply(s *Session, c *command.Ctx, row *cmdtable.Row, start int) {
	d := l.Deferred
	l.Deferred = nil
	if d == nil || !c.MayBlock() || s.Blocked != nil {
		return
	}
	if row != ExecRow { // messages from BeforeReply are no part of the reply, so CLIENT REPLY must not discard them
		start = max(start, l.ReplyMark)
	}
	took := max(l.Clock.Now()-l.Clock.Began, 0)
	reply, answer := s.extractReply(c, start), s.AwaitReply(c)
	s.Blocked.durationNs, s.Blocked.hasRun = took, true
	if took >= l.Clock.slowThreshold {
		l.recordSlow(s, row, c.Args, 1, took)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.send = func() { answer(d.assemble(reply, start)) }
	d.end()
}
