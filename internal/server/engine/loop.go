package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/net/resp"
	"vermilion/internal/observe/hotkeys"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/propagate"
	"vermilion/internal/storage/entry"
)

// Loop is what one event loop's commands need. Its fields belong to the loop's goroutine; see the package's rules.
type Loop struct {
	Engine   *Engine
	Index    int
	Worker   *keyspace.Worker
	Ctx      command.Ctx
	Sessions []*Session
	Limits   resp.Limits
	refs     []cmdtable.KeyRef

	batch        []ParsedCommand   // see gather
	keys         []keyspace.Key    // of the batch; see prefetch
	hashedAt     int64             // keyspace.Space.Settlements when they were hashed
	Argv         [][]byte          // arguments of the batch
	peakArgs     int               // the most that there were in a batch since the last tick
	BatchOffsets propagate.Offsets // of the log of changes before the batch
	badInput     error
	// of the keys of the command being run, in a cluster, -1: it has none; see Unchecked, too
	Slot   int
	queued []keyspace.Key // scratch: those of a transaction

	replyStart int          // in Ctx.Buf, of replies that are not counted yet
	pinCount   int          // loans of the sessions
	ReplyMark  int          // start in ctx.Buf of what CLIENT REPLY may drop of the command being run
	spareMulti *transaction // not in use, for the next MULTI; or nil

	// Publish/subscribe and MONITOR.
	monitors    []*Session
	box         mailbox
	mailWakeup  func()
	Running     *Session       // whose reply is open
	Deferred    *DeferredReply // of the command that runs with the gate closed; nil: its reply waits for nothing
	PendingPush []byte         // what was pushed to it meanwhile
	overLimit   []*Session     // see EnforceClientLimits
	pushedBytes int            // pushed since this was last set to 0
	line        []byte         // scratch: a line for MONITOR

	// Commands that wait; see Blocked.
	serving  command.Ctx // of a waiting command that is served here, for a session of any loop
	Served   *Blocked    // that command, while it runs
	timeouts timeouts
	timer    *time.Timer // for the first of them; nil before there was one

	servingScope *keyspace.Scope // of Served; only in the invariants build

	// Client side caching.
	OverMaxmemory   bool // memory is over maxmemory, as of the present command
	checkCapacity   bool // the present command has to ask for room; see full.go
	PushBeforeReply bool // no reply has begun: what is sent to the running session comes before its next reply

	// Scripts.
	ScriptCaller *command.Ctx // of the command whose script runs; nil: none does
	KeepGate     bool         // the next command, too, runs code: a script leaves the gate closed for it

	Clock        clock
	clockStepped bool // the system's; written with the gate closed
	sizes        sizeLimits

	slots    *slotCounter      // nil: what slots cost is not counted
	hot      *hotkeys.Tally    // nil: no search for hot keys runs
	hotBytes int64             // of the request and the reply of the command that has just run
	hotNames [][]byte          // scratch: its keys
	uses     *hotkeys.UseTally // nil: uses of keys are not counted

	Stats      []RowStats
	ErrorStats map[string]int64 // errorstats by code word
	Count      loopCounters
	turn       turn

	clientMemory   atomic.Int64  // bytes of this loop's sessions and their buffers
	noEvictMemory  atomic.Int64  // the part of it that CLIENT NO-EVICT spares
	retainedMemory atomic.Int64  // the part of it that the keyspace counts, too
	heartbeat      atomic.Int64  // time of the last tick, Unix ns; for the watchdog
	mayIdle        atomic.Bool   // as of the last tick; see netpoll.Handler
	slowRead       bool          // the running client's last command only read, and took slowReadNs or more
	recent         recentClients // the last clients for which that was not so
	wakeCron       bool          // a client has sent something while the cron rested: the next tick wakes it
	published      published
}

