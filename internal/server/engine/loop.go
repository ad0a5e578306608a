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
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/readahead"
	"vermilion/internal/storage/entry"
)

// Loop is the engine's state for one event loop. Its fields belong to the loop's goroutine; see the package comment.
type Loop struct {
	Engine   *Engine
	Index    int
	Worker   *keyspace.Worker
	Ctx      command.Ctx
	Sessions []*Session
	Limits   resp.Limits
	refs     []cmdtable.KeyRef

	sessionsByID map[int64]*Session // an index of Sessions
	remotePorts  []uint16           // the peer port of each element of Sessions; scanning it causes few cache misses
	// restsSince has the last tick of each of Sessions in Unix ms, or 0 if input, output or a postponed command needs
	// the next one. In a field of Session, it would cost each tick a cache miss per idle client.
	restsSince []int64

	batch        []ParsedCommand   // see parseBatch
	input        []byte            // the session's input from the start of the batch on
	planner      readahead.Planner // see Session.readAhead
	keys         []keyspace.Key    // the hashed keys of the batch; see prefetch
	hashVersion  int64             // the value of keyspace.Space.OverrideVersion when the keys were hashed; see rehash
	Argv         [][]byte          // the arguments of the batch
	peakArgs     int               // the largest len(Argv) since the last tick
	BatchOffsets changelog.Offsets // the AOF and replication offsets before the batch
	badInput     error
	waited       pastWaits // of the first command of the batch
	// Slot is the hash slot of the current command. It is -1 if the command has no keys; see also SlotUnchecked.
	Slot   int
	queued []keyspace.Key // scratch for the keys of a transaction

	replyStart int // offset in Ctx.Buf of the first reply byte that is not yet in the output statistics
	pinCount   int // number of values that the loop's sessions have pinned for zero-copy replies
	// offset in Ctx.Buf of the current reply; CLIENT REPLY OFF or SKIP discards the bytes from here on
	ReplyMark  int
	spareMulti *transaction // reused by the next MULTI; may be nil

	// Publish/subscribe and MONITOR.
	monitors    []*Session
	box         mailbox
	mailWakeup  func()
	Running     *Session       // the session whose commands are running, or nil
	Deferred    *DeferredReply // set if the current command has deferred its reply
	PendingPush []byte         // out-of-band messages for the Running session, held until its reply is complete
	overLimit   []*Session     // see EnforceClientLimits
	pushedBytes int            // bytes pushed to sessions; see maxPushPerTurn
	line        []byte         // scratch for a MONITOR line

	justDeferred bool // the running handler has called DeferReply; read and cleared only by auditCommand

	// Blocked commands.
	serving  command.Ctx // the context for serving a blocked command, which may belong to another loop
	Served   *Blocked    // the blocked command that is being served, or nil
	timeouts timeouts

	servingScope *keyspace.Scope // the ACL scope of Served; only in the invariants build

	// State of the current command.
	OverMaxmemory   bool // memory use is over maxmemory
	checkCapacity   bool // the command needs the check in stripe_capacity.go
	PushBeforeReply bool // messages for the Running session go before its next reply; set only between replies

	budget    memoryBudget // see memory_budget.go
	sweptFor  int64        // Worker.Allocated after the last catchUpCompression
	holds     replyHolds   // see hold.go
	receivers receivers
	receipts  receiptWriter // see relayed_receipt.go

	// Scripts.
	ScriptCaller *command.Ctx // the context of the command whose script is running, or nil
	// the next command also runs a script, so keep holding the gate exclusively
	KeepGate        bool
	scriptNeedsGate bool // the script was rolled back, and must run again with the gate held exclusively

	Clock        clock
	clockStepped bool // the system clock has jumped; written with the gate held exclusively
	sizes        sizeLimits

	slots    *slotCounter       // nil unless per-slot statistics are enabled
	hot      *hotkeys.Tally     // nil unless a HOTKEYS run is active
	hotBytes int64              // request and reply size of the latest command
	hotNames [][]byte           // scratch for the key names in countHot
	keyUses  *hotkeys.RateTally // nil unless key accesses are counted

	Stats      []RowStats
	ErrorStats map[string]int64 // INFO errorstats, by error code
	Count      LoopCounters
	turn       turn

	clientMemory   atomic.Int64  // bytes used by the loop's sessions and their buffers
	noEvictMemory  atomic.Int64  // the part of clientMemory that CLIENT NO-EVICT exempts
	extraMemory    atomic.Int64  // the part of clientMemory that used_memory leaves out; see the type extraMemory
	retainedMemory atomic.Int64  // the part of extraMemory that consists of deleted values
	buffersChecked int64         // the lowest size of all buffers since checkBuffers last acted
	heartbeat      atomic.Int64  // time of the last tick in Unix ns, for the watchdog
	mayIdle        atomic.Bool   // the result of the last Tick
	slowRead       bool          // the last command was a read that took slowReadNs or more
	recent         recentClients // the latest clients whose last command was not a slow read
	wakeCron       bool          // a client sent input while the cron was idle; the next tick wakes the cron

	published        publishedCounters
	publishedChanges atomic.Int64 // see RecentChanges
}

