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
// The tool closes the source to writes (fence.go), applies the last changes, and copies the users (users.go). If the
// target stalls meanwhile, the tool reopens the source and tries again later (stall.go). Finally it disconnects the
// source's clients until they stay away (disconnect.go).
//
// The disconnection spares replicas, Sentinels and this project's tools. If clients keep coming for --patience, or the
// user presses Ctrl-C, the tool warns and exits with 0. A run that finds a finished transfer only cleans up, and names
// the keys that prevent a new copy. After a cutover, only --flush empties the target.
//
// # Checks before the first write
//
// A source file must be readable to its end, and cannot be a pipe. Bytes after an RDB file's checksum are ignored,
// unless they are commands. A server must allow replication, or reading the keys for --scan and --verify. It must also
// allow closing or pausing; without --cutover, that is only a warning. The spool must be writable. The target must be
// an open master that has the databases. The source must be neither the target nor its replica, unless --db maps to
// other databases.
//
// Without CONFIG GET, CONFIG SET, CLIENT LIST or CLIENT IMPORT-SOURCE on the target, the tool warns and continues.
// Without CONFIG GET on the source, --scan does not turn on value-compression in the target. Certificates and password
// files are read again for each connection.
//
// # Details of import mode
//
// The mode is set by a migration that replays commands, or whose snapshot has an expiry stream. The last connected
// migration ends it. --missing-keys and "redis-backup restore" only warn if it is set. A write of an ordinary client
// deletes the expired keys that it touches. When the mode ends, Vermilion closes the importing connections, and the
// tool exits.
//
// In Vermilion, CONFIG REWRITE never writes the mode, but loading a file from that time restores it. When the mode
// ends, a server without an AOF therefore replaces such a file, even without save rules. Only a crash before that save
// brings the mode back. A durable shard that loses all its slots keeps the mode until an operator ends it. So does a
// former master of Valkey, if the tool has restarted since the failover. Keys that are accessed while an evicting
// policy is turned off lose their LFU counters.
//
// # Rare cases
//
//   - DEL, UNLINK, MSET, JSON.MSET and TS.MADD are split by key for a cluster. A transaction with FLUSHDB, FLUSHALL or
//     SWAPDB arrives in several parts. The tool exits if either side is a Raft group that is restarted with
//     raft-cluster.
//   - Keys are also copied again after a RESTORE that the target may not read, after a command such as TS.MADD of which
//     the target rejects some items, for JSON documents if json-auto-create-deep-paths differs or is hidden, and for
//     count-min sketches if only one side is Redis 8.12 or later.
//   - Each value of a module type is held in memory. Indexes are created before the keys. A TEMPORARY index would
//     expire, so it is created at the cutover, and only from Vermilion. --missing-keys skips expired keys, and each key
//     appears as a whole.
//   - For Redis and Valkey, a value is recreated with commands if it has an element of a length that some of their
//     releases cannot read. Before Redis 8.8, entries that XNACK has released go to a consumer with an empty name, from
//     which others can claim them.
//   - If INFO lacks the section Persistence, --scan cannot see writes. It warns, makes a last pass at the cutover, and
//     compares all keys. It notices the dictionaries of Redis only through INFO commandstats.
//   - --scan cannot rebuild an open bucket if the rule was created within it, or retention has removed samples, except
//     for sum, min, max, first, last and the counts. A series that stores an expired sample is assumed to have freed
//     earlier ones.
//   - A comparison ignores the graphs of vector sets, the order of JSON members, the delivery and activity times in
//     streams, and rounding in open buckets. The indexes of Redis are compared by FT.INFO and FT.SYNDUMP. Before Redis
//     7.4, entries-read and consumers without pending entries are left out.
package migrate
