package engine

import (
	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// Most commands are plain ones: about a single key, of a client in no special state, on a server in none either. They
// run without the questions that execute asks, because the answers are known.

// fastPathRows says by row ID which commands can be plain.
func (e *Engine) fastPathRows() []bool {
	const special = cmdtable.Blocking | cmdtable.Protected | cmdtable.ScriptRunner | cmdtable.RunsTask
	fast := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		fast[row.ID] = e.oneKey[row.ID] > 0 && e.handlers[row.ID] != nil && row.Sub == nil && row.Flags&special == 0
	}
	return fast
}

// mayUseFastPath says whether the session's commands can be plain. Only a command that is not plain, or another thread
// with the gate closed, can change that.
func (s *Session) mayUseFastPath() bool {
	return s.Class == config.ClientNormal && !s.replicates() && s.Auth.Authenticated && s.User.Free() &&
		s.multi == nil && s.Settings.Replies == ReplyOn && s.Roles.Tracking == nil && !s.Settings.Asking && !s.monitoring &&
		s.Loop.slots == nil && s.Loop.Engine.monitors.total.Load() == 0
}

// runFastPath runs a command of a plain session if it is a plain one; if not, nothing has happened.
func (s *Session) runFastPath(c *command.Ctx, p *ParsedCommand) bool {
	l := s.Loop
	e := l.Engine
	if !p.fast || e.Conditions.Any(^IsClustered) {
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
	c.Args, c.Row, s.lastRow = l.Argv[p.from:p.to:p.to], row, row
	c.Keys = append(c.Keys[:0], l.keyOf(p))
	if invariants.Enabled {
		s.CheckACL(c, row) // it allows everything, but records the scope
	}
	l.Clock.Begin(l, s, row, c.Args)
	c.ZeroCopy = s.zeroCopy
	l.callOnKeys(s, c, row)
	l.account(s, c, row, p.Size, 0)
	if c.Errors != 0 {
		l.CountErrors(c)
	}
	s.appendPendingPush(c)
	return true
}
