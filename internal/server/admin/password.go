package admin

import (
	"fmt"

	"vermilion/internal/acl"
)

// CheckDefaultUser returns an error if a declaration of the default user would cancel requirepass. place says where the
// declaration is.
func (a *Admin) CheckDefaultUser(rules []string, place string) error {
	origin, yields := a.cfg.PasswordOrigin()
	switch conflict := a.engine.Users.ConflictOf(rules); {
	case conflict == acl.NeedsNoPassword:
		return fmt.Errorf("%s sets a password, but 'user default' (%s) has nopass, which would let anybody in. "+
			"Remove one of them, or replace nopass with the word requirepass", origin, place)
	case conflict == acl.NoConflict || yields:
	case conflict == acl.OtherPassword:
		return fmt.Errorf("%s and 'user default' (%s) give different passwords. Remove one of them, or make them agree",
			origin, place)
	default: // the server must start with the files that it has saved, and those cannot be told from edited ones
		a.log.Warningf("WARNING: The password of %s is not valid, because 'user default' (%s) replaces it. "+
			"Remove one of them, or make them agree.", origin, place)
	}
	return nil
}

// storedLine returns what CONFIG REWRITE writes for the line of a user, or "" for nothing. It avoids storing the
// password of the default user a second time, because that copy would override a later change of requirepass.
func (a *Admin) storedLine(line string) string {
	switch users := a.engine.Users; {
	case a.cfg.PasswordIsExternal(): // the line also keeps the server from starting without that password
		return users.WithoutRequirepass(line)
	case line == users.ImpliedLine() && !a.cfg.PasswordIsOverridden():
		return ""
	}
	return line
}

// aclFileText returns what ACL SAVE writes.
func (a *Admin) aclFileText() string {
	text := a.engine.Users.Text()
	if a.cfg.PasswordIsExternal() {
		return a.engine.Users.WithoutRequirepass(text)
	}
	return text
}
