package engine

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// Delay is what the reply to a command that runs with the gate closed waits for: a disk, as a rule. Its client alone
// waits. What a command of a transaction or of a script has to wait for holds up the reply of the whole.
type Delay struct {
	mu     sync.Mutex
	open   int // calls of done that are still to come, and one more until the command has ended
	late   []lateReply
	answer func() // sends the reply; nil until the command has ended
}

// lateReply is a reply that was not known when its command ended.
type lateReply struct {
	at   int // where it belongs in Loop.Ctx.Buf
	text []byte
}

// HoldReply has the client of the present command, which runs with the gate closed, wait for its reply until done is
// called, by any goroutine. A text that done gets is the reply of the command, which must not have replied itself.
func (l *Loop) HoldReply() (done func(text []byte)) {
	if l.Delay == nil {
		l.Delay = &Delay{open: 1}
	}
	d, row := l.Delay, l.Ctx.Row
	d.mu.Lock() // others may be done by now
	defer d.mu.Unlock()
	i := len(d.late)
	d.late = append(d.late, lateReply{at: len(l.Ctx.Buf)})
	d.open++
	return func(text []byte) {
		if len(text) != 0 && text[0] == '-' {
			l.Post(func() { l.visit(func() { l.countLate(row, text) }) })
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.late[i].text = text
		d.end()
	}
}

// HoldReplyUntil is HoldReply for what is over when a channel is closed.
func (l *Loop) HoldReplyUntil(over <-chan struct{}) {
	done := l.HoldReply()
	go func() {
		defer crash.Guard()
		<-over
		done(nil)
	}()
}

// HoldReplyFor has the client of the present command wait while a goroutine finds the reply. A script goes on with OK.
func (l *Loop) HoldReplyFor(c *command.Ctx, find func() []byte) {
	done, scripted := l.HoldReply(), c.InScript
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

// countLate puts an error that came when its command had ended into the statistics.
func (l *Loop) countLate(row *cmdtable.Row, text []byte) {
	l.Stats[row.ID].Failed++
	l.CountError(string(text[1:len(text)-2]), 1)
}

// end is called under mu for each call of done, and when the command has ended.
func (d *Delay) end() {
	d.open--
	if d.open == 0 {
		d.answer()
	}
}

// whole puts the late replies into a reply that began at from.
func (d *Delay) whole(reply []byte, from int) []byte {
	var all []byte
	for _, late := range d.late {
		if n := late.at - from; late.text != nil && n <= len(reply) { // or CLIENT REPLY has dropped it
			all = append(append(all, reply[:n]...), late.text...)
			reply, from = reply[n:], late.at
		}
	}
	return append(all, reply...)
}

// delayReply has the session wait for what the loop's Delay is about, if there is one. from is where its reply begins.
// To a master nothing is replied.
func (l *Loop) delayReply(s *Session, c *command.Ctx, row *cmdtable.Row, from int) {
	d := l.Delay
	l.Delay = nil
	if d == nil || !c.MayBlock() || s.Blocked != nil {
		return
	}
	took := max(l.Clock.Now()-l.Clock.Began, 0)
	reply, answer := s.takeBack(c, from), s.AwaitReply(c)
	s.Blocked.took = took
	if took >= l.Clock.limit {
		l.noteSlow(s, row, c.Args, 1, took)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.answer = func() { answer(d.whole(reply, from)) }
	d.end()
}
