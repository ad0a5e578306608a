package acl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/base/textfile"
	"vermilion/internal/cmdtable"
)

// Declaration is a line "user name rules ..." or "role name rules ..." of a configuration file.
type Declaration struct {
	Kind  string // user or role
	Name  string
	Rules []string
}

// Declare parses and validates a user or role line. previous holds the preceding declarations and is used to detect
// duplicates. Unknown commands and roles, and a missing requirepass, are accepted here and rejected later by Load. On
// error, badIndex is the index of the invalid word.
func Declare(previous []Declaration, words []string) (d Declaration, badIndex int, err error) {
	d = Declaration{Kind: words[0], Name: words[1]}
	if slices.ContainsFunc(previous, func(e Declaration) bool { return e.Kind == d.Kind && e.Name == d.Name }) {
		return d, 1, errDuplicate(d.Kind)
	}
	if d.Kind == "role" {
		if err := checkRoleName(d.Name); err != nil {
			return d, 1, err
		}
	}
	rules, unmatched := joinSelectors(words[2:])
	if unmatched != "" {
		return d, 2, RuleError("Wrong format")
	}
	scratch := NewUsers(cmdtable.ServerTable(), false)
	apply, _ := scratch.begin(d.Kind, d.Name)
	for i, rule := range rules {
		err := apply(rule)
		leftToLoad := errors.Is(err, ErrUnknown) || errors.Is(err, ErrNoRole) || errors.Is(err, errNoRequirepass)
		if err != nil && !leftToLoad {
			return d, min(i+2, len(words)-1), err
		}
	}
	d.Rules = rules
	return d, 0, nil
}

func errDuplicate(kind string) error {
	return RuleError("Duplicate " + kind + " found. A " + kind + " can only be defined once in config files")
}

// begin creates a user or role without rules and returns two functions. The first applies one rule to the new user or
// role, and the second stores it.
func (us *Users) begin(kind, name string) (apply func(rule string) error, commit func()) {
	if kind == "role" {
		r := us.newRole(name)
		return func(rule string) error { return us.applyPermission(&r.permissions, rule) }, func() { us.putRole(r) }
	}
	u := us.newUser(name)
	return func(rule string) error { return us.apply(u, rule) }, func() {
		u.rebuildSelectors()
		us.put(u)
	}
}

// Load creates the declared roles and users at startup. It returns the names of the disabled users, because declaring a
// user without "on" may be a mistake.
func (us *Users) Load(all []Declaration) (disabled []string, err error) {
	for _, kind := range kinds {
		for _, d := range all {
			if d.Kind != kind {
				continue
			}
			if !ValidName(d.Name) {
				return nil, RuleError("Spaces not allowed in ACL usernames")
			}
			apply, commit := us.begin(kind, d.Name)
			for _, rule := range d.Rules {
				if err := apply(rule); err != nil {
					const text = "Error loading ACL rule '%s' for the %s named '%s': %w"
					return nil, fmt.Errorf(text, rule, kind, d.Name, err)
				}
			}
			commit()
			if kind == "user" && !us.byName[d.Name].enabled {
				disabled = append(disabled, d.Name)
			}
		}
	}
	return disabled, nil
}

// kinds lists the line types in processing order. Roles come first because users refer to them.
var kinds = [...]string{"role", "user"}

// Normalize converts the words of a user or role line to the canonical form that Users.Lines returns. It returns "" for
// an invalid line.
func (us *Users) Normalize(words []string) string {
	scratch := &Users{map[string]*User{}, us.roles, us.table, us.allChannels, us.requirepass}
	d, _, err := Declare(nil, words)
	if err == nil {
		if d.Kind == "role" {
			scratch.roles = map[string]*Role{} // use a separate map, so that the real roles stay unchanged
		}
		_, err = scratch.Load([]Declaration{d})
	}
	switch {
	case err != nil:
		return ""
	case d.Kind == "role":
		return scratch.roles[d.Name].line()
	}
	return scratch.byName[d.Name].line(false)
}

// put stores u under its name. An existing user is overwritten in place, because client sessions hold pointers to it.
func (us *Users) put(u *User) {
	if old := us.byName[u.Name]; old != nil {
		*old = *u
		return
	}
	us.byName[u.Name] = u
}

