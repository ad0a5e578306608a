package search

import (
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
// user, so this node decides by its own definitions.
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
