package engine

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// DeferredReply is what the reply to a command that runs with the gate closed waits for: a disk, as a rule. Its client
// alone waits. What a command of a transaction or of a script has to wait for holds up the reply of the whole.
type DeferredReply struct {
	mu      sync.Mutex
	pending int // calls of done that are still to come, and one more until the command has ended
	late    []lateReply
	send    func() // sends the reply; nil until the command has ended
}

// lateReply is a reply that was not known when its command ended.
type lateReply struct {
	at   int // where it belongs in Loop.Ctx.Buf
	text []byte
}

// DeferReply has the client of the present command, which runs with the gate closed, wait for its reply until done is
// called, by any goroutine. A text that done gets is the reply of the command, which must not have replied itself.
func (l *Loop) DeferReply() (done func(text []byte)) {
	if l.Deferred == nil {
		l.Deferred = &DeferredReply{pending: 1}
	}
	d, row := l.Deferred, l.Ctx.Row
	d.mu.Lock() // others may be done by now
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

// DeferReplyUntil is DeferReply for what is over when a channel is closed.
func (l *Loop) DeferReplyUntil(over <-chan struct{}) {
	done := l.DeferReply()
	go func() {
		defer crash.Guard()
		<-over
		done(nil)
	}()
}

// DeferReplyFunc has the client of the present command wait while a goroutine finds the reply. A script goes on with
// OK.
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

// countLateError puts an error that came when its command had ended into the statistics.
func (l *Loop) countLateError(row *cmdtable.Row, text []byte) {
	l.Stats[row.ID].Failed++
	l.CountError(string(text[1:len(text)-2]), 1)
}

// end is called under mu for each call of done, and when the command has ended.
func (d *DeferredReply) end() {
	d.pending--
	if d.pending == 0 {
		d.send()
	}
}

// assemble puts the late replies into a reply that began at from.
func (d *DeferredReply) assemble(reply []byte, from int) []byte {
	var all []byte
	for _, late := range d.late {
		if n := late.at - from; late.text != nil && n <= len(reply) { // or CLIENT REPLY has dropped it
			all = append(append(all, reply[:n]...), late.text...)
			reply, from = reply[n:], late.at
		}
	}
	return append(all, reply...)
}

// blockOnDeferredReply has the session wait for what the loop's Delay is about, if there is one. from is where its
// reply begins. To a master nothing is replied.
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