// loopCounters are the parts of INFO stats that a loop counts alone.
type loopCounters struct {
	Commands        int64
	CommandNs       int64 // that they took
	NetInput        int64
	NetOutput       int64
	ReplOutput      int64 // to replicas, and no part of NetOutput
	Errors          int64
	Reads           int64
	Parsed          int64 // commands, each as it was parsed,
	Batches         int64 // and how often some were parsed at once
	Prefetches      int64 // batches whose keys were fetched into the cache together
	Prefetched      int64 // those keys
	BusyTurns       int64 // turns in which a client was heard
	MaxTurnNs       int64 // ns that the longest of them took
	MaxTurnCommands int64 // commands of that with the most
	LogNs           int64 // for handing changes to the append-only file
	protocolErrors  int64
	ObufKills       int64

	ReplyShrinks, ReplyExpands int64 // of sessions' replyBuffer

	Slow SlowStats // of all commands
}

// turn is what a loop notes of a turn. It is counted inside the gate, when the next one begins.
type turn struct {
	active   bool // it is the present turn, and a client has been heard
	began    int64
	took     int64 // ns
	logging  int64 // ns for handing changes to the append-only file
	commands int64 // Count.Commands at its beginning
	cpu      int64 // ns of CPU that the loop's thread had used by then; 0 without off-cpu-tracking
}

// beginTurn is called when the first client of a turn is heard.
func (l *Loop) beginTurn() {
	c, last := &l.Count, &l.turn
	c.BusyTurns++
	c.MaxTurnNs = max(c.MaxTurnNs, last.took)
	c.MaxTurnCommands = max(c.MaxTurnCommands, c.Commands-last.commands)
	c.LogNs += last.logging
	l.turn = turn{active: true, began: l.Clock.batch, commands: c.Commands}
	if l.Engine.Cfg.OffCpuTracking {
		l.turn.cpu = l.cpuUsed()
	}
}

// AddAOFWriteTime is told how long the loop, outside the gate, has handed changes to the append-only file.
func (l *Loop) AddAOFWriteTime(ns int64) { l.turn.logging += ns }

func newLoop(s *Engine) *Loop {
	l := &Loop{
		Engine:     s,
		Index:      len(s.Loops),
		Worker:     s.Space.NewWorker(),
		Limits:     resp.DefaultLimits(),
		Stats:      make([]RowStats, cmdtable.Count()),
		ErrorStats: map[string]int64{},
	}
	l.Clock = newClock()
	l.mailWakeup = l.onMailWakeup
	l.Ctx.W, l.Ctx.Cfg, l.Ctx.MaySuspend = l.Worker, s.Cfg, command.ForKeys
	l.serving.W, l.serving.Cfg = l.Worker, s.Cfg
	l.Ctx.Shared, l.serving.Shared = s.Shared, s.Shared
	l.loadConfig()
	l.slots = newSlotCounter(s.Cfg)
	return l
}

// loadConfig copies what the loop needs at each command; the gate must be closed.
func (l *Loop) loadConfig() {
	l.Limits.MaxBulkLen = min(int64(l.Engine.Cfg.ProtoMaxBulkLen), entry.MaxLen)
	l.updateTimingMode()
	l.Clock.slowThreshold = l.slowLimit()
	l.sizes = sizeLimitsOf(l.Engine.Cfg)
}

// Post has the loop run f soon; see netpoll.Loop.Post.
func (l *Loop) Post(f func()) bool { return l.Engine.Poll.Loops()[l.Index].Post(f) }

// Enter enters the gate and looks at the clock. It is the first thing that a loop does when it has waited.
func (l *Loop) Enter() {
	l.Worker.Enter()
	l.Worker.Now = l.Clock.start()
	if l.Clock.stale() || l.clockStepped {
		l.clockStepped = false
		l.Clock.Sync(time.Now(), l.Engine.Space.ClockOffset())
		l.Engine.DetectStall(l.Worker)
		l.Worker.Now = l.Clock.start()
	}
}

// Leave accounts for the commands that have run, and leaves the gate.
func (l *Loop) Leave() {
	l.Clock.Flush(l)
	l.Worker.Leave()
}