// LoopCounters are one loop's share of the counters in INFO stats.
type LoopCounters struct {
	Commands          int64
	CommandNs         int64 // total duration of the commands
	NetInput          int64
	NetOutput         int64
	ReplOutput        int64 // bytes sent to replicas, which NetOutput excludes
	Errors            int64
	Reads             int64
	Parsed            int64 // commands parsed
	Batches           int64 // batches parsed
	Prefetches        int64 // batches whose keys were prefetched
	Prefetched        int64 // keys prefetched
	BusyTurns         int64 // turns (event loop iterations) with client input
	MaxTurnNs         int64 // duration of the longest turn
	MaxTurnCommands   int64 // the most commands in one turn
	AOFWriteNs        int64 // time spent writing to the AOF
	protocolErrors    int64
	OutputBufferKills int64

	ReplyShrinks, ReplyExpands int64 // resizes of a session's replyBuffer

	Slow SlowStats // over all commands
}

// turn holds the measurements of one turn (event loop iteration). A turn ends outside the gate, where the counters may
// not be changed, so the measurements are added to the counters at the start of the next turn.
type turn struct {
	active     bool // the turn is in progress and has had client input
	began      int64
	took       int64 // ns
	aofWriteNs int64 // ns spent writing to the AOF
	commands   int64 // Count.Commands at the start of the turn
	cpu        int64 // the thread's CPU time at the start of the turn, in ns; 0 if off-cpu-tracking is disabled
}

// beginTurn is called on the first client input of a turn.
func (l *Loop) beginTurn() {
	c, last := &l.Count, &l.turn
	c.BusyTurns++
	c.MaxTurnNs = max(c.MaxTurnNs, last.took)
	c.MaxTurnCommands = max(c.MaxTurnCommands, c.Commands-last.commands)
	c.AOFWriteNs += last.aofWriteNs
	l.turn = turn{active: true, began: l.Clock.batch, commands: c.Commands}
	if l.Engine.Cfg.OffCpuTracking {
		l.turn.cpu = l.cpuUsed()
	}
}

// AddAOFWriteTime records that the loop has spent ns nanoseconds writing to the AOF. It may be called outside the gate.
func (l *Loop) AddAOFWriteTime(ns int64) { l.turn.aofWriteNs += ns }

func newLoop(s *Engine) *Loop {
	l := &Loop{
		Engine:     s,
		Index:      len(s.Loops),
		Worker:     s.Space.NewWorker(),
		Limits:     resp.DefaultLimits(),
		Stats:      make([]RowStats, cmdtable.Count()),
		ErrorStats: map[string]int64{},

		sessionsByID: map[int64]*Session{},
	}
	l.Clock = newClock(l.Engine.Space.ClockOffset())
	l.mailWakeup, l.planner = l.onMailWakeup, s.NewPlanner(l.Worker)
	l.receipts.init(l)
	l.Ctx.W = l.Worker
	l.Ctx.Cfg = s.Cfg
	l.Ctx.MaySuspend = command.ForKeys
	l.serving.W, l.serving.Cfg = l.Worker, s.Cfg
	l.Ctx.Shared, l.serving.Shared = s.Shared, s.Shared
	l.loadConfig()
	l.slots = newSlotCounter(s.Cfg)
	return l
}

