package engine

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// Usually a command has a single key, and neither the client nor the server is in a special state. Such a command takes
// a fast path that skips the admission checks of Session.execute, because all of them would pass.

// fastPathCommands returns a table, indexed by command ID, of the commands that can take the fast path.
func (e *Engine) fastPathCommands() []bool {
	const special = cmdtable.Blocking | cmdtable.Protected | cmdtable.ScriptRunner | cmdtable.RunsTask
	fast := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		fast[row.ID] = e.keyIndex[row.ID] > 0 && e.handlers[row.ID] != nil && row.Sub == nil && row.Flags&special == 0
	}
	return fast
}

// mayUseFastPath reports whether the session's state allows the fast path. That state can be changed only by a command
// on the slow path, or by a goroutine that holds the gate exclusively. The caller can therefore reuse the result for
// consecutive fast-path commands. A hangup on another loop matters only if it precedes the input.
func (s *Session) mayUseFastPath() bool {
	return s.Class == config.ClientNormal && !s.isReplicationSource() && s.Auth.Authenticated &&
		s.User.Unrestricted() && s.via != SentinelPort && s.account.HasPlace() && !s.account.HasShare() &&
		s.multi == nil && s.Settings.Replies == ReplyOn && s.Roles.Tracking == nil && !s.Settings.Asking &&
		!s.monitoring && s.Loop.slots == nil && s.Loop.Engine.monitors.total.Load() == 0 && s.account.Order.IsEmpty()
}

// runFastPath runs a command on the fast path if it qualifies, and reports whether it did. mayUseFastPath must be true.
// The result is also false if the session has been postponed.
func (s *Session) runFastPath(c *command.Ctx, p *ParsedCommand) bool {
	l := s.Loop
	e := l.Engine
	const perSlot = IsClustered | pausesSlots | hasOffers | hasMissedSlots // SlotMap.Served covers them
	if !p.fast || e.Conditions.Any(^(perSlot | actsAsCluster | HasMemoryLimit)) {
		return false
	}
	if e.Conditions.Any(HasMemoryLimit) && !l.skipsMemoryCheck(p.row) {
		return false
	}
	if e.Slots != nil {
		l.Slot = l.Worker.Space().SlotOf(l.keyOf(p))
		if !e.Slots.Served[l.Slot] {
			return false
		}
	}
	row := p.row
	l.ReplyMark = len(c.Buf)
	c.Reset()
	c.Args = l.Argv[p.from:p.to:p.to]
	c.Row = row
	s.lastRow = row
	c.Keys = append(c.Keys[:0], l.keyOf(p))
	if invariants.Enabled {
		s.CheckACL(c, row) // always passes, but records which keys the handler may access
	}
	l.Clock.Begin(l, s, row, c.Args)
	c.ZeroCopy = s.zeroCopy
	if row.Flags&cmdtable.FollowsLinks == 0 {
		if !l.callOnKeys(s, c, row, true) {
			return false
		}
	} else if !l.tryWithLinks(s, c, row) {
		return false
	}
	l.account(s, c, row, p.Size, 0)
	if c.Errors != 0 {
		l.CountErrors(c)
	}
	s.appendPendingPush(c)
	return true
}

// tryWithLinks is like callOnKeys, for a command with the flag cmdtable.FollowsLinks. It returns false if the command
// has changed nothing because it could not lock a linked key. The command must then take the slow path.
func (l *Loop) tryWithLinks(s *Session, c *command.Ctx, row *cmdtable.Row) (done bool) {
	c.MaySuspend |= command.ForGate
	called := l.callOnKeys(s, c, row, true)
	c.MaySuspend &^= command.ForGate
	return called && c.Suspension.For != command.ForGate
}
