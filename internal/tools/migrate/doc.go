// Package migrate implements redis-migrate, which moves a live data set between Redis-compatible servers or clusters.
// It copies a snapshot and then replays the source's replication stream until the cutover, when applications switch to
// the target.
//
//	          snapshot, changes               keys                commands
//	master ──replLink──> spool ──┬─ rdb.Reader ──> copier ──┬─> client ──> target: server or cluster
//	files ───────────────────────┴─ aof.Reader ──> follower ┘
//	SCAN, DUMP ────────────────────────────────> copier
//
// The input is a snapshot followed by commands. It comes either from a master, to which the tool connects as a replica
// (PSYNC), or from RDB and AOF files. The spool buffers the input on disk, so that a slow target does not fill the
// master's output buffer.
//
// # Exactly-once delivery
//
// An INCR that is applied twice or skipped corrupts data silently. The replication offset is therefore stored in the
// target as a checkpoint, in the same transaction as the changes that it covers (see checkpoint and follower). After a
// crash, the next run first kills the old run's connections, which may still have commands in flight
// (takeOverName). It then reads the checkpoint and requests a partial resynchronization. If the source cannot
// provide one, the target must be emptied and the copy starts over.
//
// The initial copy needs no checkpoints, because writing a whole key is idempotent. The exception is large values,
// which are written in chunks. Each chunk also sets a marker key, so that after a lost connection the tool can check
// whether the chunk was applied.
//
// # Commands that cannot be replayed
//
// In a cluster, each command and each transaction must stay within one slot. A command with keys in several slots, or
// one that the target rejects, is not applied. Its keys are instead recorded as dirty in the target, and are copied
// again after the last change.
//
// The stream may be forged, and the target obeys the tool as it would an administrator. The follower therefore passes
// on only what cmdtable.ReplayClass allows, and no scripts. It reports any other command as a problem.
//
// # State outside values
//
// A snapshot contains everything, but DUMP omits compaction rules (series.go) and protection from eviction (dump.go).
// Function libraries (functions.go) and search definitions (search.go, search_copy.go) belong to no key. The copy, the
// comparison and the dry run read all of these with the same functions.
//
// # Expiration
//
// The target always has the true expiration times. But changes reach it late, so a key could expire there although the
// source renewed it in time. The target is therefore in import-mode until the cutover, if it has that mode; see hold.
// Otherwise such keys are found and copied again; see renewals.go.
//
// # The cutover
//
// The tool closes the source to writes (fence.go), applies the last changes, copies the users (users.go), and
// disconnects the source's clients until they stay away (disconnect.go).
package migrate
