package command

import (
	"vermilion/internal/acl"
	"vermilion/internal/base/invariants"
)

// The ACL check before a command covers only the keys that the command's arguments name. A handler that accesses other
// keys must first call one of the functions in this file.
//
// In builds with the invariants tag, a debug assertion panics if a handler accesses a key that no ACL check has
// covered. These functions therefore also record the keys that they check in keyspace.Scope, which the assertion
// consults.

// MayUsePrefixes reports whether the user may run the command on all keys that begin with one of the prefixes.
func (c *Ctx) MayUsePrefixes(prefixes []string, access acl.Access) bool {
	if invariants.Enabled && c.W != nil && c.W.Scope() != nil {
		scope := c.W.Scope()
		scope.Prefixes = append(scope.Prefixes, prefixes...)
	}
	return c.User == nil || c.User.AllowsPrefixes(c.Row, c.Args, c.DB.Index, prefixes, access)
}

// MayUseKey reports whether the user may run the command on one more key.
func (c *Ctx) MayUseKey(name []byte, access acl.Access) bool {
	if invariants.Enabled && c.W != nil && c.W.Scope() != nil {
		c.W.Scope().AddKey(name)
	}
	return c.User == nil || c.User.AllowsKey(c.Row, c.Args, c.DB.Index, name, access)
}

// mayReadAllKeys reports whether the user may read every key, as required by commands such as SORT with a BY pattern.
func (c *Ctx) mayReadAllKeys() bool {
	if invariants.Enabled && c.W.Scope() != nil {
		c.W.Scope().AllKeys = true
	}
	return c.User == nil || c.User.ReadsAllKeys(c.Row, c.Args, c.DB.Index)
}

// SeesKey reports whether the reply may name a key of the selected database that the command's arguments do not name.
func (c *Ctx) SeesKey(name []byte) bool { return c.User == nil || c.User.SeesKey(c.DB.Index, name) }

// SeesAllKeys reports whether SeesKey holds for every name, so that a loop over many keys need not call it.
func (c *Ctx) SeesAllKeys() bool { return c.User == nil || c.User.SeesAllKeys(c.DB.Index) }

const errHiddenKeys = "NOPERM The result would be incomplete, because this user has no permissions to access some keys"

// ReplyWithAllNames replies with the names that list passes to add, or with an error if the user may not see one of
// them. It is for callers that take the list for complete: a tool that moves a slot would lose the omitted keys.
func (c *Ctx) ReplyWithAllNames(list func(add func(name []byte))) {
	mark, n := c.Mark(), 0
	complete := true
	list(func(name []byte) {
		complete = complete && c.SeesKey(name)
		c.Bulk(name)
		n++
	})
	if !complete {
		c.refuseIncomplete(mark)
		return
	}
	c.SetArray(mark, n)
}

// refuseIncomplete replaces the names that were written since mark with an error.
func (c *Ctx) refuseIncomplete(mark int) {
	c.Buf = c.Buf[:mark]
	c.Error(errHiddenKeys)
}
