package engine

import (
	"vermilion/internal/acl"
	"vermilion/internal/base/invariants"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/server/listen"
)

// mustLogIn says whether the session may run only what needs no authentication.
func (s *Session) mustLogIn() bool { return !s.Authenticated && !s.Loop.Engine.Users.Default().Open() }

// denied is the error if the session's user may not run the command, or "".
func (s *Session) denied(c *command.Ctx, row *cmdtable.Row) string {
	if s.exemptFromACL(row) {
		return ""
	}
	v := s.Check(c, row)
	if v == acl.Allowed {
		return ""
	}
	return "NOPERM " + Missing(v, s.User, row)
}

// Missing says what a user was denied. It names neither key nor channel.
func Missing(v acl.Verdict, u *acl.User, row *cmdtable.Row) string {
	switch v {
	case acl.DeniedKey:
		return "No permissions to access a key"
	case acl.DeniedChannel:
		return "No permissions to access a channel"
	case acl.DeniedDatabase:
		return "No permissions to access database"
	default:
		return "User " + u.Name + " has no permissions to run the '" + row.FullName() + "' command"
	}
}

// deniedInExec is denied for a command that was allowed when it was queued.
func (s *Session) deniedInExec(c *command.Ctx, row *cmdtable.Row) string {
	reason := "no permission to execute the command or subcommand"
	switch s.Check(c, row) {
	case acl.Allowed:
		return ""
	case acl.DeniedKey:
		reason = "no permission to touch the specified keys"
	case acl.DeniedChannel:
		reason = "no permission to access one of the channels used as arguments"
	case acl.DeniedDatabase:
		reason = "no permission to access the database"
	}
	return "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed " +
		"for the following reason: " + reason
}

// Check asks the user's rules, and puts what they deny into the log.
func (s *Session) Check(c *command.Ctx, row *cmdtable.Row) acl.Verdict {
	db := c.DB.Index
	if t := s.Multi; t != nil && t.exec == nil && inTransaction(row) {
		db = t.db // the command is queued, perhaps after a SELECT
	}
	if invariants.Enabled {
		s.checked = recordScope(s.checked, row, c.Args, db)
	}
	v, pos := s.User.Check(row, c.Args, db)
	if v == acl.Allowed {
		return v
	}
	object := row.FullName()
	if pos != 0 {
		object = string(c.Args[pos])
	}
	s.NoteDenied(c, v, object, s.User.Name)
	return v
}

// NoteDenied puts what a user was denied into the ACL log. object is the command, key or channel.
func (s *Session) NoteDenied(c *command.Ctx, v acl.Verdict, object, user string) {
	e := s.Loop.Engine
	context := acl.TopLevel
	if c.InScript {
		context = acl.InScript
	} else if s.Multi != nil {
		context = acl.InMulti
	}
	e.ACLLog.Add(acl.Entry{
		Verdict: v, Context: context, Object: object, User: user, TimeMs: s.Loop.Worker.Now, Client: s.currentInfo(),
	}, e.Cfg.AcllogMaxLen)
}

// logInAs logs a client in by its certificate: as the first enabled user that has one of the names.
func (s *Session) logInAs(names listen.CertifiedNames) {
	e := s.Loop.Engine
	for _, name := range names {
		if u := e.Users.Get(name); u != nil && u.Enabled() {
			s.User, s.Authenticated = u, true
			e.Log.Verbosef("TLS: Auto-authenticated client as %s", e.hide(name))
			return
		}
	}
	e.ACLLog.Add(acl.Entry{
		Verdict: acl.DeniedCertificate, User: names[len(names)-1],
		TimeMs: e.Space.Now().UnixMilli(), Client: s.currentInfo(),
	}, e.Cfg.AcllogMaxLen)
}

// Shown is an argument as texts show it.
func Shown(arg []byte) string { return command.Quoted(arg, len(arg)) }
