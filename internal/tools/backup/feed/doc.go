// Package feed turns the logs in a repository into one sequence of changes, which another system can apply to a copy
// of the data. It delivers each change once, and fails where it cannot be sure of that.
//
// The whole state of a feed is one position for each shard. Each round lists the repository, and reads every shard from
// its position to the end of its stored log.
//
// # Slot migrations
//
// A migration changes no data, so the feed leaves out the commands that a replication.MoveNote marks. What remains is
// the order: the writes to a key are in the log of one shard up to its move, and in that of another afterwards.
//
//	A ── SET k 1 ──────────────── move: DEL k ───────>
//	B ─────────── move: RESTORE k ── arrival ── INCR k ──>
//
// So a shard waits at a replication.ArrivalNote until all other shards have been read up to the time at which the
// backup received that note. Reading a shard too far does no harm, because it waits at its own arrivals. If several
// shards wait, the note with the earliest time of its server goes first. Nothing else depends on the servers' clocks.
//
// The stream of a server that lacks these notes does not tell a client's deletion from that of a migration, so the
// feed refuses a cluster of such servers.
//
// MIGRATE counts as a move if both nodes have the slot open. Checkpoints come between transactions, also while the
// filters select nothing. The exception is a script that writes to several slots, of which one is being imported key by
// key: it can have a checkpoint in its middle.
package feed