// Text returns the contents of an ACL file, with one line per role and user.
func (us *Users) Text() string { return strings.Join(us.Lines(false), "\n") + "\n" }

// Replace replaces all users and roles with those in the ACL file text, and returns the deleted users. path is used
// only in error messages. A user that still exists is updated in place, so pointers to it stay valid. If any line is
// invalid, nothing changes and the error describes all invalid lines. If the text lacks the default user, that user
// has all permissions and the password of requirepass.
func (us *Users) Replace(path, text string) (deleted []*User, err error) {
	next := &Users{map[string]*User{}, map[string]*Role{}, us.table, us.allChannels, us.requirepass}
	var errs strings.Builder
	for _, kind := range kinds {
		for i, line := range strings.Split(text, "\n") {
			words := splitLine(line)
			if len(words) == 0 || (words[0] == "role") != (kind == "role") {
				continue
			}
			if lineErrs := next.loadLine(path, i+1, words); lineErrs != "" {
				errs.WriteString(lineErrs)
				if hint := textfile.LineHint(line); hint != "" {
					errs.WriteString(hint[1:] + " ")
				}
				if strings.Contains(strings.Join(words, " "), "\t") {
					errs.WriteString("(words must be separated by spaces, not tabs) ")
				}
			}
		}
	}
	if errs.Len() != 0 {
		return nil, errors.New(errs.String() +
			"WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	if next.byName[DefaultName] == nil {
		next.byName[DefaultName] = next.newDefaultWithPassword()
	}
	old := us.byName
	us.byName, us.roles = map[string]*User{}, next.roles
	for name, u := range old {
		if next.byName[name] != nil {
			us.byName[name] = u
		} else {
			deleted = append(deleted, u)
		}
	}
	for _, u := range next.byName {
		us.put(u)
	}
	return deleted, nil
}

// splitLine returns the words of a line of an ACL file. A comment has none.
func splitLine(line string) (words []string) {
	line = strings.Trim(line, " \t\r\n")
	if strings.HasPrefix(line, "#") {
		return nil
	}
	for word := range strings.SplitSeq(line, " ") {
		word = strings.Trim(word, "\t")
		if word != "" {
			words = append(words, word)
		}
	}
	if strings.HasPrefix(line, "user  on ") || strings.HasPrefix(line, "user  off ") { // Text wrote an empty name
		return slices.Insert(words, 1, "")
	}
	return words
}

// loadLine creates the user or role on line n and returns its error messages, if any.
func (us *Users) loadLine(path string, n int, words []string) (errs string) {
	kind := words[0]
	switch {
	case kind == "role" && len(words) < 2:
		return fmt.Sprintf("%s:%d: role requires a role name. ", path, n)
	case kind != "role" && (kind != "user" || len(words) < 2):
		return fmt.Sprintf("%s:%d should start with user keyword followed by the username. ", path, n)
	}
	name := words[1]
	if kind == "role" {
		if err := checkRoleName(name); err != nil {
			return fmt.Sprintf("%s:%d: invalid role name '%s': %s. ", path, n, name, err)
		}
	} else if !ValidName(name) {
		return fmt.Sprintf("'%s:%d: username '%s' contains invalid characters. ", path, n, name)
	}
	if (kind == "role" && us.roles[name] != nil) || (kind == "user" && us.byName[name] != nil) {
		return fmt.Sprintf("WARNING: Duplicate %s '%s' found on line %d. ", kind, name, n)
	}
	rules, unmatched := joinSelectors(words[2:])
	if unmatched != "" {
		return fmt.Sprintf("%s:%d: Unmatched parenthesis in selector definition.", path, n)
	}
	apply, commit := us.begin(kind, name)
	reported := false
	for _, rule := range rules {
		err := apply(rule)
		switch {
		case errors.Is(err, ErrUnknown) || errors.Is(err, ErrNoRole):
			// These errors come only from rules that name a command, category or role. Such rules contain no password,
			// so the message can quote them.
			errs += fmt.Sprintf("%s:%d: Error in applying operation '%s': %s. ", path, n, rule, err)
		case err != nil && !reported:
			if kind == "role" {
				err = fmt.Errorf("Error in role declaration: %w", err)
			}
			errs += fmt.Sprintf("%s:%d: %s. ", path, n, err)
			reported = true
		}
	}
	commit()
	return errs
}
