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
package persistence
