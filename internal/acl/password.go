package acl

import (
	"slices"
	"strings"
)

// passwordRule is the rule that gives the default user the password of requirepass. It stands in files for a password
// that is kept elsewhere, and that may change there.
const passwordRule = "requirepass"

// addRequirepass applies passwordRule.
func (us *Users) addRequirepass(u *User) error {
	switch {
	case u.Name != DefaultName:
		return ErrSyntax
	case us.requirepass == "":
		return errNoRequirepass
	}
	return u.setPassword('#', us.requirepass)
}

const errNoRequirepass RuleError = "The rule 'requirepass' needs a password from requirepass or requirepass-file"

// newDefaultWithPassword returns the default user of a server whose files do not declare it.
func (us *Users) newDefaultWithPassword() *User {
	u := us.newDefault()
	if us.requirepass != "" {
		u.passwords, u.nopass = []string{us.requirepass}, false
	}
	return u
}

// ImpliedLine returns the one of Lines that a file need not have, because requirepass implies it.
func (us *Users) ImpliedLine() string { return us.newDefaultWithPassword().line(false) }

// WithPasswordRule returns one of Lines, with passwordRule in place of the default user's hash of a password.
func WithPasswordRule(line, password string) string {
	if password == "" || !strings.HasPrefix(line, "user "+DefaultName+" ") {
		return line
	}
	return strings.Replace(line, " #"+hashPassword([]byte(password)), " "+passwordRule, 1)
}

// WithRevocation returns one of Lines. If it declares the default user, who lacks the password, the result adds the
// password and removes it again. ConflictOf accepts that for this password, but for no later one.
func (us *Users) WithRevocation(line, password string) string {
	u := us.Default()
	if password == "" || !strings.HasPrefix(line, "user "+DefaultName+" on ") || u.Accepts([]byte(password)) {
		return line
	}
	hash := hashPassword([]byte(password))
	return line + " #" + hash + " !" + hash
}

// A Conflict is the way in which a declaration of the default user disagrees with requirepass.
type Conflict int

// Conflicts.
const (
	NoConflict Conflict = iota
	// NeedsNoPassword means that anybody could log in.
	NeedsNoPassword
	// OtherPassword means that the declaration neither has the password nor revokes it.
	OtherPassword
)

// ConflictOf compares the rules of a declaration of the default user with requirepass. It ignores invalid rules.
func (us *Users) ConflictOf(rules []string) Conflict {
	u := us.newUser(DefaultName)
	rules, _ = joinSelectors(rules)
	hasPassword := false // at any point
	for _, rule := range rules {
		_ = us.apply(u, rule) // Load and Replace report the error
		hasPassword = hasPassword || slices.Contains(u.passwords, us.requirepass)
	}
	switch {
	case us.requirepass == "" || !u.enabled:
		return NoConflict
	case u.nopass:
		return NeedsNoPassword
	case hasPassword:
		return NoConflict
	}
	return OtherPassword
}

// FindDefault returns the rules of the default user in the text of an ACL file, and their line, or 0 if there is none.
func FindDefault(text string) (rules []string, line int) {
	for i, line := range strings.Split(text, "\n") {
		if words := splitLine(line); len(words) >= 2 && words[0] == "user" && words[1] == DefaultName {
			return words[2:], i + 1
		}
	}
	return nil, 0
}
