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

// WithoutRequirepass returns text, which consists of Lines, with passwordRule in place of the hash of requirepass.
func (us *Users) WithoutRequirepass(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if us.requirepass != "" && strings.HasPrefix(line, "user "+DefaultName+" ") {
			line = strings.Replace(line, " #"+us.requirepass, " "+passwordRule, 1)
		}
		b.WriteString(line)
	}
	return b.String()
}

// A Conflict is the way in which a declaration of the default user disagrees with requirepass.
type Conflict int

// Conflicts.
const (
	NoConflict Conflict = iota
	// NeedsNoPassword means that anybody could log in.
	NeedsNoPassword
	// OtherPassword means that the declaration has other passwords, and that a person has written it.
	OtherPassword
	// OtherHash means that the declaration has other passwords, and that a server may have written it: it saves the
	// default user as ACL SETUSER has left it, and passwords only as hashes.
	OtherHash
)

// ConflictOf compares the rules of a declaration of the default user with requirepass. It ignores invalid rules.
func (us *Users) ConflictOf(rules []string) Conflict {
	u := us.newUser(DefaultName)
	rules, _ = joinSelectors(rules)
	for _, rule := range rules {
		_ = us.apply(u, rule) // Load and Replace report the error
	}
	switch {
	case us.requirepass == "" || !u.enabled || slices.Contains(u.passwords, us.requirepass):
		return NoConflict
	case u.nopass:
		return NeedsNoPassword
	case slices.ContainsFunc(rules, func(rule string) bool { return strings.HasPrefix(rule, ">") }):
		return OtherPassword
	}
	return OtherHash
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
