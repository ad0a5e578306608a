package acl

import (
	"slices"
	"strings"
)

// A user may learn the name of a key if any of its selectors has the key's database and a pattern that matches, for
// reading or for writing. The selector need not allow the command that reveals the name. That way, a listing has every
// key that the user can do anything with, and no cached key goes without an invalidation.

// SeesKey reports whether the user may learn the name of a key in database db.
func (u *User) SeesKey(db int, name []byte) bool {
	return u.anySelector(db, func(s *selector) bool { return s.allowsKey(name, 0) })
}

// SeesAllKeys reports whether the user may learn the name of every key in database db.
func (u *User) SeesAllKeys(db int) bool { return u.SeesAllMatches(db, "*") }

// SeesAllMatches reports whether the rules show that the user sees every key in database db that matches a pattern. It
// recognizes the user's own patterns, and patterns that begin with a prefix of the user.
func (u *User) SeesAllMatches(db int, pattern string) bool {
	prefix, _ := LiteralPrefix(pattern)
	return u.anySelector(db, func(s *selector) bool {
		return s.allowsPrefix([]byte(prefix), Read|Write) ||
			slices.ContainsFunc(s.keys, func(p keyPattern) bool { return p.pattern == pattern })
	})
}

// AnyDatabase stands for all databases in MaySeePrefix.
const AnyDatabase = -1

// MaySeePrefix reports whether the user may see some key in database db that begins with a prefix. It looks only at the
// literal beginnings of the user's patterns, so only the result false is certain.
func (u *User) MaySeePrefix(db int, prefix string) bool {
	overlaps := func(p keyPattern) bool {
		literal, goesOn := LiteralPrefix(p.pattern)
		return strings.HasPrefix(literal, prefix) || (goesOn && strings.HasPrefix(prefix, literal))
	}
	return u.anySelector(db, func(s *selector) bool { return s.allKeys || slices.ContainsFunc(s.keys, overlaps) })
}

// LiteralPrefix returns the part of a pattern before its first special character, and reports whether there is one.
func LiteralPrefix(pattern string) (literal string, goesOn bool) {
	if i := strings.IndexAny(pattern, `*?[\`); i >= 0 {
		return pattern[:i], true
	}
	return pattern, false
}

// anySelector reports whether a selector that allows database db satisfies condition.
func (u *User) anySelector(db int, condition func(s *selector) bool) bool {
	if u.unrestricted {
		return true
	}
	for i := range u.selectors {
		if s := &u.selectors[i]; (db == AnyDatabase || s.databases.allows(db)) && condition(s) {
			return true
		}
	}
	return false
}
