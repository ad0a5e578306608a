package engine

import (
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/server/accounts"
)

// This file connects sessions to package accounts.

// LogIn makes u the session's user, or returns an error reply if u has too many connections.
func (s *Session) LogIn(u *acl.User) (errText string) {
	e := s.Loop.Engine
	if s.account.Join(e.Counters.Accounts.Of(u)) || !accounts.NeedsPlace(u) {
		s.SetUser(u, true)
		return ""
	}
	if s.User == e.Users.Default() && s.User.AllowsAnonymous() { // or leaked connections would pile up as that user
		s.Auth.Authenticated, s.Auth.refused = false, true
		s.UpdateAccount()
	}
	return e.Counters.Accounts.Refuse(u, s.Loop.Index)
}

// SetUser changes the session's user, even if that leaves it without a place.
func (s *Session) SetUser(u *acl.User, authenticated bool) {
	s.User, s.Auth.Authenticated, s.Auth.refused = u, authenticated, false
	s.UpdateAccount()
}

// UpdateAccount moves the session to the account for its user and role, and takes a place there if it can.
func (s *Session) UpdateAccount() {
	book := s.Loop.Engine.Counters.Accounts
	switch {
	case s.needsAuth() || s.IsClosed():
		s.account.Attach(book.NoUser)
	case s.isReplicationSource() || s.Class == config.ClientReplica:
		s.account.Join(book.NoUser)
	default:
		if a := book.Of(s.User); !s.account.Join(a) {
			s.account.Attach(a)
		}
	}
}

// isExempt reports whether a command runs whatever the limits of the session's user.
func (s *Session) isExempt(row *cmdtable.Row, argv [][]byte) bool {
	if row != ExecRow || s.multi == nil {
		return accounts.IsExempt(row, argv)
	}
	exempt := true
	s.multi.each(func(row *cmdtable.Row, argv [][]byte) { exempt = exempt && accounts.IsExempt(row, argv) })
	return exempt
}

// refuseWithoutPlace returns the error for a command of a session that has no place and gets none now, or "".
func (s *Session) refuseWithoutPlace(row *cmdtable.Row, argv [][]byte) string {
	s.UpdateAccount()
	if s.account.HasPlace() || s.isExempt(row, argv) {
		return ""
	}
	return s.Loop.Engine.Counters.Accounts.Refuse(s.User, s.Loop.Index)
}

// awaitsShare postpones the session if its next command must wait for its user's share, and reports whether it did.
func (s *Session) awaitsShare(p *ParsedCommand) bool {
	l := s.Loop
	argv := l.Argv[p.from:p.to]
	row := l.Engine.Commands.Resolve(argv)
	if (row != nil && s.isExempt(row, argv)) || s.account.MayRun(l.Clock.Now()-l.Clock.Began) {
		return false
	}
	s.Wait(forShare)
	return true
}

// payShare ends the turn of a session that has a share, and has read and written the given bytes.
func (s *Session) payShare(bytes int64) {
	l := s.Loop
	l.Clock.Flush(l)
	if !s.ScriptSuspended { // otherwise the time is counted when the script ends
		s.account.Spend(max(l.Clock.Now()-l.Clock.Began, 0))
	}
	// A large command waits before it is received, because it then holds memory and keeps other large ones waiting.
	receives := s.Parser.Want() > largeRequestBytes && !s.halted()
	if receives && !s.account.MayReceive() {
		s.Conn.Want(0)
		s.Wait(forShare)
	}
	s.account.EndTurn(bytes, s.IsPostponed() || receives, func() {
		l.Post(func() {
			l.runInGate(func() {
				s.account.Woken()
				if s.waiting == forShare {
					s.Resume()
				}
			})
		})
	})
}

// ChargeBlocked records the time that another thread has spent on the session's blocked command.
func (s *Session) ChargeBlocked(took time.Duration) {
	s.Blocked.durationNs = int64(took)
	s.account.Spend(int64(took))
}

// splitTraffic follows a command that has moved the session out of an account. It charges the replies so far to that
// account, and the given bytes of input, which were counted when they were read, to the new one.
func (l *Loop) splitTraffic(s *Session, old *accounts.Account, input int) {
	now := s.account.Account
	moved := min(int64(input), old.On(l.Index).Input) // less after CONFIG RESETSTAT
	old.On(l.Index).Input -= moved
	now.On(l.Index).Input += moved
	s.account.Account = old
	l.endReplies(s)
	s.account.Account = now
	l.beginReplies(s, s.Conn.Unsent())
}
