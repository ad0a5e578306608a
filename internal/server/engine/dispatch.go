package engine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
)

var replconfRow = cmdtable.Lookup([]byte("replconf"))

// execute runs one command of the session, with all admission checks, and appends its reply to c.Buf.
func (s *Session) execute(c *command.Ctx, p *ParsedCommand) {
	if s.account.HasShare() && s.awaitsShare(p) {
		return
	}
	l := s.Loop
	isReplica := s.Class == config.ClientReplica
	l.ReplyMark = len(c.Buf)
	l.ChargeNoSlot()
	c.Reset()
	c.Args = l.Argv[p.from:p.to:p.to]
	s.setZeroCopy(c)
	if p.row == nil && s.isReplicationSource() {
		p.row = l.Engine.LookupLogged(s.Origin(), c.Args[0])
	}
	if s.Roles.Master != nil && s.Roles.Master.intercept(c, p.row) {
		return
	}
	row := l.resolve(s, c, p.row)
	if row != nil {
		effective := row
		if runsScript(row) {
			effective = l.Engine.Hooks.Scripts.EffectiveRow(l, row, c.Args)
		}
		if l.Engine.Conditions.Any(IsLoading|NotLeader|LogFull|leaseLapsed|AwaitsReplicas) &&
			(s.awaitsLoading(effective) || s.awaitsGroup(effective) || s.awaitsReplicas(effective)) {
			s.waitForState()
			return
		} else if text := s.refuse(c, effective, p); s.awaitsDecision(text) {
			s.waitForState()
			return
		} else if text != "" {
			l.Stats[row.ID].Rejected++
			s.reject(c, row, text)
		} else if s.IsClosed() { // the client was evicted to free memory
			return
		} else if l.Engine.Conditions.Any(pausingConditions) && s.awaitsPause(effective) {
			return
		} else if row.Flags&cmdtable.MayPostpone != 0 && l.Engine.Hooks.MustPostpone(row, c.Args) {
			s.waitForState()
			return
		} else if s.awaitsOrder(effective, p) || (l.Engine.Hooks.Tier != nil && s.awaitsTier(c, effective, p)) {
			return
		} else if s.multi != nil && isQueuedInMulti(row) {
			if l.slots != nil {
				l.beginSlotStats(s, c)
			}
			s.enqueue(c, row, effective.Flags)
		} else if s.mayRunScript(row) {
			if !s.callScript(c, row, p) {
				return
			}
		} else if s.importsData(row) {
			l.callImported(s, c, row, p)
		} else if row == migrateRow {
			l.callMigrate(s, c, row, p)
		} else {
			l.Call(s, c, row, p)
		}
		if s.IsPostponed() { // for example, a pause has begun in closeGate; the command will run again
			return
		}
	}
	if isReplica && len(c.Buf) != l.ReplyMark {
		s.Roles.Replica.UnexpectedReply(c)
	}
	if l.slots != nil {
		l.endSlotStats(s, c, p.Size)
	}
	s.AfterCommand(c)
}

// runsScript reports whether the command runs a script or function.
func runsScript(row *cmdtable.Row) bool {
	return row.Cats&cmdtable.CatScripting != 0 && row.Parent == nil && row.Sub == nil
}

// mayRunScript reports whether the command may run a script, directly or through other commands.
func (s *Session) mayRunScript(row *cmdtable.Row) bool {
	// DEBUG LOADAOF may replay scripts
	return runsScript(row) || (row == ExecRow && s.multi != nil && s.multi.runsScript) || row == debugRow
}

var debugRow = cmdtable.Lookup([]byte("debug"))

// callScript is like Loop.Call, for a command that may run a script. If possible, the script runs under the locks of
// its keys. Otherwise, or if that attempt is abandoned, it runs with the gate held exclusively. callScript returns
// false if the script is suspended or has to wait for a copy.
func (s *Session) callScript(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) (done bool) {
	l, scripts := s.Loop, s.Loop.Engine.Hooks.Scripts
	p.sharesGate = runsScript(row) && scripts.SharesGate(s, row, c.Args)
	if p.sharesGate {
		l.scriptNeedsGate = false
		l.Call(s, c, row, p)
		if !l.scriptNeedsGate {
			return true
		}
	}
	if l.Engine.Conditions.Any(IsCopying) && s.postponeScriptForCopy(c, row) {
		return false
	}
	return scripts.Run(s, c, row)
}