// loadConfig caches the parameters that the loop needs for every command. The gate must be held exclusively.
func (l *Loop) loadConfig() {
	l.Limits.MaxBulkLen = min(int64(l.Engine.Cfg.ProtoMaxBulkLen), entry.MaxLen)
	l.updateTimingMode()
	l.Clock.slowThreshold = l.slowLimit()
	l.sizes = sizeLimitsOf(l.Engine.Cfg)
}

// Post schedules f to run on the loop; see netpoll.Loop.Post.
func (l *Loop) Post(f func()) bool { return l.Engine.Poll.Loops()[l.Index].Post(f) }

// Enter enters the gate, updates the current time and checks for a process stall. A loop must call Enter before
// anything else whenever it wakes up.
func (l *Loop) Enter() {
	l.Worker.Enter()
	l.Worker.AdvanceTime(l.Clock.start())
	if l.Clock.needsSync() || l.clockStepped {
		l.clockStepped = false
		l.Clock.Sync(time.Now(), l.Engine.Space.ClockOffset())
		l.Engine.DetectStall(l.Worker)
		l.Worker.AdvanceTime(l.Clock.start())
	}
}

// Leave updates the statistics of the commands that have run and leaves the gate.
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
	if link, ok := c.UserData.(LinkHandler); ok {
		link.OpenLink(c)
		return
	}
	l.Enter()
	userData := c.UserData // set for an outgoing connection, or by the TLS handshake
	sess := newSession(l, c)
	c.UserData = sess
	sess.watchHangups()
	l.add(sess)
	switch userData := userData.(type) {
	case SessionInitializer:
		userData.InitSession(sess)
	case listen.CertifiedNames:
		sess.authenticateByCertificate(userData)
	}
	sess.trackAuth()
	sess.CountMemory()
	l.Leave()
	if e.Log.Enabled(0) || e.Log.Enabled(1) {
		e.Log.Verbosef("Accepted %s", c.RemoteAddr())
	}
}

// Closed implements netpoll.Handler.
func (e *Engine) Closed(c *netpoll.Conn, err error) {
	if link, ok := c.UserData.(LinkHandler); ok {
		link.LinkClosed()
		return
	}
	sess, ok := c.UserData.(*Session)
	if !ok {
		e.Loops[c.Loop().Index].runInGate(c.UserData.(OutboundHandler).Closed)
		return
	}
	l := sess.Loop
	l.Enter()
	sess.unwatch(l.Worker)
	sess.stopWaiting()
	if !sess.IsClosed() {
		sess.hungUp = !netpoll.IsUnreachable(err)
	}
	l.detach(sess)
	l.Leave()
	if sess.ScriptSuspended {
		e.Hooks.Scripts.SessionClosed(sess)
	}
	if !sess.Auth.ViaBusPort {
		e.Ports.Release(&c.Info)
	}
	if e.Log.Enabled(1) {
		e.Log.Verbosef("Client closed connection %s: %v", sess.logName(), err)
	}
}

// detach removes a session from the list of clients and detaches its roles. It is idempotent. It is called on the
// session's loop inside the gate, or with the gate held exclusively.
func (l *Loop) detach(s *Session) {
	if s.IsClosed() {
		return
	}
	s.closed.Store(true)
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
		s.Roles.Master.link.Leave()
	}
	s.endCopy()
	s.releaseValues()
	s.order.End()
	s.account.Attach(s.account.Account)
	s.setMemory(0, extraMemory{})
	l.remove(s)
}

