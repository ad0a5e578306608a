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
func (s *Session) execute(c *command.Ctx, p *Parsed) {
	l := s.Loop
	follows := s.Class == config.ClientReplica
	l.ReplyMark = len(c.Buf)
	l.PayNoSlot()
	c.Reset()
	c.Args = l.Argv[p.from:p.to:p.to]
	s.setLends(c)
	if s.Master != nil && p.row == replconfRow {
		s.Master.Acknowledge() // REPLCONF GETACK; the master sends no other
		s.sendHeld(c)
		return
	}
	if p.row == nil && s.Importer != nil {
		p.row = s.importRow(c.Args[0])
	}
	if p.row == nil && s.Master != nil {
		p.row = l.Engine.Commands.LookupPropagated(c.Args[0])
	}
	row := l.resolve(s, c, p.row)
	if row != nil {
		as := row
		if runsCode(row) {
			as = l.Engine.Code.Declared(l, row, c.Args)
		}
		if l.Engine.Conditions.Any(IsLoading) && s.awaitsData(as) {
			s.postpone()
			return
		} else if text := s.refuse(c, as, p); text != "" {
			l.Stats[row.ID].Rejected++
			s.reject(c, row, text)
		} else if s.Gone { // evicted, to make room
			return
		} else if l.Engine.Conditions.Any(isPaused|pausesSlots|IsBusy) && s.mustWait(as) ||
			row.Flags&cmdtable.MayPostpone != 0 && l.Engine.Parts.AwaitsIndex(row, c.Args) {
			s.postpone()
			return
		} else if s.Multi != nil && inTransaction(row) {
			if l.slots != nil {
				l.beginSlotUse(s, c)
			}
			s.enqueue(c, row, as.Flags)
		} else if s.mayRunCode(row) && !s.confined(row, c.Args, p) {
			if l.Engine.Conditions.Any(IsCopying) && s.scriptAwaitsCopying(c, row) {
				return
			}
			if !l.Engine.Code.Run(s, c, row) {
				return
			}
		} else if s.importsData(row) {
			l.callImported(s, c, row, p)
		} else if row == migrateRow {
			l.callMigrate(s, c, row, p)
		} else {
			l.Call(s, c, row, p)
		}
		if s.Postponed { // see closeGate
			return
		}
	}
	if follows && len(c.Buf) != l.ReplyMark {
		s.Replica.Talked(c)
	}
	if l.slots != nil {
		l.endSlotUse(s, c, p.Size)
	}
	s.AfterCommand(c)
}

// runsCode says whether the command runs a script or function.
func runsCode(row *cmdtable.Row) bool {
	return row.Cats&cmdtable.CatScripting != 0 && row.Parent == nil && row.Sub == nil
}

// mayRunCode says whether a command may run a script, itself or by what it does.
func (s *Session) mayRunCode(row *cmdtable.Row) bool {
	return runsCode(row) || row == ExecRow && s.Multi != nil && s.Multi.runsCode || row == debugRow // DEBUG LOADAOF
}

var debugRow = cmdtable.Lookup([]byte("debug"))

// confined says, and notes in p, whether a command runs a script that needs nothing but the locks of its keys.
func (s *Session) confined(row *cmdtable.Row, argv [][]byte, p *Parsed) bool {
	p.confined = runsCode(row) && s.Loop.Engine.Code.Confined(s, row, argv)
	return p.confined
}

// AfterCommand is what follows a command, whatever became of it.
func (s *Session) AfterCommand(c *command.Ctx) {
	l := s.Loop
	if c.Errors != 0 {
		l.CountErrors(c)
		if s.Master != nil {
			s.Master.Failed(c, s.LastRow)
		}
		if s.Importer != nil && (s.LastRow == nil || s.LastRow == selectRow || s.importsData(s.LastRow)) {
			s.Importer.Failed()
		}
	}
	if s.Replies != ReplyOn || s.Master != nil {
		s.mute(c, l.ReplyMark)
	}
	if s.Reader != nil {
		s.Reader.Replied()
	}
	if l.Engine.Conditions.Any(IsCopying) {
		s.endCopying()
	}
	s.offloaded = nil
	if s.Asking && s.Multi == nil && s.LastRow != askingRow {
		s.Asking = false
	}
	s.sendHeld(c)
}

// sendHeld puts behind the reply what the command pushed to its own session.
func (s *Session) sendHeld(c *command.Ctx) {
	if l := s.Loop; len(l.Held) != 0 {
		c.Buf = append(c.Buf, l.Held...)
		l.Held = l.Held[:0]
	}
}

// mute drops replies as CLIENT REPLY demands.
func (s *Session) mute(c *command.Ctx, mark int) {
	c.Buf = c.Buf[:mark]
	switch s.Replies {
	case ReplySkipNext:
		s.Replies = replySkip
	case replySkip:
		s.Replies = ReplyOn
	}
}

