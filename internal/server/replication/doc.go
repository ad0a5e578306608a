// Package replication has no code. The packages below it are the two sides of Redis's asynchronous replication. A
// server can have both roles at once, and then passes the stream of its master on.
//
//	engine/changelog ──> master ══ a snapshot, then the stream ══> replica ──> engine
//	                        │   <═════════ acknowledgments ═══════
//	                        └─> redis-backup and redis-migrate, which read the stream without being replicas
//
// The handshake, the backlog and the comparison of two datasets are in protocol/replication. Sentinel, package gossip
// or an operator decides which server is the master.
//
// # Limits and rare cases
//
// Synchronization:
//
//   - A partial resynchronization works after a clean restart of a master with save rules, or of a replica that has
//     saved at shutdown and has no AOF.
//   - SAVE and BGSAVE are refused during a diskless transfer. If a slow replica holds up writers or another snapshot,
//     the rest of its transfer goes through one of at most two temporary files.
//   - A corrupt snapshot never replaces the RDB file. A replica whose load has failed saves nothing, and does not run
//     for election.
//   - If only one connection is possible, the attempt after a dual-channel one uses one. replica_full_sync_buffer_size
//     in INFO shows what the replica has buffered.
//   - A shutdown waits for redis-migrate as for a replica, but not for redis-backup.
//   - A new replica that starts from an AOF of Redis serves reads at once. A full synchronization aborts the
//     transactions that watch a key of the snapshot.
//
// Stalls:
//
//   - With min-replicas-to-write, writes wait for up to a second after a stall. Only a write that was already executing
//     can be lost, unless all of the machine's clocks stopped too.
//   - A stall extends the timeouts, so it drops no connections. Setting the system clock forward counts as a stall.
//
// Rollbacks and kept copies:
//
//   - "repl-rollback-protection no" also turns off the obstacles to a promotion, except for "diverged".
//   - A Redis or Valkey master can show that it has a replica's data only while its replication ID stays the same.
//   - A master that has yielded also keeps what it had loaded, in case that was meant as a restore.
//   - Without rdb-del-sync-files, a replica without persistence keeps the file of its last full synchronization, until
//     a failover promotes it. If it restarts as a master, it serves that old data, as Redis does.
//
// Errors and other servers:
//
//   - A replica that has failed a command retries its repair at growing intervals, and keeps its data meanwhile. A
//     Redis or Valkey master counts it for min-replicas-to-write while it reconnects.
//   - A replica exits if it cannot write to its disk, unless replica-ignore-disk-write-errors is set. After a failed
//     fsync, it rewrites its AOF instead.
//   - A stream may also contain a few commands that only frame it, or that old scripts call. Its list of commands also
//     applies inside transactions and scripts.
//   - Rereading pending entries of a stream updates their delivery counts and times only on the master, as in Redis,
//     but unlike in a Raft group.
//   - Protection from eviction is a new command also when redis-migrate or redis-backup restores it. A protected key
//     that arrives by MIGRATE reaches an older replica without its protection.
//   - From Redis 8.12, search indexes, CELL_SIZE and negative CMS.INCRBY are applied. An increment that overflows is
//     skipped, as it was on the master. A replica learns the master's version only from a full synchronization.
package replication
