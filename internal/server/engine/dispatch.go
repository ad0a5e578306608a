package engine

import (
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

// execute runs one command of a session and leaves its reply in c.Buf.
func (s *Session) execute(c *command.Ctx, p *ParsedCommand) {
	l := s.Loop
	isReplica := s.Class == config.ClientReplica
	l.ReplyMark = len(c.Buf)
	l.ChargeNoSlot()
	c.Reset()
	c.Args = l.Argv[p.from:p.to:p.to]
	s.setZeroCopy(c)
	if s.Roles.Master != nil && p.row == replconfRow {
		s.Roles.Master.Acknowledge() // REPLCONF GETACK; the master sends no other
		s.appendPendingPush(c)
		return
	}
	if p.row == nil && s.Roles.Importer != nil {
		p.row = s.importRow(c.Args[0])
	}
	if p.row == nil && s.Roles.Master != nil {
		p.row = l.Engine.Commands.LookupPropagated(c.Args[0])
	}
	row := l.resolve(s, c, p.row)
	if row != nil {
		effective := row
		if runsScript(row) {
			effective = l.Engine.Hooks.Scripts.EffectiveRow(l, row, c.Args)
		}
		if l.Engine.Conditions.Any(IsLoading) && s.awaitsLoading(effective) {
			s.postpone()
			return
		} else if text := s.refuse(c, effective, p); text != "" {
			l.Stats[row.ID].Rejected++
			s.reject(c, row, text)
		} else if s.closed { // evicted, to make room
			return
		} else if l.Engine.Conditions.Any(isPaused|pausesSlots|ScriptBusy) && s.mustWait(effective) ||
			row.Flags&cmdtable.MayPostpone != 0 && l.Engine.Hooks.MustPostpone(row, c.Args) {
			s.postpone()
			return
		} else if s.multi != nil && inTransaction(row) {
			if l.slots != nil {
				l.beginSlotStats(s, c)
			}
			s.enqueue(c, row, effective.Flags)
		} else if s.mayRunScript(row) && !s.isKeyScoped(row, c.Args, p) {
			if l.Engine.Conditions.Any(IsCopying) && s.postponeScriptForCopy(c, row) {
				return
			}
			if !l.Engine.Hooks.Scripts.Run(s, c, row) {
				return
			}
		} else if s.importsData(row) {
			l.callImported(s, c, row, p)
		} else if row == migrateRow {
			l.callMigrate(s, c, row, p)
		} else {
			l.Call(s, c, row, p)
		}
		if s.postponed { // see closeGate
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

// runsScript says whether the command runs a script or function.
func runsScript(row *cmdtable.Row) bool {
	return row.Cats&cmdtable.CatScripting != 0 && row.Parent == nil && row.Sub == nil
}

// mayRunScript says whether a command may run a script, itself or by what it does.
func (s *Session) mayRunScript(row *cmdtable.Row) bool {
	return runsScript(row) || row == ExecRow && s.multi != nil && s.multi.runsScript || row == debugRow // DEBUG LOADAOF
}

var debugRow = cmdtable.Lookup([]byte("debug"))

// isKeyScoped says, and notes in p, whether a command runs a script that needs nothing but the locks of its keys.
func (s *Session) isKeyScoped(row *cmdtable.Row, argv [][]byte, p *ParsedCommand) bool {
	p.keyScoped = runsScript(row) && s.Loop.Engine.Hooks.Scripts.KeyScoped(s, row, argv)
	return p.keyScoped
}

// AfterCommand is what follows a command, whatever became of it.
func (s *Session) AfterCommand(c *command.Ctx) {
	l := s.Loop
	if c.Errors != 0 {
		l.CountErrors(c)
		if s.Roles.Master != nil {
			s.Roles.Master.Failed(c, s.lastRow)
		}
		if s.Roles.Importer != nil && (s.lastRow == nil || s.lastRow == selectRow || s.importsData(s.lastRow)) {
			s.Roles.Importer.Failed()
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

// appendPendingPush puts behind the reply what the command pushed to its own session.
func (s *Session) appendPendingPush(c *command.Ctx) {
	if l := s.Loop; len(l.PendingPush) != 0 {
		c.Buf = append(c.Buf, l.PendingPush...)
		l.PendingPush = l.PendingPush[:0]
	}
}

// mute drops replies as CLIENT REPLY demands.
func (s *Session) mute(c *command.Ctx, mark int) {
	c.Buf = c.Buf[:mark]
	switch s.Settings.Replies {
	case ReplySkipNext:
		s.Settings.Replies = replySkip
	case replySkip:
		s.Settings.Replies = ReplyOn
	}
}

// resolve finds the row of a command line, whose first word's row is given, and checks the number of arguments; the
// error is the reply.
func (l *Loop) resolve(s *Session, c *command.Ctx, row *cmdtable.Row) *cmdtable.Row {
	s.lastRow = nil
	if row == nil {
		l.rejectUnknown(s, c)
		return nil
	}
	if row.Sub != nil && len(c.Args) > 1 {
		sub := row.LookupSub(c.Args[1])
		if sub == nil || !l.Engine.bound[sub.ID] {
			if !l.Engine.Implements(row) {
				l.rejectUnknown(s, c)
				return nil
			}
			s.rejectMalformed(c, nil, "ERR unknown subcommand '"+command.ErrorArg(c.Args[1], 128)+"'. Try "+
				c.CalledAs()+" HELP.")
			return nil
		}
		row = sub
	} else if !l.Engine.Implements(row) {
		l.rejectUnknown(s, c)
		return nil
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

// Implements says whether a top-level command, or one of its subcommands, has a handler.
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
		l.Engine.Log.Warningf("Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands " +
			"to Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your " +
			"Redis instance. Connection aborted.")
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

// rejectMalformed rejects a command line that is none of a command. row is nil if there is no such command. As in
// Valkey, if that is asked for, a client that has yet to log in learns nothing from it.
func (s *Session) rejectMalformed(c *command.Ctx, row *cmdtable.Row, text string) {
	unauthenticated := s.needsAuth() && (row == nil || row.Flags&cmdtable.NoAuth == 0)
	if unauthenticated && s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		text = errNoAuth
	}
	s.reject(c, row, text)
}

// Call runs the handler under the locks its row asks for, then the effects, and accounts for it.
func (l *Loop) Call(s *Session, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	if l.slots != nil {
		l.beginSlotStats(s, c)
	}
	l.Clock.Begin(l, s, row, c.Args)
	failed := c.Errors
	l.checkCapacity = l.needsCapacityCheck(row, p.Size)
	lock := row.LockFor(c.Args)
	if row == ExecRow {
		lock = s.execLocks(c)
	} else if row.Lock == cmdtable.LockKeys {
		l.hashKeys(c, row, p)
	} else if p.keyScoped {
		lock = cmdtable.LockKeys
		l.hashKeys(c, row, p)
	}
	if l.Engine.Conditions.Any(IsCopying) && (lock == cmdtable.LockKeys || row == ExecRow) && s.postponeForCopy(c, row) {
		return
	}
	switch lock {
	case cmdtable.LockKeys:
		if !l.callSuspendable(s, c, row) {
			return
		}
	case cmdtable.LockWorld:
		l.callExclusive(s, c, row)
	default:
		l.Handle(s, c, row)
	}
	l.checkCapacity = false
	l.account(s, c, row, p.Size, failed)
}

// callExclusive is Call for a command that needs the gate closed.
func (l *Loop) callExclusive(s *Session, c *command.Ctx, row *cmdtable.Row) {
	w, text := l.Worker, ""
	if !w.GateClosed() {
		text = s.closeGate(c, row)
		l.Clock.Restart()
		l.rehash(c.Keys)
	}
	if l.checkCapacity && text == "" {
		text = l.RefuseIfShardFull(s, c, row)
	}
	switch {
	case s.closed: // it was killed meanwhile; what a master sent that is none any more must not happen
	case s.postponed:
	case text != "":
		s.reject(c, row, text)
	default:
		from := c.Mark()
		l.runAndPropagate(s, c, row)
		l.blockOnDeferredReply(s, c, row, from)
	}
	if len(w.Ready) != 0 {
		l.serveReady()
	}
	w.Unlock()
	if !l.KeepGate || !runsScript(row) {
		w.OpenGate()
	}
}

// callOnKeys is Call for a command that needs the locks of c.Keys.
func (l *Loop) callOnKeys(s *Session, c *command.Ctx, row *cmdtable.Row) {
	w := l.Worker
	if row.Flags&cmdtable.Prepares != 0 {
		c.Prepare()
	}
	if row.Flags&cmdtable.ReadOnly != 0 {
		w.Lock(c.DB, c.Keys)
	} else {
		w.LockServing(c.DB, c.Keys)
	}
	text := ""
	if l.Engine.Slots != nil {
		text = s.recheckSlot(c, row)
	}
	if l.checkCapacity && text == "" {
		text = l.RefuseIfShardFull(s, c, row)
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
}

// account is what Call does when a command of size bytes has run and nothing is locked any more. failed is how many
// errors there were before it.
func (l *Loop) account(s *Session, c *command.Ctx, row *cmdtable.Row, size, failed int) {
	if len(l.Worker.Ready) != 0 { // it found keys that have expired
		l.Worker.ServeDeleted()
	}
	if s.Blocked != nil {
		l.Clock.Flush(l) // its own time is measured when it is served
		return
	}
	if c.Errors != failed {
		l.Stats[row.ID].Failed++
	}
	l.recordSize(s, row, c.Args, size, c.ReplySize(l.ReplyMark))
	l.Clock.end(l, row)
}

// serveReady serves the clients that wait for what a command has changed, if it has not expired while the command, a
// transaction for example, went on.
func (l *Loop) serveReady() {
	l.Worker.Now = l.Clock.wall(l.Clock.Now())
	l.Worker.ServeReady()
}

// closeGate closes the gate for a command. Others may have changed the server's state before it was closed: what refuse
// said may have become wrong, and is the error then. The command is postponed if a pause has begun, as that promises
// that nothing is written any more.
func (s *Session) closeGate(c *command.Ctx, row *cmdtable.Row) string {
	e, w := s.Loop.Engine, s.Loop.Worker
	if s.Roles.Master != nil {
		e.CloseGateBetweenScripts(w, s.Roles.Master.LinkContext())
		return ""
	}
	w.CloseGate()
	if text := s.recheck(c, row); text != "" {
		return text
	}
	if e.Conditions.Any(isPaused | pausesSlots) {
		effective := row
		if runsScript(row) {
			effective = e.Hooks.Scripts.EffectiveRow(s.Loop, row, c.Args)
		}
		if s.mustWait(effective) {
			s.postpone()
			return ""
		}
	}
	return s.refuseIfLoading(row)
}

// recheck says why a command may not run for which the loop has left the gate since it was allowed to.
func (s *Session) recheck(c *command.Ctx, row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.Conditions.Any(ScriptBusy) && row.Flags&cmdtable.AllowBusy == 0 {
		return e.Hooks.Scripts.BusyError()
	}
	if e.Slots != nil {
		if text := s.recheckSlot(c, row); text != "" {
			return text
		}
	}
	return s.RefuseIfReadOnly(row)
}

// CloseGateBetweenScripts closes the gate at a moment at which no slow script has been left in the middle. If ctx ends
// before there is one, it closes the gate all the same.
func (e *Engine) CloseGateBetweenScripts(w *keyspace.Worker, ctx context.Context) {
	for w.CloseGate(); e.Conditions.Any(ScriptBusy) && ctx.Err() == nil; w.CloseGate() {
		w.OpenAndLeave()
		time.Sleep(time.Millisecond)
	}
}

// runAndPropagate runs the handler and puts what it did into the log, as one unit, under the locks that the caller
// holds.
func (l *Loop) runAndPropagate(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if !c.Propagating() {
		l.Handle(s, c, row)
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

// Handle runs the handler, for a client or for a script, and then tells client tracking and MONITOR of it.
func (l *Loop) Handle(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if invariants.Enabled {
		defer l.Worker.SetScope(s.handlerScope(row))()
	}
	if s.mustBroadcast(row) {
		l.Engine.Hooks.Broadcast(s, c)
	} else if h := l.Engine.handlers[row.ID]; h != nil {
		h(c)
	} else {
		l.Engine.sessionHandlers[row.ID](s, c)
	}
	if c.Suspension.For&command.ForRerun != 0 { // it will run once more
		return
	}
	// a script reads what its commands read
	if s.Roles.Tracking != nil && row.Flags&cmdtable.ReadOnly != 0 && !runsScript(row) {
		s.Roles.Tracking.TrackKeys(c, row)
	}
	if l.Engine.monitors.total.Load() != 0 && row.Flags&(cmdtable.SkipMonitor|cmdtable.Admin) == 0 {
		l.feedMonitors(s, c, row)
	}
}

// hashKeys fills c.Keys with the keys that the row finds in the command line.
func (l *Loop) hashKeys(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) {
	if p.routed {
		return
	}
	c.Keys = c.Keys[:0]
	if p.key != 0 && l.Engine.oneKey[row.ID] != 0 {
		c.Keys = append(c.Keys, l.keyOf(p))
		return
	}
	c.Keys = l.AppendKeys(c.Keys, row, c.Args)
}

// AppendKeys appends the keys that the row finds in a command line to dst, hashed.
func (l *Loop) AppendKeys(dst []keyspace.Key, row *cmdtable.Row, argv [][]byte) []keyspace.Key {
	refs := l.RoutingKeys(row, argv)
	dst = slices.Grow(dst, len(refs))
	for _, ref := range refs {
		dst = append(dst, l.Worker.Space().Key(argv[ref.Pos]))
	}
	return dst
}

// RoutingKeys are the places of a command line's keys. They are valid until the next call.
func (l *Loop) RoutingKeys(row *cmdtable.Row, argv [][]byte) []cmdtable.KeyRef {
	l.refs = row.RoutingKeys(argv, l.refs[:0])
	return l.refs
}

// Propagate puts a command that changed something into the log's open unit. alone says that nothing can follow it
// there.
func (l *Loop) Propagate(c *command.Ctx, row *cmdtable.Row, isLast bool) {
	if c.NoPropagate || row.Propagate == cmdtable.PropagateNone {
		return
	}
	one := [1][][]byte{c.Args}
	records := c.Rewritten
	if len(records) == 0 {
		records = one[:]
	}
	last := len(records) - 1
	for i, argv := range records {
		if isLast && i == last {
			l.Worker.LogLast(c.DB.Index, argv...)
		} else {
			l.Worker.Log(c.DB.Index, argv...)
		}
	}
}

// IsLocal says whether the client is on this host.
func (s *Session) IsLocal() bool {
	return s.Conn.Kind != 0 || s.Conn.Remote.Addr().Unmap().IsLoopback()
}
