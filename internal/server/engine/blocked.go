package engine

import (
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/latency"
)

var blockedHandlers = map[string]Handler{"client|unblock": clientUnblock}

// Blocked is a command of a session that waits for one of its keys. The session reads nothing meanwhile.
//
//	blocked ── Waiter in the queue of each key            over is set under the locks of all its keys, or with the
//	   │                                                  gate closed, by whichever comes first:
//	   ├── served by the loop that changes a key ──┐      the key, the time-out, CLIENT UNBLOCK, or the
//	   ├── time-out, on the session's loop         ├──>   end of the session. That thread takes the Waiter off
//	   └── CLIENT UNBLOCK, on any loop ────────────┘      the queues, and the reply goes to the session's loop.
//
// All but Over, again and at never changes, so that a loop which serves another one's session need not look at the
// session.
type Blocked struct {
	keyspace.Waiter

	Session   *Session
	Tracking  TrackingClient // the session's, if it had one
	user      *acl.User
	row       *cmdtable.Row
	args      [][]byte // the command line, copied
	serve     command.Handler
	proto     int
	muted     bool          // CLIENT REPLY drops the reply
	Deadline  int64         // Unix ms; 0: without end
	retryAt   int64         // see command.Suspension; the session's loop's
	OnTimeout func() []byte // the reply when its time is up; nil: null
	OnEnd     func()        // called on the session's loop when it waits no more; may be nil
	NoUnblock bool          // CLIENT UNBLOCK does not end it

	Done      bool
	heapIndex int // index in Loop.timeouts, or -1; the session's loop's

	// How it ended, for the statistics.
	took    int64 // ns to serve it
	failed  bool
	refused bool // it was not served because it is not allowed any more

	// What the command line and the names of the keys are copied to, with room for those of usual size.
	text   []byte
	inline struct {
		keys [2]keyspace.Key
		args [4][]byte
		text [64]byte
	}
}

// Block blocks the session without waiting for any key. The caller ends the wait through Session.Blocked, unless the
// timeout until (Unix ms; 0 for none) passes first.
func (s *Session) Block(c *command.Ctx, until int64) {
	c.Suspension = command.Suspension{Deadline: until}
	s.block(c, c.Row)
}

// block blocks the session as c.Suspension requests. The keys must be locked.
func (s *Session) block(c *command.Ctx, row *cmdtable.Row) {
	b := s.spareBlocked
	s.spareBlocked = nil
	if b == nil {
		b = new(Blocked)
	}
	*b = Blocked{
		Session: s, Tracking: s.Roles.Tracking, user: s.User, row: row, serve: c.Suspension.Serve, proto: c.Proto,
		muted: s.Muted(), Deadline: c.Suspension.Deadline, retryAt: c.Suspension.RetryAt, heapIndex: -1,
	}
	b.text, b.args = b.inline.text[:0], b.inline.args[:0]
	for _, a := range c.Args {
		b.args = append(b.args, b.copyBytes(a))
	}
	keys, n := b.inline.keys[:0], len(c.Suspension.Keys)
	for _, list := range [...][]keyspace.Key{c.Suspension.Keys, c.Suspension.ExtraKeys} {
		for _, k := range list {
			keys = append(keys, keyspace.Key{Name: b.copyBytes(k.Name), Hash: k.Hash})
		}
	}
	b.Waiter = keyspace.Waiter{Keys: keys[:n:n], ExtraKeys: keys[n:], DB: c.DB, Type: c.Suspension.Type, WakeOnDelete: c.Suspension.WakeOnDelete, Serve: serveWaiter}
	b.Owner = b
	s.Loop.Worker.Space().AddWaiter(s.Loop.Worker, &b.Waiter)
	s.Blocked = b
	s.Loop.addTimeout(b)
	s.Conn.PauseRead()
	s.Parser.Reset() // what was understood of a command further behind will come again
}

// serveWaiter is Waiter.Serve of a blocked command. A client that has hung up gets nothing, though its loop has not
// heard of it yet: the element would be lost.
func serveWaiter(waiter *keyspace.Waiter, w *keyspace.Worker, _ keyspace.Key) bool {
	b := waiter.Owner.(*Blocked)
	return !b.Session.Conn.HungUp() && b.Session.Loop.Engine.LoopOf(w).serve(b)
}

