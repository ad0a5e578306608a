package engine

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"vermilion/internal/acl"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/invariants"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/latency"
	"vermilion/internal/server/accounts"
)

var blockedHandlers = map[string]Handler{"client|unblock": clientUnblock}

// Blocked is a blocked command, such as BLPOP, that usually waits for data in one of its keys. Its session runs no
// input while the command is blocked.
//
// The wait ends with the first of four events: a write to one of the keys, the timeout, CLIENT UNBLOCK, or the end of
// the session. The thread that handles the event sets Done, under the locks of all the keys or with the gate held
// exclusively. That thread then removes the Waiter from the keys' queues and sends the reply to the session's event
// loop.
//
// Blocked holds a copy of the session state that is needed to serve the command, so that another event loop can serve
// the command without accessing the session.
type Blocked struct {
	keyspace.Waiter

	Session  *Session
	Tracking TrackingClient // the session's client-side caching role, or nil
	user     *acl.User
	account  *accounts.Account
	row      *cmdtable.Row
	args     [][]byte // a copy of the command line
	serve    command.Handler
	proto    int
	muted    bool  // CLIENT REPLY suppresses the reply
	Deadline int64 // Unix ms; 0 for no timeout
	// Unix ms at which to rerun the command even if no key has changed, or 0; owned by the session's loop
	retryAt   int64
	OnTimeout func() []byte // returns the reply on timeout; if nil, the reply is null
	OnEnd     func()        // if not nil, called on the session's loop when the wait ends
	NoUnblock bool          // CLIENT UNBLOCK does not apply

	bytes      int64 // the memory of the copied command and of its places in the keys' queues
	QueryBytes int64 // the memory of a query that runs in the background; see Session.queryMemory

	checksHangup bool         // see command.Suspension.ChecksHangup
	confirmation confirmation // guarded by the locks of the keys

	// Done is set when the wait has ended. It is atomic because INFO reads it without the locks of the keys.
	Done      atomic.Bool
	heapIndex int // index in Loop.timeouts, or -1; owned by the session's loop

	receipt *blockedReceipt // nil unless it may log a write for a relayed session

	hasRun bool   // only the reply is outstanding; see DeferredReply
	pushes []byte // if hasRun, the messages for the session since the command began, which must follow the reply

	// The outcome, for statistics.
	durationNs int64 // time to serve the command, in ns
	failed     bool
	refused    bool // the command was no longer allowed when it woke up

	// text holds the copied arguments and key names. The arrays in the inline field are the initial storage of the
	// slices, which avoids allocations for commands of typical size.
	text   []byte
	inline struct {
		keys [2]keyspace.Key
		args [4][]byte
		text [64]byte
	}
}

// Block blocks the session without waiting for any key. The wait ends when the caller passes Session.Blocked to
// Loop.FinishBlocked, or at the deadline. The deadline is in Unix ms, or 0 for no timeout.
func (s *Session) Block(c *command.Ctx, deadline int64) {
	c.Suspension = command.Suspension{Deadline: deadline}
	s.block(c, c.Row)
}

// block blocks the session on the keys and with the timeout given in c.Suspension. The keys must be locked.
func (s *Session) block(c *command.Ctx, row *cmdtable.Row) {
	b := s.spareBlocked
	s.spareBlocked = nil
	if b == nil {
		b = new(Blocked)
	}
	*b = Blocked{
		Session: s, Tracking: s.Roles.Tracking, user: s.User, row: row, serve: c.Suspension.Serve, proto: c.Proto,
		muted: s.Muted(), Deadline: c.Suspension.Deadline, retryAt: c.Suspension.RetryAt, heapIndex: -1,
		checksHangup: c.Suspension.ChecksHangup, account: s.account.Account,
	}
	b.reserve(c)
	for _, a := range c.Args {
		b.args = append(b.args, b.copyBytes(a))
	}
	keys, n := b.inline.keys[:0], len(c.Suspension.Keys)
	for _, list := range [...][]keyspace.Key{c.Suspension.Keys, c.Suspension.ExtraKeys} {
		for _, k := range list {
			keys = append(keys, keyspace.Key{Name: b.copyBytes(k.Name), Hash: k.Hash})
		}
	}
	b.Waiter = keyspace.Waiter{
		Keys: keys[:n:n], ExtraKeys: keys[n:], DB: c.DB,
		Type: c.Suspension.Type, WakeOnDelete: c.Suspension.WakeOnDelete, Serve: serveWaiter,
	}
	b.Owner = b
	if s.relayed != nil {
		s.blockRelayed(b, c)
	}
	s.Loop.Worker.Space().AddWaiter(s.Loop.Worker, &b.Waiter)
	s.Blocked = b
	s.Loop.addTimeout(b)
	if n == 0 {
		s.Wait(forOthers)
	} else {
		s.Wait(forKeys)
	}
}