// AfterCommand does the bookkeeping that follows every command, whether it ran or was refused.
func (s *Session) AfterCommand(c *command.Ctx) {
	l := s.Loop
	if c.Errors != 0 {
		l.CountErrors(c)
		if s.Roles.Master != nil {
			s.Roles.Master.link.Failed(c, s.lastRow)
		}
		if s.Roles.Importer != nil && s.failureBreaksImport(s.lastRow) {
			s.Roles.Importer.Failed(c.LastError)
		}
	}
	if s.Settings.Replies != ReplyOn || s.Roles.Master != nil {
		s.mute(c, l.ReplyMark)
	}
	if s.Roles.Tracking != nil {
		s.Roles.Tracking.Replied()
	}
	if l.Engine.Conditions.Any(IsCopying) {
		s.endCopy()
	}
	s.offloaded = nil
	if s.Settings.Asking && s.multi == nil && s.lastRow != askingRow {
		s.Settings.Asking = false
	}
	s.appendPendingPush(c)
}

// appendPendingPush appends, after the command's reply, any push messages that the command sent to its own session.
func (s *Session) appendPendingPush(c *command.Ctx) {
	if l := s.Loop; len(l.PendingPush) != 0 {
		if b := s.Blocked; b != nil && b.hasRun {
			b.pushes = append(b.pushes, l.PendingPush...)
		} else {
			c.Buf = append(c.Buf, l.PendingPush...)
		}
		l.PendingPush = l.PendingPush[:0]
	}
}

// mute discards the part of c.Buf that starts at offset mark, and advances the state of CLIENT REPLY SKIP.
func (s *Session) mute(c *command.Ctx, mark int) {
	c.Buf = c.Buf[:mark]
	s.Settings.Replies = s.Settings.Replies.next()
}

// resolve returns the command table entry (row) of the command or subcommand in c.Args, and checks its arity. The row
// argument is the entry for c.Args[0], or nil if there is none. On failure, resolve replies with an error and returns
// nil.
func (l *Loop) resolve(s *Session, c *command.Ctx, row *cmdtable.Row) *cmdtable.Row {
	s.lastRow = nil
	if row == nil {
		l.rejectUnknown(s, c)
		return nil
	}
	if row.Sub != nil && len(c.Args) > 1 {
		sub := row.LookupSub(c.Args[1])
		if sub == nil || !l.Engine.bound[sub.ID] || !s.hasCommand(sub) {
			if !l.Engine.Implements(row) || !s.hasCommand(row) {
				l.rejectUnknown(s, c)
				return nil
			}
			s.rejectMalformed(c, nil, "ERR unknown subcommand '"+command.ErrorArg(c.Args[1], 128)+"'. Try "+
				c.CalledAs()+" HELP.")
			return nil
		}
		row = sub
	} else if !l.Engine.Implements(row) || !s.hasCommand(row) {
		l.rejectUnknown(s, c)
		return nil
	}
	if s.via == SentinelPort && row.Flags&cmdtable.Admin != 0 {
		s.Conn.NeverHold = false // the command may read or change the group's users, which are in the log
	}
	s.lastRow = row
	if !row.Accepts(c.Args) {
		l.Stats[row.ID].Rejected++
		s.rejectMalformed(c, row, "ERR wrong number of arguments for '"+row.FullName()+"' command")
		return nil
	}
	c.Row = row
	return row
}

// Implements reports whether a top-level command, or any of its subcommands, has a handler.
func (e *Engine) Implements(row *cmdtable.Row) bool {
	if e.bound[row.ID] {
		return true
	}
	for _, sub := range row.Sub {
		if e.bound[sub.ID] {
			return true
		}
	}
	return false
}

func (l *Loop) rejectUnknown(s *Session, c *command.Ctx) {
	if command.EqualFold(c.Args[0], "host:") || command.EqualFold(c.Args[0], "post") {
		l.Engine.Log.Warningf("Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: " +
			"commands to Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to " +
			"compromise your Redis instance. Connection aborted.")
		s.Kill(ErrKilled)
		return
	}
	const limit = 128
	b := append([]byte("ERR unknown command '"), command.ErrorArg(c.Args[0], limit)...)
	b = append(b, '\'')
	if len(c.Args) > 1 || l.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		b = append(b, ", with args beginning with: "...)
	}
	for shown, i := 0, 1; i < len(c.Args) && shown < limit; i++ {
		a := command.ErrorArg(c.Args[i], limit-shown)
		b = append(append(append(b, '\''), a...), "' "...)
		shown += len(a) + 3
	}
	s.rejectMalformed(c, nil, string(b))
}

