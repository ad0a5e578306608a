package acl

import (
	"maps"
	"slices"
	"strings"

	"vermilion/internal/cmdtable"
)

// permissions holds the selectors of a user or role. The first is the root selector, made of the rules outside
// parentheses; it always exists.
type permissions []selector

func (us *Users) newPermissions() permissions { return permissions{us.newSelector()} }

func (us *Users) newSelector() selector {
	return selector{table: us.table, allChannels: us.allChannels}
}

// clone returns a deep copy.
func (p permissions) clone() permissions {
	c := make(permissions, len(p))
	for i := range p {
		c[i] = p[i].clone()
	}
	return c
}

// selector is a set of command, key, channel and database rules that must be satisfied together.
type selector struct {
	table    *cmdtable.Table
	commands bitmap // allowed commands, by command ID
	// commands that are added in the future are allowed, because the rules began with +@all
	futureCommands bool
	allCommands    bool             // the rules allow all commands, without an exception
	rules          []string         // command rules since the last +@all or -@all
	firstArgs      map[int][]string // allowed first arguments, by command ID
	allKeys        bool
	keys           []keyPattern
	allChannels    bool
	channels       []string
	databases      databases // databases.list is never modified in place, so clones can share it
}

// Access is the permission to read a key, write it, or both.
type Access uint8

// The kinds of access, which can be combined.
const (
	Read Access = 1 << iota
	Write
)

type keyPattern struct {
	pattern string
	access  Access
}

func (s *selector) clone() selector {
	c := *s
	c.commands = slices.Clone(s.commands)
	c.rules = slices.Clone(s.rules)
	c.firstArgs = maps.Clone(s.firstArgs) // a shallow copy suffices, because the lists are never modified in place
	c.keys = slices.Clone(s.keys)
	c.channels = slices.Clone(s.channels)
	return c
}

// bitmap is a set of command IDs.
type bitmap []uint64

func (b bitmap) has(id int) bool { return id/64 < len(b) && b[id/64]>>(id%64)&1 != 0 }

func (b *bitmap) set(id int, on bool) {
	if *b == nil {
		*b = make(bitmap, (cmdtable.Count()+63)/64)
	}
	if on {
		(*b)[id/64] |= 1 << (id % 64)
	} else {
		(*b)[id/64] &^= 1 << (id % 64)
	}
}

// setAll allows or forbids every command.
func (s *selector) setAll(on bool) {
	s.commands = nil
	s.rules = nil
	s.firstArgs = nil
	s.futureCommands, s.allCommands = on, on
	if on {
		for id := range cmdtable.Count() {
			s.commands.set(id, true)
		}
	}
}

// setCommand allows or forbids a command with all its subcommands.
func (s *selector) setCommand(row *cmdtable.Row, on bool) {
	s.commands.set(row.ID, on)
	delete(s.firstArgs, row.ID)
	for _, sub := range row.Sub {
		s.commands.set(sub.ID, on)
	}
	s.allCommands = s.allCommands && on
}

// recordRule appends a rule to s.rules and removes the rules that it supersedes: those for the same name and for its
// subcommands or first arguments.
func (s *selector) recordRule(name string, on bool) {
	name = strings.ToLower(name)
	s.rules = slices.DeleteFunc(s.rules, func(rule string) bool {
		old, ok := strings.CutPrefix(rule[1:], name)
		return ok && (old == "" || old[0] == '|')
	})
	s.rules = append(s.rules, sign(on)+name)
}

// setCategory allows or forbids the commands of a category.
func (s *selector) setCategory(cat cmdtable.Category, on bool) {
	for row := range Commands(s.table, cat) {
		s.setCommand(row, on)
	}
}

// Commands yields the commands and subcommands that belong to a category. Each command precedes its subcommands.
func Commands(table *cmdtable.Table, cat cmdtable.Category) func(yield func(*cmdtable.Row) bool) {
	return func(yield func(*cmdtable.Row) bool) {
		for row := range rows(table) {
			if row.Cats&cat != 0 && !yield(row) {
				return
			}
		}
	}
}

// rows yields all commands of a table, each followed by its subcommands.
func rows(table *cmdtable.Table) func(yield func(*cmdtable.Row) bool) {
	return func(yield func(*cmdtable.Row) bool) {
		for _, row := range table.All() {
			if !yield(row) {
				return
			}
			for _, sub := range row.Sub {
				if !yield(sub) {
					return
				}
			}
		}
	}
}

// allowFirstArg allows a command when its first argument is arg.
func (s *selector) allowFirstArg(row *cmdtable.Row, arg string) {
	args := s.firstArgs[row.ID]
	if slices.ContainsFunc(args, func(a string) bool { return strings.EqualFold(a, arg) }) {
		return
	}
	if s.firstArgs == nil {
		s.firstArgs = map[int][]string{}
	}
	s.firstArgs[row.ID] = append(slices.Clip(args), arg)
}

// allowKeys allows a kind of access to the keys that match a pattern.
func (s *selector) allowKeys(pattern string, a Access) {
	for i := range s.keys {
		if s.keys[i].pattern == pattern {
			s.keys[i].access |= a
			return
		}
	}
	s.keys = append(s.keys, keyPattern{pattern, a})
}