// reserve prepares b.text and b.args for a copy of the command, and sets b.bytes. b.text must not grow afterwards,
// because the earlier copies would keep each outgrown array alive.
func (b *Blocked) reserve(c *command.Ctx) {
	size := 0
	for _, a := range c.Args {
		size += len(a)
	}
	for _, k := range c.Suspension.ExtraKeys {
		size += len(k.Name)
	}
	for _, k := range c.Suspension.Keys {
		size += len(k.Name)
		b.bytes += keyspace.WaitBytes(k)
	}
	b.text = slices.Grow(b.inline.text[:0], size)
	b.args = slices.Grow(b.inline.args[:0], len(c.Args))
	b.bytes += int64(cap(b.text)) + int64(cap(b.args))*int64(unsafe.Sizeof(b.text))
}

// serveWaiter is the Waiter.Serve function of a blocked command. It skips a client that may have disconnected.
// Otherwise a command such as BLPOP would pop an element that is then lost.
func serveWaiter(waiter *keyspace.Waiter, w *keyspace.Worker, _ keyspace.Key) bool {
	b := waiter.Owner.(*Blocked)
	l := b.Session.Loop.Engine.LoopOf(w)
	if b.awaitsNextLeader() {
		return false
	}
	if !b.checksHangup {
		return !b.MayHaveHungUp() && l.serve(b)
	}
	l.serving.WaitingClient = b
	served := l.serve(b)
	l.serving.WaitingClient = nil
	return served
}

// awaitsNextLeader reports whether b would write on a node that has stopped leading. Its session stays until the
// handover is complete, but nothing is logged any more.
func (b *Blocked) awaitsNextLeader() bool {
	return b.Session.Loop.Engine.Conditions.Any(NotLeader) && b.row.Flags&cmdtable.Write != 0
}

// ServeOnLoop passes w.Ready to an event loop, which wakes the commands that are blocked on those keys. It is for
// workers that belong to no loop. If any of the keys exists, w must hold the gate exclusively.
func (e *Engine) ServeOnLoop(w *keyspace.Worker) {
	ready := w.Ready
	if len(ready) == 0 {
		return
	}
	w.Ready = nil
	for i := range ready {
		ready[i].Key = ready[i].Key.Clone() // the name may belong to a wait list, which can be reused
	}
	l := e.Loops[0]
	l.Post(func() {
		l.runInGate(func() {
			l.Worker.Ready = ready
			l.Worker.LockAndServe()
		})
	})
}

// wake implements keyspace.Hooks.Wake. Serving a blocked command may be a write, so it waits while writes are paused.
func (e *Engine) wake(name []byte) {
	l := e.Loops[0]
	l.Post(func() {
		l.runInGate(func() {
			if k := e.Space.Key(name); !e.writesPaused(k) {
				l.Worker.Wake(k)
			} else {
				time.AfterFunc(recheckMs*time.Millisecond, crash.Guarded(func() { e.wake(name) }))
			}
		})
	})
}

// copyBytes returns a copy of p in b.text.
func (b *Blocked) copyBytes(p []byte) []byte {
	from := len(b.text)
	b.text = append(b.text, p...)
	return b.text[from:len(b.text):len(b.text)]
}

