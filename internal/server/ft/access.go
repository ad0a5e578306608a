package ft

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/search/schema"
)

// An index reveals the contents of the keys that it covers, even through its counters. So a user may create or use an
// index only if a single selector allows the command, database 0, and reading every key with the index's prefixes. The
// engine has checked the command and the database, but it does not know the prefixes.

const errNoPermission = "NOPERM User does not have the required permissions to query the index"

// prefixes returns the key prefixes of all editions of the index.
func (ix *index) prefixes() []string {
	if len(ix.editions) == 1 {
		return ix.editions[0].schema.Prefixes
	}
	var all []string
	for _, e := range ix.editions {
		all = append(all, e.schema.Prefixes...)
	}
	return all
}

// mayRead reports whether the user may run the command on an index.
func mayRead(c *command.Ctx, ix *index) bool { return c.MayUsePrefixes(ix.prefixes(), acl.Read) }

// mayDelete reports whether the user may run the command on an index if it deletes the documents.
func mayDelete(c *command.Ctx, ix *index) bool {
	return c.MayUsePrefixes(ix.prefixes(), acl.Read|acl.Write)
}

// mayUseCursor reports whether the user may run the command on a cursor. The cursor's edition decides, because the
// index may have covered other keys when the cursor was opened.
func mayUseCursor(c *command.Ctx, of *cursor) bool {
	return c.MayUsePrefixes(of.edition.schema.Prefixes, acl.Read)
}

// mayCreate reports whether the user may run an FT.CREATE. That takes access to the keys of the new index, and to those
// of the index that it replaces.
func (s *Search) mayCreate(c *command.Ctx) bool {
	if len(c.Args) < 3 || c.User == nil || c.User.Free() {
		return true
	}
	argv, replace := cutReplace(c.Args)
	sch, err := schema.Parse(argv[2:])
	if err != nil {
		return true // the command will fail with this error
	}
	prefixes := sch.Prefixes
	if old := s.lookup(argv[1]); replace && old != nil {
		prefixes = slices.Concat(prefixes, old.prefixes())
	}
	if sch.Temporary { // its expiry deletes the documents
		return c.MayUsePrefixes(prefixes, acl.Read|acl.Write)
	}
	return c.MayUsePrefixes(prefixes, acl.Read)
}

// mayDefine reports whether the user may run a command that all masters of a cluster will run. They do not know the
// user, so this node decides by its own definitions: see authorize.
func (s *Search) mayDefine(c *command.Ctx) bool {
	switch c.Row.Defines {
	case cmdtable.DefinesNewIndex:
		return s.mayCreate(c)
	case cmdtable.DefinesDictionary:
		return true
	case cmdtable.DefinesAlias: // it may be taken from another index
		if previous := s.indexAt(c, 1); previous != nil && !mayRead(c, previous) {
			return false
		}
	}
	ix := s.target(c)
	switch {
	case ix == nil: // other nodes may have the index, with any prefix
		return c.MayUsePrefixes([]string{""}, acl.Read|acl.Write)
	case s.deletesDocuments(c):
		return mayDelete(c, ix)
	}
	return mayRead(c, ix)
}

// authorize decides by this node's definitions whether a client's change may run, and whether it deletes documents.
// These may be out of date by the time that a master runs it, so it gets the condition that they still hold there.
// Inside the gate.
func (s *Search) authorize(o *change) error {
	c := o.asker
	changesNothing := c.Row.Defines != cmdtable.DefinesNewIndex && s.target(c) == nil
	if !changesNothing && !s.mayDefine(c) {
		return errors.New(errNoPermission)
	}
	o.purge = s.deletesDocuments(c)
	purgesTemporary := o.purge && c.Row.Defines == cmdtable.DropsIndex && len(c.Args) == 2
	if !purgesTemporary && c.MayUsePrefixes([]string{""}, acl.Read|acl.Write) {
		return nil
	}
	names := 1
	switch c.Row.Defines {
	case cmdtable.DefinesDictionary:
		names = 0
	case cmdtable.DefinesAlias:
		names = 2
	}
	for _, name := range c.Args[1:min(1+names, len(c.Args))] {
		o.condition = append(o.condition, line("IFKEYS", string(name), keysChecksum(s.lookup(name)))...)
	}
	return nil
}

// keysChecksum covers all that authorize needs to know of an index, which may be nil. Users choose prefixes, so they
// must not be able to find collisions.
func keysChecksum(ix *index) string {
	if ix == nil {
		return ""
	}
	prefixes := slices.Compact(slices.Sorted(slices.Values(ix.prefixes())))
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%t %q", ix.isTemporary(), prefixes)))
}

// target returns the index that a command changes, or nil if this node does not have it.
func (s *Search) target(c *command.Ctx) *index {
	if c.Row.Defines == cmdtable.DefinesAlias {
		return s.indexAt(c, 2)
	}
	return s.indexAt(c, 1)
}

// indexAt returns the index that argument i names, or nil.
func (s *Search) indexAt(c *command.Ctx, i int) *index {
	if i >= len(c.Args) {
		return nil
	}
	return s.lookup(c.Args[i])
}

// deletesDocuments reports whether a command drops an index together with its documents.
func (s *Search) deletesDocuments(c *command.Ctx) bool {
	switch c.Row.Defines {
	case cmdtable.DropsIndex:
		if len(c.Args) == 2 {
			ix := s.target(c)
			return ix != nil && ix.isTemporary()
		}
		return len(c.Args) == 3 && c.Is(2, "dd")
	case cmdtable.DropsDocuments:
		return len(c.Args) == 2
	}
	return false
}

var watchRow = cmdtable.Lookup([]byte("ft.watch"))

// mayWatch reports whether a user, whose rules have changed, could still start the watch of that name.
func (s *Search) mayWatch(u *acl.User, name string) bool {
	for _, ix := range s.indexes {
		if slices.ContainsFunc(ix.watched(), func(w *watch) bool { return w.name == name }) {
			argv := [][]byte{[]byte(watchRow.Name), []byte(ix.name)}
			return u.AllowsPrefixes(watchRow, argv, 0, ix.prefixes(), acl.Read)
		}
	}
	return true // it has just ended
}