// rejectMalformed rejects a command that is unknown (row is nil) or has the wrong number of arguments. In Valkey
// compatibility mode, an unauthenticated client gets NOAUTH instead, so that it cannot learn which commands exist.
func (s *Session) rejectMalformed(c *command.Ctx, row *cmdtable.Row, text string) {
	unauthenticated := s.needsAuth() && (row == nil || row.Flags&cmdtable.NoAuth == 0)
	if unauthenticated && s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		text = errNoAuth
	}
	s.reject(c, row, text)
}

// Call takes the locks that the command's row requires, runs the handler, propagates the command and updates the
// statistics. It corresponds to call in Redis.
func (l *Loop) Call(s *Session, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	if l.slots != nil {
		l.beginSlotStats(s, c)
	}
	l.Clock.Begin(l, s, row, c.Args)
	prevErrors := c.Errors
	l.checkCapacity = l.needsCapacityCheck(row, p.Size)
	lock := row.LockFor(c.Args)
	if row == ExecRow {
		lock = s.execLocks(c)
	} else if row.Lock == cmdtable.LockKeys {
		l.hashKeys(c, row, p)
	} else if p.sharesGate {
		lock = cmdtable.LockKeys
		l.hashKeys(c, row, p)
	}
	if l.Engine.Conditions.Any(IsCopying) && (lock == cmdtable.LockKeys || row == ExecRow) &&
		s.postponeForCopy(c, row) {
		return
	}
	observed := l.Worker.Observed
	switch lock {
	case cmdtable.LockKeys:
		if !l.callSuspendable(s, c, row) {
			return
		}
	case cmdtable.LockWorld:
		l.callExclusive(s, c, row)
	default:
		if row != MultiRow { // commands such as ROLE and WAIT read the offsets of the log
			l.Worker.Commit()
		}
		l.callUnlocked(s, c, row)
	}
	if lock != cmdtable.LockKeys {
		l.Worker.Observed = dependencyAfter(row, observed)
	}
	l.checkCapacity = false
	l.account(s, c, row, p.Size, prevErrors)
}

// callUnlocked runs a command that needs no locks, or takes them itself.
func (l *Loop) callUnlocked(s *Session, c *command.Ctx, row *cmdtable.Row) {
	switch {
	case s.relayed == nil || isRead(row):
		l.Handle(s, c, row)
	case row.Flags&cmdtable.PubSub != 0: // a unit delays the logging of PUBLISH until the reply is known
		l.runRelayed(s, c, row)
	default:
		l.handleRelayed(s, c, row)
	}
}

// callExclusive runs a command with the gate held exclusively.
func (l *Loop) callExclusive(s *Session, c *command.Ctx, row *cmdtable.Row) {
	w, text := l.Worker, ""
	if !w.GateClosed() {
		text = s.closeGate(c, row)
		l.Clock.Restart()
		l.rehash(c.Keys)
	}
	if l.checkCapacity && text == "" {
		text = l.RefuseIfStripeFull(s, c, row)
	}
	switch {
	case s.IsClosed():
		// The client was killed while it waited for the gate, so the command must not run. That matters most if the
		// client was this server's master.
	case s.IsPostponed():
	case text != "":
		s.reject(c, row, text)
	default:
		replyStart := c.Mark()
		l.runAndPropagate(s, c, row)
		l.blockOnDeferredReply(s, c, row, replyStart)
	}
	if len(w.Ready) != 0 {
		l.serveReady()
	}
	w.Unlock()
	if !l.KeepGate || !runsScript(row) {
		w.OpenGate()
	}
}