// Open implements netpoll.Handler.
func (e *Engine) Open(c *netpoll.Conn) {
	l := e.Loops[c.Loop().Index]
	if p, ok := c.UserData.(OutboundHandler); ok {
		l.runInGate(func() { p.Open(c) })
		return
	}
	l.Enter()
	from := c.UserData // of a connection that was not accepted
	sess := newSession(l, c)
	c.UserData = sess
	l.add(sess)
	l.clientMemory.Add(sess.memory)
	switch from := from.(type) {
	case SessionInitializer:
		from.InitSession(sess)
	case listen.CertifiedNames:
		sess.authenticateByCertificate(from)
	}
	l.Leave()
	if e.Log.Enabled(0) || e.Log.Enabled(1) {
		e.Log.Verbosef("Accepted %s", c.RemoteAddr())
	}
}

// Closed implements netpoll.Handler.
func (e *Engine) Closed(c *netpoll.Conn, err error) {
	sess, ok := c.UserData.(*Session)
	if !ok {
		e.Loops[c.Loop().Index].runInGate(c.UserData.(OutboundHandler).Closed)
		return
	}
	l := sess.Loop
	l.Enter()
	sess.unwatch(l.Worker)
	sess.stopWaiting()
	l.detach(sess)
	l.Leave()
	if sess.ScriptSuspended {
		e.Hooks.Scripts.SessionClosed(sess)
	}
	if !sess.Auth.ViaBusPort {
		e.Ports.Left(&c.Info)
	}
	if e.Log.Enabled(1) {
		e.Log.Verbosef("Client closed connection %s: %v", sess.brief(), err)
	}
}

// detach takes a session off the list of clients; a second time is harmless. Its loop calls it inside the gate, other
// threads with the gate closed.
func (l *Loop) detach(s *Session) {
	if s.closed {
		return
	}
	s.closed = true
	if s.Roles.Subscriber != nil {
		s.Roles.Subscriber.Leave()
	}
	s.StopMonitor()
	if s.Roles.Replica != nil {
		s.Roles.Replica.Leave()
	}
	if s.Roles.Tracking != nil {
		s.Roles.Tracking.Leave()
	}
	if s.Roles.Importer != nil {
		s.Roles.Importer.Leave()
	}
	if s.Roles.Tunnel != nil {
		s.Roles.Tunnel.Leave()
	}
	if s.Roles.Master != nil {
		s.Roles.Master.Leave()
	}
	s.endCopy()
	s.setMemory(0, 0)
	l.remove(s)
}

// Data implements netpoll.Handler: it runs every complete command of in.
func (e *Engine) Data(c *netpoll.Conn, in []byte) (consumed int) {
	s, ok := c.UserData.(*Session)
	if !ok {
		return e.Loops[c.Loop().Index].receiveOutbound(c.UserData.(OutboundHandler), in)
	}
	l := s.Loop
	defer l.ReportPanic(s)
	if s.Roles.Tunnel != nil {
		return s.Roles.Tunnel.Receive(in)
	}
	if s.ScriptSuspended {
		if n, listens := e.Hooks.Scripts.Receive(s, in); listens {
			return n
		}
	}
	l.Enter()
	switch {
	case s.closed || e.Lifecycle.Exiting.Load(): // what came after the data was saved would be lost
		consumed = len(in)
	case s.replicates() && e.Conditions.Any(ScriptBusy): // the data stands still; see tick
		s.postpone()
	case s.awaitsWork: // the end of a pause has had all try again that was postponed
		s.postponeAndKeepAlive()
	default:
		if e.Cron.idle.Load() && s.Roles.Master == nil && !s.IsReplica() {
			l.wakeCron = true
		}
		s.countInput(len(in) - c.InputSeen())
		if s.overInputLimit(len(in)) {
			consumed = len(in)
			break
		}
		l.begin(s, in)
		consumed = l.runAll(s, in)
		consumed = l.finish(s, in, consumed)
		if s.Parser.Want() > max(keyspace.PinThreshold, c.InputCap()) {
			s.receiveInPlace(in[consumed:])
		}
		s.updateBufferStats(c, len(in)-consumed)
		c.LowPriority = l.slowRead // most likely the client's next command takes as long
		if !l.slowRead && !s.halted() {
			l.recent.record(s.ID, l.Worker.Now)
		}
		l.evictClients()
	}
	l.Leave()
	return consumed
}