// Data implements netpoll.Handler. It runs all complete commands in the input.
func (e *Engine) Data(c *netpoll.Conn, in []byte) (consumed int) {
	s, ok := c.UserData.(*Session)
	if !ok {
		if link, ok := c.UserData.(LinkHandler); ok {
			return link.LinkData(in)
		}
		return e.Loops[c.Loop().Index].receiveOutbound(c.UserData.(OutboundHandler), in)
	}
	l := s.Loop
	defer l.ReportPanic(s)
	if s.Roles.Tunnel != nil {
		return s.Roles.Tunnel.Receive(in)
	}
	if s.ScriptSuspended {
		if n, handled := e.Hooks.Scripts.Receive(s, in); handled {
			return n
		}
	}
	l.Enter()
	switch {
	case s.IsClosed() || e.Lifecycle.Exiting.Load():
		// discard the input; during shutdown, writes after the final save would be lost
		consumed = len(in)
	case s.waiting != notWaiting: // the connection was resumed for an earlier wait
		s.Wait(s.waiting)
	case s.isReplicationSource() && e.Conditions.Any(ScriptBusy):
		// A suspended script must finish before replicated commands are applied. Session.tick resumes this session
		// later.
		s.Wait(forState)
	default:
		if e.Cron.idle.Load() && s.Roles.Master == nil && !s.IsReplica() {
			l.wakeCron = true
		}
		traffic := s.traffic.input + s.traffic.output
		s.countInput(len(in) - c.InputSeen())
		if s.overInputLimit(len(in)) {
			consumed = len(in)
			break
		}
		if c.DropAbandoned && !c.MayRun() {
			break
		}
		l.begin(s, in)
		consumed = l.runAll(s, in)
		consumed = l.finish(s, in, consumed)
		if s.account.HasShare() {
			s.payShare(s.traffic.input + s.traffic.output - traffic)
		}
		l.admitInput(s, in[consumed:], consumed != 0)
		s.keepOrder(len(in) - consumed)
		l.input = nil
		s.updateBufferStats(c, len(in)-consumed)
		l.admitWaiting()
		// after a slow read, the client's next command is probably slow too, so serve it last
		c.LowPriority = l.slowRead || s.account.HasShare()
		if !l.slowRead && !s.halted() {
			l.recent.record(s.ID, l.Worker.Now)
		}
		l.evictClients()
		if s.Buffers.InputCap >= largeRequestBytes && e.Conditions.Any(HasMemoryLimit) {
			l.checkBuffers()
		}
	}
	l.Leave()
	return consumed
}

// begin prepares the loop to run the commands of a session.
func (l *Loop) begin(s *Session, in []byte) {
	l.DrainMailbox()
	l.EnforceClientLimits()
	l.Worker.TakeDependency() // the session does not depend on what the loop has done before
	l.pushedBytes, l.slowRead = 0, false
	s.settleAcks()
	s.Buffers.Unread, s.Buffers.InputCap = len(in), s.Conn.InputCap()
	s.Buffers.Backlog = s.Conn.Unsent() - s.Conn.PinnedBytes()
	if s.queryBuffer.size > 0 {
		s.queryBuffer.record(len(in))
	}
	l.Ctx.Proto = s.Proto
	l.Ctx.DB = s.DB
	l.Ctx.User = s.User
	l.Ctx.Fieldsets = &s.Fieldsets
	if s.relayed != nil {
		s.relayed.dropAcknowledged()
	}
	l.beginReplies(s, s.Conn.Unsent())
	l.Running = s
	l.Worker.TimesWaits = s.Conn.DropAbandoned && !s.isReplicationSource()
	l.Worker.NoTouch, l.Worker.ImportSource = s.noTouch, s.importSource && l.Engine.Importing()
	if s.Roles.Master != nil {
		l.setFromMaster(true)
		l.Ctx.FromRaftLog = s.Roles.Master.origin == FromRaftLog
		l.Ctx.FromRedis812 = s.Roles.Master.fromRedis812
		s.Roles.Master.begin()
	}
}

func (l *Loop) beginReplies(s *Session, unsent int) {
	l.Ctx.Buf = s.Conn.Begin()
	l.Ctx.ReplyMax = s.replyMax(unsent)
	l.replyStart = len(l.Ctx.Buf)
	if s.relayed != nil {
		s.relayed.bufMark = 0
	}
}

func (l *Loop) endReplies(s *Session) {
	n := int64(l.Ctx.ReplySize(l.replyStart))
	l.Count.NetOutput += n
	s.account.On(l.Index).Output += n
	s.traffic.output += n
	if len(l.Ctx.Pinned) != 0 {
		l.sendPinned(s, &l.Ctx)
	}
	dependency := max(l.Worker.TakeDependency(), s.unanswered)
	if s.relayed == nil {
		s.Conn.EndAt(l.Ctx.Buf, dependency)
	} else {
		s.endRelayedReplies(l.Ctx.Buf, dependency)
	}
	s.unanswered = 0
	if n == 0 {
		s.unanswered = dependency
	}
}

