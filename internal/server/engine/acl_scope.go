package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
)

// In builds with the invariants tag, the engine asserts that a command handler accesses only the databases and keys
// that the ACL check covered. The assertion applies to every client, whatever its permissions, so that any test can
// expose a handler that disagrees with the command table. Session.CheckACL records a keyspace.Scope, and Loop.Handle
// sets that scope on the worker while the handler runs. ACL checks that the handler makes itself, as for SORT ... BY,
// widen the scope.

// recordScope returns the databases and keys that the ACL check covers for a command line. currentDB is the index of
// the selected database. If scope is not nil, its memory is reused.
func recordScope(scope *keyspace.Scope, row *cmdtable.Row, argv [][]byte, currentDB int) *keyspace.Scope {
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
	for _, ref := range row.Databases(argv, currentDB, len(keys) != 0, dbBuf[:0]) {
		scope.DBs = append(scope.DBs, ref.DB)
	}
	return scope
}

// handlerScope returns the scope recorded by the session's latest ACL check, or nil if the command's handler is
// unrestricted.
func (s *Session) handlerScope(row *cmdtable.Row) *keyspace.Scope {
	switch {
	case s.Roles.Master != nil, s.exemptFromACL(row): // not subject to the ACL
		return nil
	case runsScript(row): // each command of a script is checked separately
		return nil
	case s.aclScope == nil || s.aclScope.Command != row.FullName():
		panic("BUG: ACL: " + row.FullName() + " runs without an ACL check")
	}
	return s.aclScope
}