// begin readies the loop for commands of a session.
func (l *Loop) begin(s *Session, in []byte) {
	l.DrainMailbox()
	l.EnforceClientLimits()
	l.pushedBytes, l.slowRead = 0, false
	s.Buffers.Unread, s.Buffers.InputCap, s.Buffers.Backlog = len(in), s.Conn.InputCap(), s.Conn.Unsent()-s.Conn.PinnedBytes()
	if s.queryBuffer.size > 0 {
		s.queryBuffer.record(len(in))
	}
	l.Ctx.Proto, l.Ctx.DB, l.Ctx.User, l.Ctx.Fieldsets = s.Proto, s.DB, s.User, &s.Fieldsets
	l.beginReplies(s, s.Conn.Unsent())
	l.Running = s
	l.Worker.NoTouch, l.Worker.ImportSource = s.noTouch, s.importSource && l.Engine.Importing()
	if s.Roles.Master != nil {
		l.setFromMaster(true)
		s.Roles.Master.Begin()
	}
}

func (l *Loop) beginReplies(s *Session, unsent int) {
	l.Ctx.Buf = s.Conn.Begin()
	l.Ctx.ReplyMax = s.replyMax(unsent)
	l.replyStart = len(l.Ctx.Buf)
}

func (l *Loop) endReplies(s *Session) {
	n := int64(l.Ctx.ReplySize(l.replyStart))
	l.Count.NetOutput += n
	s.traffic.output += n
	if len(l.Ctx.Pinned) != 0 {
		l.sendPinned(s, &l.Ctx)
	}
	s.Conn.End(l.Ctx.Buf)
}

// runAll runs the session's commands, one batch after another, and returns how many bytes of in they take.
func (l *Loop) runAll(s *Session, in []byte) (consumed int) {
	for more := true; more && !s.halted() && !s.yields(); {
		var parsed int
		l.Clock.Flush(l) // the arguments of the group are about to go
		parsed, more = l.parseBatch(s, in[consumed:])
		if n := len(l.batch); n != 0 {
			s.traffic.parsed += int64(n)
			s.traffic.batches++
			l.Count.Parsed += int64(n)
			l.Count.Batches++
		}
		l.prefetch()
		l.BatchOffsets = l.Engine.Changes.Offsets()
		end, loggedOut := l.runBatch(s, in, consumed)
		switch {
		case s.halted():
			consumed = end
		case loggedOut:
			consumed, more = end, true
			l.discardLookahead(s)
		default:
			consumed += parsed
		}
		if l.Worker.Debt.Owed() && !s.halted() {
			l.Worker.Debt.Await(s.awaitWork())
		}
		if await := l.Worker.Backpressure; await != nil && !s.halted() {
			l.Worker.Backpressure = nil
			await(s.awaitWork())
		}
		// by others, maybe: then it would wait a little longer
		if now := l.Engine.Changes.Offsets(); now != l.BatchOffsets {
			s.LastWrite = now
		}
		if s.Conn.HasReceiveBuffer() { // what follows has to lie elsewhere
			if consumed > 0 && consumed < len(in) && !s.halted() && !s.Conn.Paused() {
				s.Conn.ResumeRead()
			}
			break
		}
	}
	return consumed
}

// runBatch runs the commands of the batch, whose input begins at in[base:], until one halts the session or logs it
// out. It returns how much input is consumed then.
func (l *Loop) runBatch(s *Session, in []byte, base int) (consumed int, loggedOut bool) {
	consumed = base
	fast := s.mayUseFastPath()
	for i := range l.batch {
		p := &l.batch[i]
		if fast && s.runFastPath(&l.Ctx, p) {
			consumed = base + p.end
			if !l.shouldFlush() {
				continue
			}
		} else {
			l.KeepGate = i+1 < len(l.batch) && l.batch[i+1].row != nil && runsScript(l.batch[i+1].row)
			s.execute(&l.Ctx, p)
			halted := s.halted()
			if l.Worker.GateClosed() && (!l.KeepGate || halted) {
				l.Worker.OpenGate()
			}
			if s.postponed {
				return consumed, false
			}
			consumed = base + p.end
			fast = s.mayUseFastPath()
			loggedOut = p.row == ResetRow && s.needsAuth()
		}
		if s.Roles.Master != nil {
			s.Roles.Master.Applied(in, consumed)
		}
		if l.shouldFlush() {
			l.endReplies(s)
			s.overOutputLimit(s.Conn.Unsent())
			l.beginReplies(s, s.Conn.Unsent())
		}
		if loggedOut || s.halted() {
			if l.Worker.GateClosed() { // kept for the next script
				l.Worker.OpenGate()
			}
			return consumed, loggedOut
		}
	}
	return consumed, false
}

