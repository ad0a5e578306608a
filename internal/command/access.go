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
