package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
)

// The invariants build asserts that a handler accesses only the databases and keys that the ACL check saw. It does so
// for every client, whatever its user may do, so that any test finds a handler that disagrees with the command table.
// Session.Check records a keyspace.Scope, and Loop.Handle gives it to the worker while the handler runs. Checks that
// the handler makes itself (SORT ... BY, the prefixes of an index) widen the scope.

// recordScope returns what the ACL check sees of a command line while the database selected is selected. It reuses
// scope if that is not nil.
func recordScope(scope *keyspace.Scope, row *cmdtable.Row, argv [][]byte, selected int) *keyspace.Scope {
	if scope == nil {
		scope = new(keyspace.Scope)
	}
	scope.Reset(row.FullName())
	scope.AllDBs = row.DBs&cmdtable.DBAll != 0
	// As in Redis, key patterns do not restrict commands that name no keys, such as SCAN and FLUSHALL.
	scope.AllKeys = scope.AllDBs || row.Flags&cmdtable.TouchesArbitrary != 0
	var keyBuf [16]cmdtable.KeyRef
	keys := row.CheckedKeys(argv, keyBuf[:0])
	for _, ref := range keys {
		scope.AddKey(argv[ref.Pos])
	}
	var dbBuf [4]cmdtable.DBRef
	for _, ref := range row.Databases(argv, selected, len(keys) != 0, dbBuf[:0]) {
		scope.DBs = append(scope.DBs, ref.DB)
	}
	return scope
}

// handlerScope returns the scope in which the handler of the command that was checked last must stay.
func (s *Session) handlerScope(row *cmdtable.Row) *keyspace.Scope {
	switch {
	case s.Roles.Master != nil, s.exemptFromACL(row): // not subject to the ACL
		return nil
	case runsScript(row): // each command of a script is checked by itself
		return nil
	case s.aclScope == nil || s.aclScope.Command != row.FullName():
		panic("BUG: ACL: " + row.FullName() + " runs without an ACL check")
	}
	return s.aclScope
}