// finish ends what begin has begun, and returns how much input is consumed in the end.
func (l *Loop) finish(s *Session, in []byte, consumed int) int {
	if s.Roles.Master != nil {
		s.Roles.Master.Applied(in, consumed)
		l.setFromMaster(false)
	}
	if l.badInput != nil && !s.halted() {
		s.protocolError(l.badInput, in[consumed:])
		consumed = len(in)
	}
	l.Running = nil
	l.endReplies(s)
	l.EnforceClientLimits()
	return consumed
}

// setFromMaster switches the loop to the rules for the master's commands (they are never refused and never block), or
// back to those for clients.
func (l *Loop) setFromMaster(on bool) {
	l.Worker.FromMaster, l.Ctx.MustObey = on, on
	l.Ctx.SetMayBlock(!on)
}

// halted says that the session runs no further command for now: it is about to end, or has to wait.
func (s *Session) halted() bool {
	return s.Closing || s.postponed || s.awaitsWork || s.ScriptSuspended || s.Blocked != nil || s.Roles.Tunnel != nil
}

// yields says that the session has to leave the rest of its commands to the loop's next turn: there is much to send
// first.
func (s *Session) yields() bool {
	if s.Loop.pushedBytes < maxPushPerTurn {
		return false
	}
	if !s.Conn.Paused() { // else the rest is offered at the end of the pause
		s.Conn.ResumeRead()
	}
	return true
}

// flushBytes is how much reply is collected before output limits are looked at again.
const flushBytes = 256 << 10

// shouldFlush says that the open replies should go to the connection: they are long, or refer to strings in the
// keyspace.
func (l *Loop) shouldFlush() bool {
	return len(l.Ctx.Buf)-l.replyStart > flushBytes || len(l.Ctx.Pinned) != 0
}

// Flush implements netpoll.Handler: it ends a turn, before replies leave.
func (e *Engine) Flush(nl *netpoll.Loop) {
	l := e.Loops[nl.Index]
	for _, do := range e.Hooks.EndOfTurn {
		do(l)
	}
	if l.turn.active {
		l.turn.active, l.turn.took = false, l.Clock.Now()-l.turn.began
		if l.turn.took >= int64(stallThreshold) {
			l.confirmReplies()
		}
	}
}

// Tick implements netpoll.Handler: the loop's cron.
func (e *Engine) Tick(nl *netpoll.Loop, now time.Time) (mayIdle bool) {
	l := e.Loops[nl.Index]
	l.heartbeat.Store(now.UnixNano())
	if e.Debug.PauseCron.Load() {
		return false
	}
	for _, do := range e.Hooks.ticks {
		do(l)
	}
	l.Enter()
	mayIdle = len(e.Hooks.ticks) == 0 && !e.Conditions.Any(postponing)
	for i := len(l.Sessions) - 1; i >= 0; i-- {
		s := l.Sessions[i]
		s.tick()
		mayIdle = mayIdle && s.Buffers.Unsent == 0
	}
	l.publish()
	l.shrinkArgv()
	l.expireHotKeySearch()
	l.evictClients()
	if !e.Conditions.Any(ScriptBusy) {
		l.expirePause()
	}
	l.Leave()
	l.mayIdle.Store(mayIdle)
	if l.wakeCron { // not at once: a client waits for the reply
		l.wakeCron = false
		e.Cron.Wake()
	}
	return mayIdle
}