// callOnKeys runs a command under the locks of c.Keys. It returns false if it has postponed the session instead, or if
// isFast is set and the command must take the slow path in order to wait for the tier.
func (l *Loop) callOnKeys(s *Session, c *command.Ctx, row *cmdtable.Row, isFast bool) (called bool) {
	w := l.Worker
	if row.Flags&cmdtable.Prepares != 0 {
		c.Prepare()
	}
	if row.Flags&cmdtable.ReadOnly != 0 {
		w.Lock(c.DB, c.Keys)
	} else {
		w.LockServing(c.DB, c.Keys)
	}
	if !s.mayRunLocked() || (isFast && l.Engine.Hooks.Tier != nil && l.mayAwaitTier(c, row)) {
		w.Unlock()
		return false
	}
	text := ""
	if l.Engine.Slots != nil {
		text = s.recheckSlot(c, row)
	}
	if l.checkCapacity && text == "" {
		text = l.RefuseIfStripeFull(s, c, row)
	}
	if text != "" {
		s.reject(c, row, text)
	} else {
		l.runAndPropagate(s, c, row)
	}
	if c.Suspension.For == command.ForKeys {
		s.block(c, row)
	}
	if len(w.Ready) != 0 && row.Flags&cmdtable.ReadOnly == 0 {
		l.serveReady()
	}
	w.Unlock()
	return true
}

// account updates the statistics after a command has run and released its locks. size is the request size in bytes, and
// prevErrors is the value of c.Errors before the command.
func (l *Loop) account(s *Session, c *command.Ctx, row *cmdtable.Row, size, prevErrors int) {
	if len(l.Worker.Ready) != 0 { // the command has deleted expired keys that clients are blocked on
		l.Worker.LockAndServe()
	}
	if s.Blocked != nil {
		l.Clock.Flush(l) // the command is counted when it is served
		return
	}
	if c.Errors != prevErrors {
		l.Stats[row.ID].Failed++
	}
	l.recordSize(s, row, c.Args, size, c.ReplySize(l.ReplyMark))
	l.Clock.end(l, row)
}

// serveReady serves the clients that are blocked on keys that the command has changed. It first updates the time,
// because a key may have expired during a long command or transaction.
func (l *Loop) serveReady() {
	l.Worker.AdvanceTime(l.Clock.wall(l.Clock.Now()))
	l.Worker.ServeReady()
}

// closeGate acquires the gate exclusively for a command. The server's state may change during the wait, so closeGate
// repeats the admission checks and returns their error, or "". If a client pause has started, closeGate postpones the
// command, because a pause guarantees that no further writes happen.
func (s *Session) closeGate(c *command.Ctx, row *cmdtable.Row) string {
	e, w := s.Loop.Engine, s.Loop.Worker
	if s.Roles.Master != nil {
		e.CloseGateBetweenScripts(w, s.Roles.Master.ctx)
		return ""
	}
	w.CloseGate()
	if !s.mayRunLocked() {
		return ""
	}
	if s.awaitsGroup(row) {
		s.waitForState()
		return ""
	}
	if text := s.recheck(c, row); s.awaitsDecision(text) {
		s.waitForState()
		return ""
	} else if text != "" {
		return text
	}
	if e.Conditions.Any(pausingConditions) {
		effective := row
		if runsScript(row) {
			effective = e.Hooks.Scripts.EffectiveRow(s.Loop, row, c.Args)
		}
		s.awaitsPause(effective)
	}
	return ""
}

// recheck repeats the admission checks whose outcome may have changed while the loop was outside the gate. It returns
// an error or "".
func (s *Session) recheck(c *command.Ctx, row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.Conditions.Any(ScriptBusy) && row.Flags&cmdtable.AllowBusy == 0 {
		return e.Hooks.Scripts.BusyError()
	}
	if e.Slots != nil {
		if text := cmp.Or(s.refuseIfOffered(row), s.refuseIfIncomplete(row), s.recheckSlot(c, row)); text != "" {
			return text
		}
	}
	return s.Refusal(row, anyObstacle)
}

// CloseGateBetweenScripts acquires the gate exclusively at a moment when no script is suspended. If ctx is canceled
// first, it acquires the gate anyway.
func (e *Engine) CloseGateBetweenScripts(w *keyspace.Worker, ctx context.Context) {
	for w.CloseGate(); e.Conditions.Any(ScriptBusy) && ctx.Err() == nil; w.CloseGate() {
		w.OpenAndLeave()
		time.Sleep(time.Millisecond)
	}
}