// resolve finds the row of a command line, whose first word's row is given, and checks the number of arguments; the
// error is the reply.
func (l *Loop) resolve(s *Session, c *command.Ctx, row *cmdtable.Row) *cmdtable.Row {
	s.LastRow = nil
	if row == nil {
		l.unknown(s, c)
		return nil
	}
	if row.Sub != nil && len(c.Args) > 1 {
		sub := row.LookupSub(c.Args[1])
		if sub == nil || !l.Engine.Bound[sub.ID] {
			if !l.Engine.Offers(row) {
				l.unknown(s, c)
				return nil
			}
			s.rejectMalformed(c, nil, "ERR unknown subcommand '"+command.Quoted(c.Args[1], 128)+"'. Try "+
				c.CalledAs()+" HELP.")
			return nil
		}
		row = sub
	} else if !l.Engine.Offers(row) {
		l.unknown(s, c)
		return nil
	}
	s.LastRow = row
	if !row.Accepts(c.Args) {
		l.Stats[row.ID].Rejected++
		s.rejectMalformed(c, row, "ERR wrong number of arguments for '"+row.FullName()+"' command")
		return nil
	}
	c.Row = row
	return row
}

// Offers says whether a top-level command, or one of its subcommands, has a handler.
func (e *Engine) Offers(row *cmdtable.Row) bool {
	if e.Bound[row.ID] {
		return true
	}
	for _, sub := range row.Sub {
		if e.Bound[sub.ID] {
			return true
		}
	}
	return false
}

func (l *Loop) unknown(s *Session, c *command.Ctx) {
	if command.Fold(c.Args[0], "host:") || command.Fold(c.Args[0], "post") {
		l.Engine.Log.Warningf("Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands " +
			"to Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your " +
			"Redis instance. Connection aborted.")
		s.Kill(ErrKilled)
		return
	}
	const most = 128
	b := append([]byte("ERR unknown command '"), command.Quoted(c.Args[0], most)...)
	b = append(b, '\'')
	if len(c.Args) > 1 || l.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		b = append(b, ", with args beginning with: "...)
	}
	for shown, i := 0, 1; i < len(c.Args) && shown < most; i++ {
		a := command.Quoted(c.Args[i], most-shown)
		b = append(append(append(b, '\''), a...), "' "...)
		shown += len(a) + 3
	}
	s.rejectMalformed(c, nil, string(b))
}

// rejectMalformed rejects a command line that is none of a command. row is nil if there is no such command. As in
// Valkey, if that is asked for, a client that has yet to log in learns nothing from it.
func (s *Session) rejectMalformed(c *command.Ctx, row *cmdtable.Row, text string) {
	stranger := s.mustLogIn() && (row == nil || row.Flags&cmdtable.NoAuth == 0)
	if stranger && s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		text = errNoAuth
	}
	s.reject(c, row, text)
}

// Call runs the handler under the locks its row asks for, then the effects, and accounts for it.
func (l *Loop) Call(s *Session, c *command.Ctx, row *cmdtable.Row, p *Parsed) {
	if l.slots != nil {
		l.beginSlotUse(s, c)
	}
	l.Clock.Begin(l, s, row, c.Args)
	failed := c.Errors
	l.asks = l.asksForRoom(row, p.Size)
	lock := row.LockFor(c.Args)
	if row == ExecRow {
		lock = s.execLocks(c)
	} else if row.Lock == cmdtable.LockKeys {
		l.hashKeys(c, row, p)
	} else if p.confined {
		lock = cmdtable.LockKeys
		l.hashKeys(c, row, p)
	}
	if l.Engine.Conditions.Any(IsCopying) && (lock == cmdtable.LockKeys || row == ExecRow) && s.awaitsCopying(c, row) {
		return
	}
	switch lock {
	case cmdtable.LockKeys:
		if !l.callSuspendable(s, c, row) {
			return
		}
	case cmdtable.LockWorld:
		l.callAlone(s, c, row)
	default:
		l.Handle(s, c, row)
	}
	l.asks = false
	l.account(s, c, row, p.Size, failed)
}