// copyBytes returns a copy of p in memory of b.
func (b *Blocked) copyBytes(p []byte) []byte {
	from := len(b.text)
	b.text = append(b.text, p...)
	return b.text[from:len(b.text):len(b.text)]
}

// serve runs a waiting command when one of its keys has become ready, as a unit of the log of its own, sends the reply
// to the session, and says whether there was one. It runs on the loop that changed the key, under that command's locks
// and those of all keys of b.
func (l *Loop) serve(b *Blocked) bool {
	if invariants.Enabled {
		l.servingScope = recordScope(l.servingScope, b.row, b.args, b.DB.Index)
		defer l.Worker.SetScope(l.servingScope)()
	}
	began := l.Clock.Now()
	c := &l.serving
	c.Reset()
	c.Buf, c.Args, c.Row, c.DB, c.Proto = c.Buf[:0], b.args, b.row, b.DB, b.proto
	c.Keys = append(append(c.Keys[:0], b.Keys...), b.ExtraKeys...)
	l.Worker.BeginUnit()
	dirty := l.Worker.Dirty
	l.Served = b
	if text := l.refuseOnWakeup(b, c); text != "" {
		b.refused = true
		c.Error(text)
	} else {
		b.serve(c)
	}
	l.Served = nil
	if l.Worker.Dirty != dirty {
		l.Propagate(c, b.row, true)
	}
	l.Worker.EndUnit()
	if len(c.Buf) == 0 {
		return false
	}
	b.Done = true
	if c.Errors != 0 {
		l.CountErrors(c)
	}
	ns := max(l.Clock.Now()-began, 0)
	b.took, b.failed = ns, c.Errors != 0
	l.FinishBlocked(b, c.Buf)
	if b.Tracking != nil {
		b.Tracking.Served(l)
	}
	if ns >= l.Clock.slowThreshold {
		l.recordSlow(b.Session, b.row, b.args, 1, ns) // what it reads of the session does not change while it waits
	}
	l.recordSize(b.Session, b.row, b.args, RequestSize(b.args), len(c.Buf))
	if l.hot != nil {
		l.countHot(b.row, b.args, ns)
	}
	if l.uses != nil {
		l.CountKeyUses(b.Session, b.Session.DB.Index, b.row, b.args)
	}
	if l.slots != nil {
		l.slots.chargeCPU(l.Worker.Space().SlotOf(b.Keys[0]), ns)
	}
	l.Engine.Diagnostics.Latency.Note(latency.Unblocking, ns, l.Engine.Cfg.LatencyMonitorThreshold)
	if cap(c.Buf) > MaxRetainedBuffer {
		c.Buf = nil
	}
	return true
}

// refuseOnWakeup is the error if a command may not run any more that was allowed when it began to wait, or "".
func (l *Loop) refuseOnWakeup(b *Blocked, c *command.Ctx) string {
	if v, _ := b.user.Check(b.row, b.args, b.DB.Index); v != acl.Allowed {
		return "NOPERM " + DenialText(v, b.user, b.row)
	}
	if b.row.Flags&cmdtable.DenyOOM != 0 && l.Engine.Conditions.Any(HasMaxmemory) && l.OverMaxmemory {
		return command.ErrOOM
	}
	if l.Engine.Conditions.Any(ShardNearlyFull) {
		return l.RefuseIfShardFull(b.Session, c, b.row)
	}
	return ""
}

// FinishBlocked sends the reply of a wait that is over to its session, on whichever loop that is.
func (l *Loop) FinishBlocked(b *Blocked, reply []byte) {
	l.chargeUnblocked(b, reply)
	l.countUnblocked(b)
	if b.muted {
		reply = nil
	}
	if b.Session.Loop == l {
		b.Session.Unblock(b, reply)
		if cap(b.text) == len(b.inline.text) {
			b.Session.spareBlocked = b // another loop that served it would not be done with it yet
		}
	} else {
		b.Session.Loop.MailReply(b, reply)
	}
}

// MailReply has a waiting session hear its reply from another loop.
func (l *Loop) MailReply(b *Blocked, reply []byte) {
	l.Mail(Message{Deliver: deliverReply, Arg: b}, reply, nil)
}

func deliverReply(_ *Loop, arg any, reply, _ []byte) {
	b := arg.(*Blocked)
	b.Session.Unblock(b, reply)
}

