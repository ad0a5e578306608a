package accounts

import (
	"bytes"
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/protocol/replication"
)

// privileged are the command lines by which an administrator and a replica are recognized.
var privileged = [][][]byte{bytes.Fields([]byte("acl setuser u")), bytes.Fields([]byte("psync ? -1"))}

// NeedsPlace reports whether a login as the user must be refused if no place is free.
func NeedsPlace(u *acl.User) bool {
	return !slices.ContainsFunc(privileged, func(line [][]byte) bool {
		verdict, _ := u.Check(cmdtable.ServerTable().Resolve(line), line, 0)
		return verdict == acl.Allowed
	})
}

// IsExempt reports whether a command runs whatever the limits of its user. A limit must not cause a failover, fail a
// probe or a backup, or lock out an operator. The caller must also exempt EXEC if all queued commands are.
func IsExempt(row *cmdtable.Row, argv [][]byte) bool {
	const (
		logsIn    = cmdtable.NoAuth
		diagnoses = cmdtable.Diagnostic
		rescues   = cmdtable.AllowBusy // such as SCRIPT KILL
	)
	switch row.FullName() {
	case "ping", "client|setname", "client|setinfo", "cluster|info", "cluster|nodes", "cluster|shards", "cluster|slots":
		return true
	case "publish":
		return len(argv) == 3 && string(argv[1]) == replication.SentinelChannel
	case "subscribe":
		return len(argv) == 2 && string(argv[1]) == replication.SentinelChannel
	}
	administers := row.Flags&(cmdtable.Admin|cmdtable.Protected) == cmdtable.Admin // not DEBUG or MODULE
	return administers || row.Flags&(logsIn|diagnoses|rescues) != 0
}

// Refuse counts a command for which the user has no place, and returns the error reply. It begins like the reply for
// maxclients, which client libraries know.
func (b *Book) Refuse(u *acl.User, loop int) string {
	b.Of(u).On(loop).Refusals++
	return "ERR max number of clients reached for this user (max-connections)"
}
