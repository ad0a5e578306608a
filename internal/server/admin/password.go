package admin

import (
	"fmt"
	"strings"

	"vermilion/internal/acl"
	"vermilion/internal/keyspace"
)

// CheckDefaultUser returns an error if a declaration of the default user would cancel requirepass. place says where the
// declaration is.
func (a *Admin) CheckDefaultUser(rules []string, place string) error {
	origin, yields := a.cfg.PasswordOrigin()
	switch conflict := a.engine.Users.ConflictOf(rules); {
	case conflict == acl.NeedsNoPassword:
		return fmt.Errorf("%s sets a password, but 'user default' (%s) has nopass, which would let anybody in. "+
			"Remove one of them, or replace nopass with the word requirepass", origin, place)
	case conflict == acl.OtherPassword && !yields:
		return fmt.Errorf("%s and 'user default' (%s) give different passwords. Remove one of them, or replace the "+
			"user's password with the word requirepass", origin, place)
	}
	return nil
}

// checkACLFile is CheckDefaultUser for the text of the ACL file.
func (a *Admin) checkACLFile(text string) error {
	rules, line := acl.FindDefault(text)
	if line == 0 {
		return nil
	}
	return a.CheckDefaultUser(rules, fmt.Sprintf("line %d of %s", line, a.cfg.Aclfile))
}

// warnAboutACLFile logs if the ACL file disagrees with the requirepass that CONFIG REWRITE has just written. That is no
// error, because ACL SAVE may follow. The caller must not hold the gate.
func (a *Admin) warnAboutACLFile() {
	if a.cfg.Aclfile == "" {
		return
	}
	text, err := a.cfg.ReadText(a.cfg.Aclfile)
	if err != nil {
		return
	}
	_ = a.engine.WithGate(func(*keyspace.Worker) { // fails only if the server is stopping
		if err := a.checkACLFile(text); err != nil && !a.engine.Users.Default().AllowsAnonymous() {
			a.log.Warningf("WARNING: Run ACL SAVE, or the server will not start again: %v", err)
		}
	})
}

// withRevocation returns a user's line such that CheckDefaultUser accepts it beside a value of requirepass.
func (a *Admin) withRevocation(line, password string) string {
	if _, yields := a.cfg.PasswordOrigin(); yields {
		return line
	}
	return a.engine.Users.WithRevocation(line, password)
}

// storedLines returns the function that gives what CONFIG REWRITE writes for the line of a user, or "" for nothing. It
// avoids storing requirepass a second time, because that copy would disagree with a later edit.
func (a *Admin) storedLines() func(line string) string {
	users := a.engine.Users
	password, isElsewhere := a.cfg.PasswordAfterRewrite(users.Default().Accepts)
	return func(line string) string {
		switch {
		case isElsewhere: // the line also keeps the server from starting without that password
			line = acl.WithPasswordRule(line, password)
		case line == users.ImpliedLine():
			return ""
		}
		return a.withRevocation(line, password)
	}
}

// aclFileText returns what ACL SAVE writes. atRestart is the requirepass that the configuration has now. The text must
// agree with that, and for ACL LOAD with the current one.
func (a *Admin) aclFileText(atRestart string) string {
	current := a.cfg.Requirepass
	wasRead := current != "" && (a.cfg.PasswordIsUnchanged() || a.cfg.PasswordIsExternal())
	isConfigured := atRestart != "" && (atRestart == current || wasRead) // its source may have been edited since
	var b strings.Builder
	for _, line := range a.engine.Users.Lines(false) {
		if isConfigured {
			line = acl.WithPasswordRule(line, current)
		} else {
			line = a.withRevocation(line, atRestart)
		}
		b.WriteString(a.withRevocation(line, current) + "\n")
	}
	return b.String()
}
