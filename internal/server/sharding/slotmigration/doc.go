// Package slotmigration implements atomic slot migration. The source keeps serving the slots until the target has all
// their keys, and ownership then changes in a single step, the cutover. The package supports both Redis's commands
// (CLUSTER MIGRATION), which are sent to the target, and Valkey's (CLUSTER MIGRATESLOTS), which are sent to the source.
//
// The source connects to the target's client port and authenticates as a replica would. It then sends CLUSTER SYNCSLOTS
// subcommands, interleaved with the data as ordinary commands:
//
//	source (source.go)                             target (target.go)
//	BRING ───────────────────────────────────────> starts an import session; clients cannot see the keys
//	FUNCTION RESTORE (functions.go) ─────────────> loads the libraries that it lacks
//	COMPRESS, with value-compression ────────────> turns that setting on
//	a snapshot of each slot, followed by ────────> applies the commands, and propagates them to its own
//	  that slot's replication stream (stream.go)     replicas and append-only file
//	PROGRESS, COPIED ────────────────────────────> updates its task status
//	the Authority transfers ownership <──────────> (authority.go)
//	deletes its keys in the background (trim.go)
//
// A key is sent with RESTORE, or as many small commands if it is large (large_key.go).
//
// The target replies to data commands only if they fail, so those replies do not show how far it has got. For
// backpressure, the source therefore follows each chunk of data with a PING and limits the number of unanswered PINGs.
//
// A target that receives CLUSTER MIGRATION IMPORT starts the migration by sending the subcommand SEND to the source.
//
// This package only moves keys. It learns about the cluster from a [layout.Layout], and leaves the decision about the
// owner to an [Authority]. Package cutover is the Authority of a cluster that gossips, and package raftcluster that of
// a cluster of Raft groups, whose nodes connect over the Raft bus instead.
//
// # Limits
//
// During the cutover, writes to other slots go on, except for those that could touch any slot, such as FLUSHALL.
// DBSIZE, SCAN and KEYS see a key only on the node that serves it, but INFO and FT.INFO count all copies.
//
// A migration also fails if a node is silent for repl-timeout, or if a command changes the imported keys. The target
// has fallen too far behind when it exceeds the client-output-buffer-limit for replicas or
// cluster-slot-migration-sync-buffer-drain-timeout. The same holds when the compressed or cold values that clients have
// changed meanwhile exceed the source's free memory plus the allowance for snapshots.
//
// A stream's consumer groups, a single element, and a key that a snapshot is reading are each sent in one piece.
// A key that moves in pieces loses its idle times. A large hash with long indexed fields moves slowly.
package slotmigration
