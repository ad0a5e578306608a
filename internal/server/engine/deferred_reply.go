package engine

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// DeferredReply holds back the reply to a command that ran with the gate held exclusively until background work,
// usually disk I/O, is done. Only that command's client waits. If the command is part of a transaction or a script, the
// whole reply is held back.
type DeferredReply struct {
	mu      sync.Mutex
	pending int // outstanding calls of done, plus 1 until the command has returned
	late    []lateReply
	send    func() // sends the reply; nil until the command has returned
}

// lateReply is a reply that becomes known after its command has returned.
type lateReply struct {
	at   int // its offset in Loop.Ctx.Buf
	text []byte
}

// DeferReply holds back the reply to the current command until done is called. Any goroutine may call done. If it
// passes a text, that is the command's reply, and the command must not reply itself. The gate must be held exclusively.
func (l *Loop) DeferReply() (done func(text []byte)) {
	if l.Deferred == nil {
		l.Deferred = &DeferredReply{pending: 1}
	}
	d, row := l.Deferred, l.Ctx.Row
	d.mu.Lock() // earlier done functions may be running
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

// DeferReplyUntil holds back the reply to the current command until the channel is closed.
func (l *Loop) DeferReplyUntil(over <-chan struct{}) {
	done := l.DeferReply()
	go func() {
		defer crash.Guard()
		<-over
		done(nil)
	}()
}

// DeferReplyFunc calls find on a new goroutine and uses its result as the reply to the current command. Inside a script
// the command replies OK immediately, and only the script's own reply is held back.
func (l *Loop) DeferReplyFunc(c *command.Ctx, find func() []byte) {
	done, scripted := l.DeferReply(), c.InScript
	if scripted {
		c.OK()
	}
	go func() {
		defer crash.Guard()
		text := find()
		if scripted {
			text = nil
		}
		done(text)
	}()
}

// countLateError adds an error reply that arrived after its command returned to the statistics.
func (l *Loop) countLateError(row *cmdtable.Row, text []byte) {
	l.Stats[row.ID].Failed++
	l.CountError(string(text[1:len(text)-2]), 1)
}

// end is called with mu held, once for each call of done and once when the command has returned.
func (d *DeferredReply) end() {
	d.pending--
	if d.pending == 0 {
		d.send()
	}
}

// assemble inserts the late replies into reply, which started at offset from of the output buffer.
func (d *DeferredReply) assemble(reply []byte, from int) []byte {
	var all []byte
	for _, late := range d.late {
		if n := late.at - from; late.text != nil && n <= len(reply) { // otherwise CLIENT REPLY has suppressed it
			all = append(append(all, reply[:n]...), late.text...)
			reply, from = reply[n:], late.at
		}
	}
	return append(all, reply...)
}

// blockOnDeferredReply blocks the session if the command has deferred its reply, which starts at offset from. A master
// gets no replies and is never blocked.
func (l *Loop) blockOnDeferredReply(s *Session, c *command.Ctx, row *cmdtable.Row, from int) {
	d := l.Deferred
	l.Deferred = nil
	if d == nil || !c.MayBlock() || s.Blocked != nil {
		return
	}
	took := max(l.Clock.Now()-l.Clock.Began, 0)
	reply, answer := s.extractReply(c, from), s.AwaitReply(c)
	s.Blocked.took = took
	if took >= l.Clock.slowThreshold {
		l.recordSlow(s, row, c.Args, 1, took)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.send = func() { answer(d.assemble(reply, from)) }
	d.end()
}
