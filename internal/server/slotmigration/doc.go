// Package slotmigration implements atomic slot migration: the source serves the slots alone until the target has all their
// keys, and then they change their owner at one moment. It has the commands of Redis (CLUSTER MIGRATION), which go to
// the target, and those of Valkey (CLUSTER MIGRATESLOTS), which go to the source.
//
// The source connects to the target's client port, logs in as a replica would, and sends subcommands of CLUSTER
// SYNCSLOTS, and between them the data as ordinary commands:
//
//	source (source.go, cutover.go)                 target (target.go)
//	BRING ───────────────────────────────────────> hides the keys of the slots
//	a snapshot of each slot, and from then on ───> applies it as a replica would, and passes it on to its own
//	  that slot's replication stream (stream.go)     replicas and append-only file
//	PROGRESS, COPIED ────────────────────────────> shows them in its status
//	SECURE ──────────────────────────────────────> replies when its replicas and its disk have the keys
//	pauses writes to the slots, sends the rest
//	PAUSED ──────────────────────────────────────> accepts TAKE for the node timeout from now on
//	TAKE ────────────────────────────────────────> takes the slots, and replies the new epoch
//	trims the keys in the background (sweep.go)
//
// The target replies to data only with errors. The source sends PING for backpressure. A target that is asked by
// CLUSTER MIGRATION IMPORT has the source begin by SEND. A source that has no reply to TAKE asks by ENDED.
//
// Who owns the slots is decided by package cluster; see its cutover.go. A master tells its replicas what they need to
// know about migrations in the replication stream (replicate.go).
package slotmigration