// Unblock gives the session its reply and lets it go on with its next command. On its loop.
func (s *Session) Unblock(b *Blocked, reply []byte) {
	if s.Blocked != b { // the session has ended
		return
	}
	s.Blocked = nil
	s.traffic.commands++
	s.Loop.removeTimeout(b)
	b.end()
	if len(reply) != 0 {
		s.Push(reply)
	}
	s.Conn.ResumeRead()
}

// stopWaiting ends the wait of a session that ends. On its loop inside the gate, without any shard locked.
func (s *Session) stopWaiting() {
	b := s.Blocked
	if b == nil {
		return
	}
	s.Blocked = nil
	s.Loop.removeTimeout(b)
	b.end()
	s.Loop.cancelBlocked(b)
}

// cancelBlocked takes a command that was not served yet off the queues, and says whether it did. On its session's loop
// inside the gate, without any shard locked.
func (l *Loop) cancelBlocked(b *Blocked) bool {
	l.Worker.Lock(b.DB, b.Keys)
	defer l.Worker.Unlock()
	return b.Cancel(l.Worker)
}

// Cancel is cancelBlocked for a caller that has locked all keys of b, or closed the gate.
func (b *Blocked) Cancel(w *keyspace.Worker) bool {
	if b.Done {
		return false
	}
	b.Done = true
	w.Space().RemoveWaiter(w, &b.Waiter)
	return true
}

const (
	errUnblocked   = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	ErrRoleChanged = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
)

// clientUnblock is CLIENT UNBLOCK id [TIMEOUT|ERROR]; it runs with the gate closed.
func clientUnblock(s *Session, c *command.Ctx) {
	failed := false
	switch {
	case len(c.Args) > 4:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 4 && c.Is(3, "error"):
		failed = true
	case len(c.Args) == 4 && !c.Is(3, "timeout"):
		c.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
		return
	}
	id, ok := num.ParseInt(c.Args[2])
	if !ok {
		c.Error(command.ErrNotInteger)
		return
	}
	for _, client := range s.Loop.Engine.Clients() {
		if b := client.Blocked; client.ID == id && b != nil && !b.NoUnblock && b.Cancel(c.W) {
			reply := b.timeoutReply()
			if failed {
				b.failed = true
				reply = []byte("-" + errUnblocked + "\r\n")
				s.Loop.CountError(errUnblocked, 1)
				s.Loop.CountErrorsSentToOthers(c, 1)
			}
			s.Loop.FinishBlocked(b, reply)
			c.Int(1)
			return
		}
	}
	c.Int(0)
}

// timeoutReply is the reply when the time is up.
func (b *Blocked) timeoutReply() []byte {
	if b.OnTimeout != nil {
		return b.OnTimeout()
	}
	w := resp.Writer{Proto: b.proto}
	w.NullArray()
	return w.Buf
}

func (b *Blocked) end() {
	if b.OnEnd != nil {
		b.OnEnd()
		b.OnEnd = nil
	}
}

// extractReply removes what was replied since a mark, and returns it.
func (s *Session) extractReply(c *command.Ctx, mark int) []byte {
	s.Loop.copyPinned(c, mark)
	reply := slices.Clone(c.Buf[mark:])
	c.Buf, s.Loop.ReplyMark = c.Buf[:mark], mark
	return reply
}

// ReplyLater has the session alone wait for a reply, which a function finds on a goroutine of its own.
func (s *Session) ReplyLater(c *command.Ctx, find func() []byte) {
	answer := s.AwaitReply(c)
	go func() {
		defer crash.Guard()
		answer(find())
	}()
}

// AwaitReply has the session alone wait until answer is called, by any goroutine.
func (s *Session) AwaitReply(c *command.Ctx) (answer func(reply []byte)) {
	later := s.AwaitReplyFunc(c)
	return func(reply []byte) { later(func() []byte { return reply }) }
}

// AwaitReplyFunc is AwaitReply for a reply that is made on the session's loop, inside the gate, at the moment when the
// session gets it; never, if it waits no more.
func (s *Session) AwaitReplyFunc(c *command.Ctx) (answer func(reply func() []byte)) {
	s.Block(c, 0)
	l, b := s.Loop, s.Blocked
	b.text = nil // so the session will not use it for its next wait, should this one be ended before
	return func(reply func() []byte) {
		s.Post(func() {
			l.Enter()
			defer l.Leave()
			if !b.Done {
				b.Done = true
				l.FinishBlocked(b, reply())
			}
		})
	}
}