// serve reruns a blocked command because one of its keys is ready, and reports whether the command produced a reply. If
// so, serve sends the reply to the blocked session. The command is propagated separately from the write that woke it.
//
// serve runs on the event loop that changed the key. That loop holds the locks of the writing command and of all of b's
// keys.
func (l *Loop) serve(b *Blocked) bool {
	if invariants.Enabled {
		l.servingScope = recordScope(l.servingScope, b.row, b.args, b.DB.Index)
		defer l.Worker.SetScope(l.servingScope)()
	}
	began := l.Clock.Now()
	c := &l.serving
	c.Reset()
	c.Buf = c.Buf[:0]
	c.Args = b.args
	c.Row = b.row
	c.DB = b.DB
	c.Proto = b.proto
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
	onUnit := l.Worker.OnUnit // set if a handler serves others
	l.Worker.OnUnit = nil
	if b.receipt != nil && len(c.Buf) != 0 {
		l.receipts.blocked, l.Worker.OnUnit = b, l.receipts.served
	}
	if l.Worker.Dirty != dirty {
		l.Propagate(c, b.row, true)
	}
	l.Worker.EndUnit()
	l.receipts.blocked, l.Worker.OnUnit = nil, onUnit
	if len(c.Buf) == 0 {
		return false
	}
	b.Done.Store(true)
	if c.Errors != 0 {
		l.CountErrors(c)
	}
	ns := max(l.Clock.Now()-began, 0)
	b.durationNs, b.failed = ns, c.Errors != 0
	l.FinishBlocked(b, c.Buf)
	if b.Tracking != nil {
		b.Tracking.Served(l)
	}
	if ns >= l.Clock.slowThreshold {
		// The session may belong to another loop. That is safe, because recordSlow reads only fields that do not change
		// while the session is blocked.
		l.recordSlow(b.Session, b.row, b.args, 1, ns)
	}
	l.recordSize(b.Session, b.row, b.args, RequestSize(b.args), len(c.Buf))
	if l.hot != nil {
		l.countHot(b.row, b.args, ns)
	}
	if l.keyUses != nil {
		l.CountKeyUses(b.Session, b.Session.DB.Index, b.row, b.args)
	}
	if l.slots != nil {
		l.slots.chargeCPU(l.Worker.Space().SlotOf(b.Keys[0]), ns)
	}
	l.Engine.Diagnostics.Latency.Record(latency.Unblocking, ns, l.Engine.Cfg.LatencyMonitorThreshold)
	if cap(c.Buf) > MaxRetainedBuffer {
		c.Buf = nil
	}
	return true
}

// refuseOnWakeup returns the error for a blocked command that is no longer allowed to run, or "".
func (l *Loop) refuseOnWakeup(b *Blocked, c *command.Ctx) string {
	if v, _ := b.user.Check(b.row, b.args, b.DB.Index); v != acl.Allowed {
		return "NOPERM " + DenialText(v, b.user, b.row)
	}
	if b.row.Flags&cmdtable.DenyOOM != 0 && l.Engine.Conditions.Any(HasMemoryLimit) && l.OverMaxmemory {
		return l.Engine.OOMError()
	}
	if l.Engine.Conditions.Any(StripeNearlyFull) {
		return l.RefuseIfStripeFull(b.Session, c, b.row)
	}
	return ""
}

// FinishBlocked updates the statistics of a blocked command that is done and sends the reply to its session, which may
// be on another loop.
func (l *Loop) FinishBlocked(b *Blocked, reply []byte) {
	l.chargeUnblocked(b, reply)
	l.countUnblocked(b)
	if b.muted {
		reply = nil
	}
	if b.Session.Loop == l {
		b.Session.Unblock(b, reply)
		if cap(b.text) == len(b.inline.text) {
			b.Session.spareBlocked = b // safe only on the session's own loop; otherwise two loops would refer to b
		}
	} else {
		l.Worker.Commit() // the other loop may send the reply at once
		b.Session.Loop.MailReply(b, reply)
	}
}

// MailReply sends the reply of a blocked command through l's mailbox. l must be the session's loop. Any goroutine may
// call it.
func (l *Loop) MailReply(b *Blocked, reply []byte) {
	l.Mail(Message{Deliver: deliverReply, Arg: b}, reply, nil)
}

func deliverReply(_ *Loop, arg any, reply, _ []byte) {
	b := arg.(*Blocked)
	b.Session.Unblock(b, reply)
}

// Unblock writes the reply of a blocked command and resumes reading. It must be called on the session's loop.
func (s *Session) Unblock(b *Blocked, reply []byte) {
	if s.Blocked != b { // the session has been closed
		return
	}
	s.Blocked, s.lastActive = nil, s.Loop.Worker.Now
	s.owesAck = s.owesAck || (b.row != nil && b.row.Flags&cmdtable.Write != 0)
	if s.Loop.Engine.Diagnostics.Audit != nil {
		s.auditUnblocked(b, reply)
	}
	s.traffic.commands++
	s.Loop.removeTimeout(b)
	b.end()
	if s.relayed != nil && bytes.HasPrefix(reply, []byte("-"+ErrRoleChanged)) {
		s.LeaveToNextLeader()
	}
	s.PushReply(reply)
	if len(b.pushes) != 0 {
		s.Push(b.pushes)
	}
	s.CountMemory()
	s.Resume()
}

// stopWaiting cancels the blocked command of a closing session. It must be called on the session's loop, inside the
// gate and without stripe locks.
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