// runAll runs the session's commands batch by batch and returns the number of bytes consumed.
func (l *Loop) runAll(s *Session, in []byte) (consumed int) {
	for more := true; more && !s.halted() && !s.mustYield(); {
		var parsed int
		l.Clock.Flush(l) // end the timing group, whose arguments parseBatch will overwrite
		l.input = in[consumed:]
		parsed, more = l.parseBatch(s, l.input)
		if n := len(l.batch); n != 0 {
			s.traffic.parsed += int64(n)
			s.traffic.batches++
			l.Count.Parsed += int64(n)
			l.Count.Batches++
		}
		l.prefetch()
		l.BatchOffsets = l.Engine.Changes.Offsets()
		dirty := l.Worker.Dirty
		l.waited, s.waited = s.waited, pastWaits{}
		end, loggedOut := l.runBatch(s, in, consumed)
		if s.preauth != nil || !s.account.HasPlace() {
			s.trackAuth()
		}
		l.Worker.Commit()
		l.catchUpCompression(s.isReplicationSource())
		switch {
		case s.halted():
			consumed = end
		case loggedOut:
			consumed, more = end, true
			l.discardLookahead(s)
		default:
			consumed += parsed
		}
		if s.values != nil && !s.ScriptSuspended { // such a script holds the gate
			s.values.Advance(&l.planner, len(l.input)-len(in[consumed:]), in[consumed:])
		}
		if !s.halted() {
			l.applyBackpressure(s, l.Worker.Dirty != dirty)
		}
		// Record the offsets for WAIT. They may have advanced only because another loop wrote, which is harmless: WAIT
		// then waits a little longer than necessary.
		if now := l.Engine.Changes.Offsets(); now != l.BatchOffsets {
			s.RecordWrite(now, l.Worker.Dirty != dirty)
		}
		// The input is in the one-command buffer of receiveInPlace. The next command must be read into the ordinary
		// buffer.
		if s.Conn.HasReceiveBuffer() {
			if consumed > 0 && consumed < len(in) && !s.halted() && !s.Conn.Paused() {
				s.Conn.ResumeRead()
			}
			break
		}
	}
	return consumed
}

// applyBackpressure pauses the session after a batch if background work cannot keep up with its writes.
func (l *Loop) applyBackpressure(s *Session, wrote bool) {
	switch w := l.Worker; {
	case w.Debt.Owed():
		w.Debt.Await(s.await(forWork))
	case w.Backpressure != nil:
		w.Backpressure(s.await(forWork))
		w.Backpressure = nil
	case wrote && w.Space().SnapshotOverloaded(l.Engine.snapshotBudget):
		w.Space().AwaitSnapshot(l.Engine.snapshotBudget(), s.await(forWork))
	case wrote && l.Engine.journalIsBehind():
		l.Engine.Changes.JournalWriter().WhenCaughtUp(s.await(forWork))
	default:
		s.pauseForOutput()
	}
}

// runBatch runs the batch, whose input starts at in[base:], until a command halts the session or logs it out. It
// returns the input offset after the last command that ran.
func (l *Loop) runBatch(s *Session, in []byte, base int) (consumed int, loggedOut bool) {
	consumed = base
	l.Engine.checkLease()
	fast := s.mayUseFastPath()
	for i := range l.batch {
		p := &l.batch[i]
		if s.relayed != nil && !s.beginRelayed(p, base+p.end) {
			if l.Worker.GateClosed() {
				l.Worker.OpenGate()
			}
			return consumed, false
		}
		if fast && s.runFastPath(&l.Ctx, p) {
			consumed = base + p.end
			if !l.shouldFlush() {
				continue
			}
		} else if s.IsPostponed() {
			return consumed, false
		} else {
			l.KeepGate = i+1 < len(l.batch) && l.batch[i+1].row != nil && runsScript(l.batch[i+1].row)
			account := s.account.Account
			s.execute(&l.Ctx, p)
			halted := s.halted()
			if l.Worker.GateClosed() && (!l.KeepGate || halted) {
				l.Worker.OpenGate()
			}
			if s.IsPostponed() {
				return consumed, false
			}
			consumed = base + p.end
			if s.account.Account != account {
				l.splitTraffic(s, account, len(in)-max(consumed, s.Conn.InputSeen()))
			}
			fast = s.mayUseFastPath()
			loggedOut = p.row == ResetRow && s.needsAuth()
		}
		if s.Roles.Master != nil {
			s.Roles.Master.applied(in, consumed)
		}
		if l.shouldFlush() {
			l.endReplies(s)
			s.overOutputLimit(s.Conn.Unsent())
			s.Buffers.Backlog = s.Conn.Unsent() - s.Conn.PinnedBytes()
			s.pauseForOutput()
			l.beginReplies(s, s.Conn.Unsent())
		}
		if loggedOut || s.halted() {
			if l.Worker.GateClosed() { // the gate was being held for the next script, which will not run now
				l.Worker.OpenGate()
			}
			return consumed, loggedOut
		}
	}
	return consumed, false
}

