package registry

import (
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/command"
	"vermilion/internal/search/schema"
)

// ErrNoPermission is the error reply for a user without access to the keys of an index.
const ErrNoPermission = "NOPERM User does not have the required permissions to query the index"

// Prefixes returns the key prefixes of all generations (versions) of the index.
func (ix *Index) Prefixes() []string {
	if len(ix.generations) == 1 {
		return ix.generations[0].Schema.Prefixes
	}
	var all []string
	for _, g := range ix.generations {
		all = append(all, g.Schema.Prefixes...)
	}
	return all
}

// MayRead reports whether the user may run the command in c on an index.
//
// An index reveals the contents of its keys, even through its statistics. So a single ACL selector must grant three
// things: the command, access to database 0, and read access to every key with the index's prefixes. The engine's
// general ACL check covers only the first two, because the prefixes are not among the command's arguments.
func MayRead(c *command.Ctx, ix *Index) bool { return c.MayUsePrefixes(ix.Prefixes(), acl.Read) }

// MayDelete is like MayRead for a command that deletes the documents, which also requires write access.
func MayDelete(c *command.Ctx, ix *Index) bool {
	return c.MayUsePrefixes(ix.Prefixes(), acl.Read|acl.Write)
}

// MayCreate reports whether the user may run the FT.CREATE in c. The user needs access to the keys of the new index,
// and to the keys of any index that it replaces.
func (r *Registry) MayCreate(c *command.Ctx) bool {
	if len(c.Args) < 3 || c.User == nil || c.User.Unrestricted() {
		return true
	}
	argv, replace := cutReplace(c.Args)
	sch, err := schema.Parse(argv[2:])
	if err != nil {
		return true // allow the command, so that it fails with the syntax error instead of NOPERM
	}
	prefixes := sch.Prefixes
	if old := r.Lookup(argv[1]); replace && old != nil {
		prefixes = slices.Concat(prefixes, old.Prefixes())
	}
	if sch.Temporary { // the documents are deleted when the index expires, so write access is needed too
		return c.MayUsePrefixes(prefixes, acl.Read|acl.Write)
	}
	return c.MayUsePrefixes(prefixes, acl.Read)
}
