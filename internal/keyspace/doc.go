// Package keyspace stores the databases of a server as striped hash tables that many threads use concurrently. It
// implements key lookup, locking, expiry, eviction, SCAN, copy-on-write snapshots, WATCH, and the wait queues of
// blocking commands. It corresponds to db.c, expire.c, evict.c and lazyfree.c in Redis.
//
//	DB 0     partition 0   partition 1  ...  partition P-1       partition = key table + expiry index
//	DB 1     partition 0   partition 1  ...  partition P-1
//	 ...          |             |                 |
//	stripes   stripe 0      stripe 1    ...  stripe (P-1) mod S  stripe = lock + arena
//
// A key's hash selects its partition; in cluster mode its hash slot does. Partition i of every database belongs to
// stripe i mod S. Code that accesses a partition holds the stripe's lock and allocates from the stripe's arena. RENAME
// of a large value overrides the partition of the new name instead of copying the value (partition_override.go).
//
// # Workers, the gate and stripe locks
//
// Every thread that accesses data has a Worker. A worker enters the gate (Enter), locks the stripes of its keys (Lock,
// LockStripe), does its work, unlocks, and leaves.
//
// The gate is a big-reader lock: each worker has its own mutex on its own cache line, so entering is one uncontended
// lock operation. CloseGate takes all the mutexes and so holds the gate exclusively. The holder may then access,
// without further locks, all data and any other state that is only used inside the gate. FLUSHALL, SWAPDB, CONFIG SET
// and CLIENT LIST run this way. INFO instead runs a survey, which takes the mutexes one at a time (survey.go).
//
// The lock order is the gate, then stripes in ascending order. No worker waits for the gate while it holds a stripe, so
// there can be no deadlock. The build tag invariants checks both rules. DB.Acquire may take a stripe out of order, but
// never waits for it.
//
// After the stripes come a write buffer and at most one other lock. Any lookup may lock the last stripe, which has the
// expiry streams.
//
// A Key is computed inside the gate, and is valid only until the worker leaves it, because RENAME can move a name to
// another stripe. Code that leaves the gate keeps the name, and hashes it again. Commands and expiry take the time
// from Worker.Now, which is final only once the keys are locked (time.go).
//
// # Effects of changes
//
// A change is reported while the key's stripe is still locked. It is propagated to the AOF and the replicas, and
// published as a keyspace event (see Hooks). It is also reported to every Listener, and to the clients that watch the
// key (Watcher) or are blocked on it (Waiter). Snapshots are notified before the change.
//
// The records that one command or transaction propagates form a unit (BeginUnit, Log, EndUnit). A unit of several
// records, such as the deletion of an expired key followed by the command itself, is wrapped in MULTI and EXEC. A
// worker commits its units to the log once per batch of commands (write_buffer.go).
//
// A worker can run commands tentatively and roll them back (BeginUndo), provided that the values that they change are
// small. Their changes are reported only when the worker decides to keep them.
//
// # Snapshots
//
// A Snapshot passes a point-in-time view of all keys to a SnapshotSink without forking. It is copy-on-write per entry:
// a background scan captures the entries one by one, and a writer captures an entry first if the scan has not reached
// it. Several goroutines can share the scan (SnapshotScanner).
//
//	small value    passed to SnapshotSink.Key immediately
//	large value    frozen (see package types), then read by the scan in short steps under the stripe's lock;
//	               a writer saves only the old versions of the elements that it changes
//
// A frozen value that is deleted, overwritten or flushed is retired: the scan frees it after it has been read. Until
// then it counts toward used_memory, but not toward maxmemory (snapshot_backlog.go). A frozen value that is renamed or
// moved within its stripe stays frozen.
//
// An operation that replaces all data, such as FLUSHALL of a large data set, builds a separate staging keyspace and
// swaps it in (ReplaceWith). A running snapshot keeps the old tables and arenas and releases them when it ends, so the
// swap is safe during a snapshot.
//
// # Expiry
//
// The expiry index is a hash table over the same hashes as the key table. The indexes of a stripe belong to its timing
// wheel (package wheel), which leads the active expire cycle to the keys that are due. Keys that are far from expiring
// cost almost nothing, and an expired key is deleted within a fraction of a second. Redis samples keys at random
// instead, and may take minutes to find one expired key among a million.
//
// Keys with expiring elements (hash fields, set members) are in a second index of the same kind, under the earliest
// expiry time of their elements. A command first removes the expired elements that it names (ExpireNamed), or all of
// them if it reads the whole value (ExpireElements). The expire cycle removes the rest, a few hundred per lock
// acquisition.
//
// A key that expires gets an entry in each matching expiry stream, in one unit with its deletion (expiry_stream.go).
//
// # Compression
//
// With value-compression, package compression replaces idle values with zstd frames, and any value while memory is
// short. That is not a change: the key keeps its encoding, access clock and snapshot bit. Readers get a decompressed
// copy. DB.Write expands a collection for writing, and DB.Resize a string. A value that is read often is expanded after
// the command, if there is memory to spare. compress.go has an overview.
//
// Each arena holds the dictionaries of its values for as long as they are used, so a snapshot can read old arenas
// after FLUSHALL. Compression of a value is tried once, and again only after a write or with a newly trained
// dictionary. A pass skips the stripes in which nothing has changed and no string is waiting to become idle.
//
// # Cold values
//
// With a Tier, the least used values move to a log on disk, and their entries keep only the address. Readers
// borrow a decoded copy, and writers bring the value back. cold.go has an overview.
//
// # Memory
//
// Arenas count their blocks exactly. A stripe publishes its total when it is unlocked, and UsedMemory adds up the
// totals. Eviction frees only what is needed: it ignores retired values, and finishes background freeing first.
//
// # Rejected designs for large values and snapshots
//
// Large values are in the same arenas as small ones. An arena of their own would always start with untouched pages, and
// on the Go heap they would burden the collector. A COPY from a frozen value would let writers continue, but would show
// an earlier state than the replication stream can express. Copying a large argument with instructions that bypass the
// caches helped only on some processors.
//
// Only the main walker of a snapshot writes. Walkers that write under a mutex would have the same serial part, and
// would each have to handle errors. A file per stripe would be a second format. The file is synced in the background,
// and not with sync_file_range, which exists only on Linux and has no effect on some file systems.
package keyspace