// finish reverses the setup done by Loop.begin, reports any protocol error, and returns the final number of bytes
// consumed.
func (l *Loop) finish(s *Session, in []byte, consumed int) int {
	if s.Roles.Master != nil {
		s.Roles.Master.applied(in, consumed)
		s.Roles.Master.link.Applied()
		l.setFromMaster(false)
	}
	if l.badInput != nil && !s.halted() {
		s.protocolError(l.badInput, in[consumed:])
		consumed = len(in)
	}
	s.releaseValues()
	l.Running = nil
	l.Worker.TimesWaits, l.Worker.Waited = false, 0
	if r := s.relayed; r != nil {
		r.consumed += int64(consumed)
		r.end = r.consumed // the last command may have been postponed
	}
	l.endReplies(s)
	l.EnforceClientLimits()
	return consumed
}

// setFromMaster enables or disables the rules for commands from a master, which are never refused and never block.
func (l *Loop) setFromMaster(on bool) {
	l.Worker.FromMaster, l.Ctx.MustObey = on, on
	l.Ctx.FromRaftLog = false
	l.Ctx.FromRedis812 = false
	l.Ctx.SetMayBlock(!on)
}

// mustYield reports whether the session must leave its remaining commands for the next turn. That happens when its
// commands have pushed a lot of output to other clients, which should be sent first.
func (s *Session) mustYield() bool {
	if s.Loop.pushedBytes < maxPushPerTurn {
		return false
	}
	// Have the remaining input delivered again. For a paused connection, that happens anyway when it resumes.
	if !s.Conn.Paused() {
		s.Conn.ResumeRead()
	}
	return true
}

// flushBytes is the amount of reply data after which the output limits are checked.
const flushBytes = 256 << 10

// shouldFlush reports whether the collected replies should be passed to the connection now, because they are large or
// have pinned buffers.
func (l *Loop) shouldFlush() bool {
	return len(l.Ctx.Buf)-l.replyStart > flushBytes || len(l.Ctx.Pinned) != 0
}

// Flush implements netpoll.Handler. It is called at the end of a turn, before the replies are written.
func (e *Engine) Flush(nl *netpoll.Loop) {
	l := e.Loops[nl.Index]
	for _, do := range e.Hooks.EndOfTurn {
		do(l)
	}
	if l.turn.active {
		l.turn.active, l.turn.took = false, l.Clock.Now()-l.turn.began
		if l.turn.took >= int64(stallThreshold) {
			l.confirmReplies(l.turn.began)
		}
	}
	l.updateHolds(nl)
}

// Tick implements netpoll.Handler. It does the loop's periodic work, like clientsCron in Redis.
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
	mayIdle = len(e.Hooks.ticks) == 0 && !e.Conditions.Any(postponingConditions)
	restMs := len(l.Sessions) // for a session that has nothing to do, so that a loop visits 1,000 of them per second
	if e.Cfg.Timeout != 0 {
		restMs = min(restMs, 1000) // as in Redis
	}
	for i := len(l.Sessions) - 1; i >= 0; i-- {
		if uint64(l.Worker.Now-l.restsSince[i]) >= uint64(restMs) {
			s := l.Sessions[i]
			s.tick()
			mayIdle = mayIdle && s.Buffers.Unsent == 0
		}
	}
	l.publish()
	l.shrinkArgv()
	l.expireHotKeysSession()
	l.evictClients()
	l.limitClients()
	l.admitWaiting()
	mayIdle = mayIdle && len(l.receivers.waiting) == 0
	if !e.Conditions.Any(ScriptBusy) {
		l.expirePause()
	}
	l.Leave()
	l.mayIdle.Store(mayIdle)
	if l.wakeCron { // done here rather than when the input arrived, so that it does not delay a reply
		l.wakeCron = false
		e.Cron.Wake()
	}
	return mayIdle
}