// callAlone is Call for a command that needs the gate closed.
func (l *Loop) callAlone(s *Session, c *command.Ctx, row *cmdtable.Row) {
	w, text := l.Worker, ""
	if !w.GateClosed() {
		text = s.closeGate(c, row)
		l.Clock.Restart()
		l.rehash(c.Keys)
	}
	if l.asks && text == "" {
		text = l.RefuseFull(s, c, row)
	}
	switch {
	case s.Gone: // it was killed meanwhile; what a master sent that is none any more must not happen
	case s.Postponed:
	case text != "":
		s.reject(c, row, text)
	default:
		from := c.Mark()
		l.runLogged(s, c, row)
		l.delayReply(s, c, row, from)
	}
	if len(w.Ready) != 0 {
		l.serveReady()
	}
	w.Unlock()
	if !l.KeepGate || !runsCode(row) {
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
		text = s.movedAway(c, row)
	}
	if l.asks && text == "" {
		text = l.RefuseFull(s, c, row)
	}
	if text != "" {
		s.reject(c, row, text)
	} else {
		l.runLogged(s, c, row)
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
		l.Worker.ServeLost()
	}
	if s.Blocked != nil {
		l.Clock.Flush(l) // its own time is measured when it is served
		return
	}
	if c.Errors != failed {
		l.Stats[row.ID].Failed++
	}
	l.noteSize(s, row, c.Args, size, c.Written(l.ReplyMark))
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
	if s.Master != nil {
		e.CloseGateAlone(w, s.Master.Link())
		return ""
	}
	w.CloseGate()
	if text := s.refuseLate(c, row); text != "" {
		return text
	}
	if e.Conditions.Any(isPaused | pausesSlots) {
		as := row
		if runsCode(row) {
			as = e.Code.Declared(s.Loop, row, c.Args)
		}
		if s.mustWait(as) {
			s.postpone()
			return ""
		}
	}
	return s.refuseLoading(row)
}

// refuseLate says why a command may not run for which the loop has left the gate since it was allowed to.
func (s *Session) refuseLate(c *command.Ctx, row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.Conditions.Any(IsBusy) && row.Flags&cmdtable.AllowBusy == 0 {
		return e.Code.Busy()
	}
	if e.Slots != nil {
		if text := s.movedAway(c, row); text != "" {
			return text
		}
	}
	return s.RefuseWrite(row)
}

// CloseGateAlone closes the gate at a moment at which no slow script has been left in the middle. If ctx ends before
// there is one, it closes the gate all the same.
func (e *Engine) CloseGateAlone(w *keyspace.Worker, ctx context.Context) {
	for w.CloseGate(); e.Conditions.Any(IsBusy) && ctx.Err() == nil; w.CloseGate() {
		w.OpenAndLeave()
		time.Sleep(time.Millisecond)
	}
}

// runLogged runs the handler and puts what it did into the log, as one unit, under the locks that the caller holds.
func (l *Loop) runLogged(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if !c.Logging() {
		l.Handle(s, c, row)
		return
	}
	dirty := l.Worker.Dirty
	l.Worker.BeginUnit()
	l.Handle(s, c, row)
	if l.Worker.Dirty != dirty || c.Forced {
		l.AppendLog(c, row, true)
	}
	l.Worker.EndUnit()
}

// Handle runs the handler, for a client or for a script, and then tells client tracking and MONITOR of it.
func (l *Loop) Handle(s *Session, c *command.Ctx, row *cmdtable.Row) {
	if invariants.Enabled {
		defer l.Worker.SetScope(s.handlerScope(row))()
	}
	if s.definesEverywhere(row) {
		l.Engine.Parts.DefineEverywhere(s, c)
	} else if h := l.Engine.Handlers[row.ID]; h != nil {
		h(c)
	} else {
		l.Engine.Session[row.ID](s, c)
	}
	if c.Suspension.For&command.ForRerun != 0 { // it will run once more
		return
	}
	if s.Reader != nil && row.Flags&cmdtable.ReadOnly != 0 && !runsCode(row) { // a script reads what its commands read
		s.Reader.Read(c, row)
	}
	if l.Engine.monitors.total.Load() != 0 && row.Flags&(cmdtable.SkipMonitor|cmdtable.Admin) == 0 {
		l.showCommand(s, c, row)
	}
}

// hashKeys fills c.Keys with the keys that the row finds in the command line.
func (l *Loop) hashKeys(c *command.Ctx, row *cmdtable.Row, p *Parsed) {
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

// AppendLog puts a command that changed something into the log's open unit. alone says that nothing can follow it
// there.
func (l *Loop) AppendLog(c *command.Ctx, row *cmdtable.Row, alone bool) {
	if c.Unlogged || row.Propagate == cmdtable.PropagateNone {
		return
	}
	one := [1][][]byte{c.Args}
	records := c.Rewritten
	if len(records) == 0 {
		records = one[:]
	}
	last := len(records) - 1
	for i, argv := range records {
		if alone && i == last {
			l.Worker.LogLast(c.DB.Index, argv...)
		} else {
			l.Worker.Log(c.DB.Index, argv...)
		}
	}
}

// Local says whether the client is on this host.
func (s *Session) Local() bool {
	return s.Conn.Kind != 0 || s.Conn.Remote.Addr().Unmap().IsLoopback()
}