// runAndPropagate runs the handler and propagates its changes to the AOF and the replicas as one atomic unit. The
// caller holds the locks.
func (l *Loop) runAndPropagate(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if !c.Propagating() {
		l.Handle(s, c, row)
		return
	}
	if s.relayed != nil && !isRead(row) {
		l.runRelayed(s, c, row)
		return
	}
	dirty := l.Worker.Dirty
	l.Worker.BeginUnit()
	l.Handle(s, c, row)
	if l.Worker.Dirty != dirty || c.ForcePropagate {
		l.Propagate(c, row, true)
	}
	l.Worker.EndUnit()
}

// Handle runs the handler, for a client or a script, and then notifies the audit log, client tracking and monitors.
func (l *Loop) Handle(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if invariants.Enabled {
		defer l.Worker.SetScope(s.handlerScope(row))()
	}
	user := s.User // the handler may change it
	writes := row.Flags&cmdtable.Write != 0
	if writes && c.RefusesForExpiryStream(row) {
		return
	}
	if l.Engine.Hooks.Tier != nil && !l.allowsColdValues(c, row) {
		return
	}
	l.Worker.Writing = writes
	if s.mustBroadcast(row) {
		l.Engine.Hooks.Broadcast(s, c)
	} else if h := l.Engine.handlers[row.ID]; h != nil {
		h(c)
	} else {
		l.Engine.sessionHandlers[row.ID](s, c)
	}
	l.Worker.Writing = false
	if c.Suspension.For&command.ForRerun != 0 { // the command will run again
		return
	}
	if l.Engine.Diagnostics.Audit != nil {
		s.auditCommand(c, row, user)
	}
	// a script's commands are tracked individually
	if s.Roles.Tracking != nil && row.Flags&cmdtable.ReadOnly != 0 && !runsScript(row) {
		s.Roles.Tracking.TrackKeys(c, row)
	}
	if l.Engine.monitors.total.Load() != 0 && row.Flags&(cmdtable.SkipMonitor|cmdtable.Admin) == 0 {
		l.feedMonitors(s, c, row)
	}
}

// hashKeys sets c.Keys to the hashed keys of the command.
func (l *Loop) hashKeys(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	if p.routed {
		return
	}
	c.Keys = c.Keys[:0]
	if p.key != 0 && l.Engine.keyIndex[row.ID] != 0 {
		c.Keys = append(c.Keys, l.keyOf(p))
		return
	}
	c.Keys = l.AppendKeys(c.Keys, row, c.Args)
}

// AppendKeys appends the hashed keys of a command line to dst.
func (l *Loop) AppendKeys(dst []keyspace.Key, row *cmdtable.Row, argv [][]byte) []keyspace.Key {
	refs := l.RoutingKeys(row, argv)
	dst = slices.Grow(dst, len(refs))
	for _, ref := range refs {
		dst = append(dst, l.Worker.Space().Key(argv[ref.Pos]))
	}
	return dst
}

// RoutingKeys returns the positions of a command line's keys. The result is valid until the next call.
func (l *Loop) RoutingKeys(row *cmdtable.Row, argv [][]byte) []cmdtable.KeyRef {
	l.refs = row.RoutingKeys(argv, l.refs[:0])
	return l.refs
}

// Propagate adds a command, or its rewritten form, to the current unit. A unit holds the changes of one command or
// transaction, and reaches the AOF and the replicas atomically. isLast must be true only if nothing else will be added
// to the unit.
func (l *Loop) Propagate(c *command.Ctx, row *cmdtable.Row, isLast bool) {
	if c.NoPropagate || row.Propagate == cmdtable.PropagateNone {
		return
	}
	if c.ForcePropagate && l.Running != nil { // runAll notices only the writes that count as changes
		l.Running.owesAck = true
	}
	original := [1][][]byte{c.Args}
	records := c.Rewritten
	if len(records) == 0 {
		records = original[:]
	}
	last := len(records) - 1
	for i, argv := range records {
		if isLast && i == last {
			if c.SeparateLast {
				l.Worker.SplitUnit()
			}
			l.Worker.LogLast(c.DB.Index, argv...)
		} else {
			l.Worker.Log(c.DB.Index, argv...)
		}
	}
}

// IsLocal reports whether the client is connected through a Unix socket or the loopback interface.
func (s *Session) IsLocal() bool {
	return s.Conn.Kind != 0 || s.Conn.Remote.Addr().Unmap().IsLoopback()
}
