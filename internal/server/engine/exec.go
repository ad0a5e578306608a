package engine

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

// execLocks returns the lock class for EXEC, and sets c.Keys to the keys to lock. Those are the keys of the queued
// commands, the keys in EXEC's optional conditions (such as IFEQ key value), and the watched keys. All of them stay
// locked from the check of the watched keys until the last command has run.
//
// If a queued command needs more than key locks, EXEC must hold the gate exclusively. A queued SELECT does not affect
// the locks, because a key name maps to the same stripe in every database.
func (s *Session) execLocks(c *command.Ctx) cmdtable.LockClass {
	c.Keys = c.Keys[:0]
	if s.multi == nil || s.multi.aborted || s.watchedChanged() {
		return cmdtable.LockNone // EXEC will fail; see execMulti
	}
	keys, exclusive := s.multi.unpack(s.Loop, c.Keys)
	s.multi.firstConditionKey = len(keys)
	keys = s.Loop.AppendKeys(keys, ExecRow, c.Args)
	s.multi.firstWatchedKey = len(keys)
	if s.watcher != nil {
		keys = s.watcher.AppendKeys(keys)
	}
	c.Keys, s.multi.exec = keys, c.Args
	if exclusive {
		return cmdtable.LockWorld
	}
	return cmdtable.LockKeys
}

// execMulti implements EXEC, under the locks that execLocks requested.
func execMulti(s *Session, c *command.Ctx) {
	switch t := s.multi; {
	case t == nil:
		c.Error("ERR EXEC without MULTI")
		return
	case t.aborted:
		c.Error("EXECABORT Transaction discarded because of previous errors.")
	case t.exec == nil, s.watchedChanged(), s.watcher != nil && s.watcher.Expired(c.W):
		c.NullArray()
	case !s.conditionsHold(c, t):
	case s.Writes(ExecRow) && !s.clearExpired(c, t):
		c.Error("EXECABORT Transaction discarded because of: " + command.ErrExpiryDelayed)
	default:
		s.unwatch(c.W)
		e, exclusive := s.Loop.Engine, c.W.GateClosed()
		if exclusive {
			e.inExec = true
		}
		s.runQueue(c, t)
		if exclusive {
			e.inExec = false
		}
	}
	s.DiscardMulti(c.W)
}

// clearExpired calls command.Ctx.ClearExpired for the keys of each queued write, in the database in which it will run.
func (s *Session) clearExpired(c *command.Ctx, t *transaction) bool {
	if invariants.Enabled { // expiry is the server's own work, and EXEC's ACL scope has only the present database
		defer c.W.SetScope(nil)()
	}
	defer func(db *keyspace.DB) { c.DB = db }(c.DB)
	fromArg, fromKey := 0, 0
	for _, q := range t.commands {
		if q.row == SelectRow {
			if db, err := s.Loop.Engine.DatabaseOf(t.Args[fromArg:q.args]); err == nil {
				c.DB = db
			}
		} else if q.row.Flags&cmdtable.ReadOnly == 0 && !c.ClearExpired(c.Keys[fromKey:q.keys]) {
			return false
		}
		fromArg, fromKey = q.args, q.keys
	}
	return true
}

// conditionsHold reports whether the conditions given as arguments of EXEC hold. If they do not, it writes EXEC's
// reply.
func (s *Session) conditionsHold(c *command.Ctx, t *transaction) bool {
	hold, errText := c.ExecConditions(t.firstConditionKey, t.firstWatchedKey)
	switch {
	case errText != "":
		c.Error("EXECABORT Transaction discarded because of: " + errText)
	case !hold:
		c.NullArray()
	}
	return hold
}

// runQueue runs the queued commands. The time used for expiry does not advance between them. On entry, c.Keys holds the
// keys of all the commands.
func (s *Session) runQueue(c *command.Ctx, t *transaction) {
	if invariants.Enabled { // each queued command gets its own ACL check, so EXEC's ACL scope does not apply
		defer c.W.SetScope(nil)()
	}
	l := s.Loop
	keys := c.Keys
	args := c.Args
	row := c.Row
	c.MaySuspend = 0
	if !s.Muted() {
		c.Array(len(t.commands))
	}
	began := l.Clock.Now()
	fromArg, fromKey := 0, 0
	for i := range t.commands {
		q := &t.commands[i]
		l.rehash(keys)
		c.Reset()
		c.Row = q.row
		c.Args, c.Keys = t.Args[fromArg:q.args:q.args], keys[fromKey:q.keys:q.keys]
		fromArg, fromKey = q.args, q.keys
		text := s.refuseByACLInExec(c, q.row)
		if text == "" {
			text = l.RefuseIfStripeFull(s, c, q.row)
		}
		if text != "" {
			c.Error(text)
			l.CountErrors(c)
			continue
		}
		mark := len(c.Buf)
		l.runQueued(s, c, q.row)
		l.recordSize(s, q.row, c.Args, RequestSize(c.Args), c.ReplySize(mark))
		l.Worker.EndCommand()
		now := l.Clock.Now()
		l.CountCalls(s, q.row, c.Args, 1, max(now-began, 0))
		began = now
	}
	c.Reset()
	c.Keys = keys
	c.Args = args
	c.Row = row
	c.SetMayBlock(s.Roles.Master == nil)
	l.ReplyMark = len(c.Buf) // CLIENT REPLY has been applied to each queued command, so nothing more may be discarded
}

// runQueued runs one command of a transaction. It is like Call, but omits the steps that EXEC performs once for the
// whole transaction.
func (l *Loop) runQueued(s *Session, c *command.Ctx, row *cmdtable.Row) {
	dirty := l.Worker.Dirty
	mark := len(c.Buf)
	closing := s.Closing
	c.ZeroCopy = c.ZeroCopy && !closing && !s.Muted()
	l.Handle(s, c, row)
	if c.Propagating() && (l.Worker.Dirty != dirty || c.ForcePropagate) {
		l.Propagate(c, row, false)
	}
	if c.Errors != 0 {
		l.Stats[row.ID].Failed++
		l.CountErrors(c)
		if s.Roles.Master != nil {
			s.Roles.Master.link.Failed(c, row)
		}
	}
	if closing || s.Muted() { // a client that has killed itself gets no further replies
		c.Buf = c.Buf[:mark]
	}
}

// Muted reports whether the session's replies are discarded.
func (s *Session) Muted() bool {
	return s.Settings.Replies == ReplyOff || s.Settings.Replies == replySkip || s.Roles.Master != nil
}