// EndWaitAtEOF implements netpoll.Options.PausedEOF. It cancels a command that waits for keys, or delivers its reply if
// another loop has just served it. A client that has only half-closed its connection, as a relay does when it stops,
// would otherwise lose the element that BRPOP has removed.
func (e *Engine) EndWaitAtEOF(c *netpoll.Conn) {
	s, ok := c.UserData.(*Session)
	if !ok {
		return
	}
	l := s.Loop
	l.runInGate(func() {
		if b := s.Blocked; b != nil && len(b.Keys) != 0 && !l.cancelBlocked(b) {
			l.DrainMailbox() // the reply was mailed under the locks of the keys
		}
	})
}

// LimitPausedInput implements netpoll.Options.PausedInput. It charges the client for the input behind its blocked
// command, and enforces client-query-buffer-limit.
func (e *Engine) LimitPausedInput(c *netpoll.Conn) {
	s := c.UserData.(*Session)
	s.Loop.runInGate(func() {
		if s.overInputLimit(c.InputLen() + c.ReadAheadLen()) {
			return
		}
		s.Buffers.InputCap = c.InputCap()
		s.Buffers.readAhead = c.ReadAheadLen()
		s.CountMemory()
		s.Loop.checkBuffers()
		if s.inputExceedsOutput() {
			s.endMemoryWait()
		}
	})
}

// cancelBlocked cancels a blocked command unless it is already done, and reports whether it did. It must be called on
// the session's loop, inside the gate and without stripe locks.
func (l *Loop) cancelBlocked(b *Blocked) bool {
	l.Worker.Lock(b.DB, b.Keys)
	defer l.Worker.Unlock()
	return b.Cancel(l.Worker)
}

// Cancel marks b as done and removes it from the queues of its keys. It returns false if b was already done. w must
// hold the locks of all the keys, or the gate exclusively.
func (b *Blocked) Cancel(w *keyspace.Worker) bool {
	if b.Done.Load() {
		return false
	}
	b.Done.Store(true)
	w.Space().RemoveWaiter(w, &b.Waiter)
	return true
}

const (
	errUnblocked   = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	ErrRoleChanged = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
)

// clientUnblock implements CLIENT UNBLOCK id [TIMEOUT|ERROR], with the gate held exclusively.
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
	client := s.Loop.Engine.ClientByID(id)
	if client == nil || client.Blocked == nil || client.Blocked.NoUnblock || !client.Blocked.Cancel(c.W) {
		c.Int(0)
		return
	}
	b := client.Blocked
	reply := b.timeoutReply()
	if failed {
		b.failed = true
		reply = []byte("-" + errUnblocked + "\r\n")
		s.Loop.CountError(errUnblocked, 1)
		s.Loop.CountErrorsSentToOthers(c, 1)
	}
	s.Loop.FinishBlocked(b, reply)
	c.Int(1)
}

// timeoutReply returns the reply for a timeout.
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

// extractReply removes the bytes of c.Buf that start at offset mark, and returns them.
func (s *Session) extractReply(c *command.Ctx, mark int) []byte {
	s.Loop.copyPinned(c, mark)
	reply := slices.Clone(c.Buf[mark:])
	c.Buf, s.Loop.ReplyMark = c.Buf[:mark], mark
	return reply
}

// ReplyLater blocks the session and calls buildReply on a new goroutine. The result is sent as the reply.
func (s *Session) ReplyLater(c *command.Ctx, buildReply func() []byte) {
	sendReply := s.AwaitReply(c)
	go func() {
		defer crash.Guard()
		sendReply(buildReply())
	}()
}

// AwaitReply blocks the session until the returned function is called with the reply. Any goroutine may call that
// function.
func (s *Session) AwaitReply(c *command.Ctx) (sendReply func(reply []byte)) {
	later := s.AwaitReplyFunc(c)
	return func(reply []byte) { later(func() []byte { return reply }) }
}

// AwaitReplyFunc is like AwaitReply, but the returned function takes a callback that builds the reply. The callback
// runs on the session's loop, inside the gate, and only if the session is still blocked.
func (s *Session) AwaitReplyFunc(c *command.Ctx) (sendReply func(reply func() []byte)) {
	s.Block(c, 0)
	s.Wait(ForResult)
	l, b := s.Loop, s.Blocked
	// sendReply may use b after the wait was canceled, so FinishBlocked must not recycle b. Setting text to nil
	// prevents that.
	b.text = nil
	return func(reply func() []byte) {
		s.Post(func() {
			l.Enter()
			defer l.Leave()
			if !b.Done.Load() {
				b.Done.Store(true)
				l.FinishBlocked(b, reply())
			}
		})
	}
}
