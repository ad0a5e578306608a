// Package persistence implements RDB snapshots (SAVE, BGSAVE), the journal, the append-only file (AOF), BACKUP, and
// loading at startup. It corresponds to the server-side logic of rdb.c and aof.c in Redis; the file formats are
// implemented in the packages below internal/persist.
//
// # Snapshots
//
// The server does not fork. BGSAVE holds the gate exclusively for a moment to start a copy-on-write snapshot of the
// keyspace, and background goroutines then walk the data; see walkers.go. The file keeps a temporary name until it is
// fully synced. One snapshot runs at a time, and the others wait in a queue; see queue.go. [Persistence.Replace]
// replaces the dataset with the snapshot of a master or of a Raft group.
//
// Operations that cancel a snapshot (FLUSHALL, DEBUG RELOAD, a full synchronization from a master) do not wait for it
// to end; see cancel.go. If the snapshot is already renaming its file when it is canceled, the rename completes, and
// that file is the RDB file until the next save replaces it.
//
// Package datadir decides which files a start loads, and keeps those that must not be overwritten. startup.go carries
// out its plan, and directory.go and watch.go tell it what the server does.
//
// # Journal
//
// A server with save rules and without an AOF passes its writes to a journal.Writer; see engine/hold_journal.go for
// the replies. Each snapshot for the RDB file takes a savePoint, at which the journal begins a part; see directory.go.
// Whatever changes the dataset without being logged stops the journal, which then starts again with a file that has
// been loaded, or with a snapshot; see journal.go.
//
// # Append-only file
//
// Writes flow from the change log to an aof.Log, which is flushed at the end of each event loop iteration, before
// replies are sent. With appendfsync always, a reply waits until the write has been synced, and one fsync covers all
// pending writes (group commit).
//
// The AOF is started, stopped and rewritten with the gate held exclusively. When a rewrite starts, the log switches to
// a new incremental file, and a snapshot starts that becomes the new base file.
//
// # Blocking
//
// SAVE, DEBUG and shutdown wait for the disk with the gate held exclusively. The disk writes caused by FLUSHALL and by
// "CONFIG SET appendonly no" run in the background, and only the calling client waits for them.
//
// # Limits and rare cases
//
// Snapshots:
//
//   - A snapshot writes a key early if a command is about to change it. current_cow_size in INFO counts those bytes. A
//     dataset that is flushed or replaced meanwhile stays in memory until the snapshot ends.
//   - A snapshot uses up to eight idle cores, but only one for large values. It gives way to busy clients, and skips
//     the compression of data that does not shrink.
//   - FLUSHALL in a script or transaction saves the data as it is at the end of that.
//   - If the final save fails, the server keeps running, unless SHUTDOWN FORCE was given.
//   - Forcing rdb-version 10 drops the activity times of stream consumers. DUMP keeps them, so its payload for a stream
//     with consumers needs Redis 7.2. One with idempotency settings cannot move to Valkey.
//
// The journal:
//
//   - It is compacted when it outgrows both the last snapshot and auto-aof-rewrite-min-size, or when its commands would
//     take much longer to replay than the data to load. That does not change LASTSAVE.
//   - If it cannot be written, it frees its space if a snapshot needs that. The server retries with a snapshot, at
//     growing intervals of up to five minutes. A save that finds the disk full is repeated without the journal.
//   - It also starts with a snapshot after DEBUG RELOAD NOFLUSH. After "appendonly yes", it goes on until the first
//     rewrite has finished. A replica that has replayed it continues from its master's backlog.
//
// The AOF:
//
//   - SIGTERM waits for the first rewrite, unlike in Redis. The server also starts a rewrite if a file disappears. The
//     files stay after "appendonly no", and a start without appendonly may load them, but does not write them.
//   - With appendfsync always, a reply waits only for the changes to its own keys. Commands such as SCAN, messages and
//     blocked commands wait for all writes so far, and INFO does not wait. Waiting replies count toward
//     client-output-buffer-limit, and writes block if the disk falls 128 MB behind.
//   - After a failed fsync, WAITAOF does not count the AOF, but a replica goes on applying its master's writes. Writes
//     that were confirmed as synced are always before the hole.
//
// Loading:
//
//   - Commands wait for up to 0.1 s before they get LOADING. Below 2 MiB of data, they just wait. A shutdown during the
//     load saves nothing.
//   - On Linux, loading needs little more memory than the data. Long keys, most long arguments in an AOF, and values
//     that are read with rdb-skip-invalid-keys are briefly in memory more than once.
//   - Expired keys and empty collections are skipped. RedisGears 1 leaves module data even when it is unused.
//
// BACKUP:
//
//   - The base file can be copied before SEAL. backup_in_progress in INFO is 1 while the backup is open.
//   - An open backup is also removed on a shutdown, when the dataset is reloaded, and when a Raft leader is deposed
//     with uncommitted writes. After a crash, BACKUP CLEANUP removes what is left.
package persistence
