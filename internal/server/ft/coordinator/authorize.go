package coordinator

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/ft/registry"
)

// mayChange reports whether the user may run a command that will be broadcast to all masters. The user's identity is
// not sent to the other masters, so this node decides based on its own index definitions; see Coordinator.authorize.
func (co *Coordinator) mayChange(c *command.Ctx) bool {
	switch c.Row.Defines {
	case cmdtable.DefinesNewIndex:
		return co.indexes.MayCreate(c)
	case cmdtable.DefinesDictionary:
		return true
	case cmdtable.DefinesAlias: // the alias may currently name another index, so check access to that index too
		if previous := co.indexAt(c, 1); previous != nil && !registry.MayRead(c, previous) {
			return false
		}
	}
	ix := co.target(c)
	switch {
	case ix == nil: // the index may exist on other nodes and cover any keys there, so require access to all keys
		return c.MayUsePrefixes([]string{""}, acl.Read|acl.Write)
	case co.deletesDocuments(c):
		return registry.MayDelete(c, ix)
	}
	return registry.MayRead(c, ix)
}

// authorize checks a client's permission for a change against the local definitions, and determines whether the change
// deletes documents. The caller must hold the gate.
//
// By the time another master runs the change, its indexes may cover other keys than were checked here. So authorize
// attaches a precondition (IFKEYS) that carries the keysChecksum of each index involved. A master runs the change only
// if it computes the same checksums.
func (co *Coordinator) authorize(ch *change) error {
	c := ch.client
	changesNothing := c.Row.Defines != cmdtable.DefinesNewIndex && co.target(c) == nil
	if !changesNothing && !co.mayChange(c) {
		return errors.New(registry.ErrNoPermission)
	}
	ch.purge = co.deletesDocuments(c)
	purgesTemporary := ch.purge && c.Row.Defines == cmdtable.DropsIndex && len(c.Args) == 2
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
		ch.condition = append(ch.condition, resp.Args("IFKEYS", string(name), keysChecksum(co.indexes.Lookup(name)))...)
	}
	return nil
}

// keysChecksum hashes the properties of an index that affect the permission check: its key prefixes, and whether it is
// temporary (dropping a temporary index deletes its documents). ix may be nil. The hash is cryptographic, because a
// user who could choose prefixes with a colliding hash could bypass the check.
func keysChecksum(ix *registry.Index) string {
	if ix == nil {
		return ""
	}
	prefixes := slices.Compact(slices.Sorted(slices.Values(ix.Prefixes())))
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%t %q", ix.IsTemporary(), prefixes)))
}

// target returns the index that a command changes, or nil if this node does not have it.
func (co *Coordinator) target(c *command.Ctx) *registry.Index {
	if c.Row.Defines == cmdtable.DefinesAlias {
		return co.indexAt(c, 2)
	}
	return co.indexAt(c, 1)
}

// indexAt returns the index that argument i names, or nil.
func (co *Coordinator) indexAt(c *command.Ctx, i int) *registry.Index {
	if i >= len(c.Args) {
		return nil
	}
	return co.indexes.Lookup(c.Args[i])
}

// deletesDocuments reports whether a command drops an index together with its documents.
func (co *Coordinator) deletesDocuments(c *command.Ctx) bool {
	switch c.Row.Defines {
	case cmdtable.DropsIndex:
		if len(c.Args) == 2 {
			ix := co.target(c)
			return ix != nil && ix.IsTemporary()
		}
		return len(c.Args) == 3 && c.Is(2, "dd")
	case cmdtable.DropsDocuments:
		return len(c.Args) == 2
	}
	return false
}
