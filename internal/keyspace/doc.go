// Package keyspace is the data: databases of keys, cut into shards that many threads use at once.
//
//	DB 0      part 0   part 1   part 2  ...  part T-1        a part = table of keys + index of expiries
//	DB 1      part 0   part 1   part 2  ...  part T-1
//	 ...        |        |        |             |
//	shards    shard 0  shard 1  shard 2 ...  shard (T-1) mod S    a shard = one lock + one arena
//
// A key's hash says which part it lives in (in cluster mode its slot does), and a part belongs to the shard of the same
// number modulo S, in every database. A worker that touches a part holds its shard's lock and allocates from that
// shard's arena. The new name of a large value that is renamed comes to the value instead (home.go).
//
// # Workers, the gate and locks
//
// Every thread of execution that touches data is a Worker: each event loop, the cron, the background freeing. A worker
// enters the gate (Enter), locks the shards of the keys it needs (Lock, LockShard), works, unlocks and leaves.
// CloseGate waits until every other worker has left: then all data, and everything else that workers only touch inside
// the gate, belongs to the caller alone, without any further lock. FLUSHALL, SWAPDB, CONFIG SET, INFO and CLIENT LIST
// work so.
//
// The order is: gate, then shards by ascending number. No worker waits for the gate while it holds a shard, and shards
// are always locked in ascending order, so there can be no deadlock. The tag invariants checks both rules.
//
// The gate is one mutex per worker on a cache line of its own; entering it is one uncontended lock. Closing takes all
// of them.
//
// # Effects
//
// Changes are reported while the lock is still held: through Hooks to the log (AOF, replicas) and as keyspace events,
// to every Listener, and directly to clients that watch the key or wait for it. Snapshots hook in before the change.
//
// What one command or transaction puts into the log is a unit (BeginUnit, Log, EndUnit): if there are several records,
// such as the deletion of an expired key before the command's own, they stand between MULTI and EXEC.
//
// Each shard has lists of the clients that watch its keys (Watcher, Watch) and of those that wait for them (Waiter),
// under the shard's lock.
//
// # Snapshots
//
// A Snapshot hands all keys to a SnapshotSink as they were at the beginning, without a fork and without a copy of
// memory. Every lookup for writing preserves an entry that the walk has not met:
//
//	small value    SnapshotSink.Key, at once, by the walk or by a writer, whichever comes first
//	large value    frozen at once (package types), then read by the walk in steps of some dozen microseconds under the
//	               shard's lock; a writer only keeps what it changes itself
//
// A frozen value that is deleted, replaced or flushed is left to the walk, which frees it when it was read; one that is
// renamed or moved within its shard stays frozen under its new name. Until the walk has freed them, used_memory counts
// such values.
//
// An operation that replaces all data, such as FLUSHALL of much data, makes another Space and has that take over
// (ReplaceWith). The old tables and arenas are the snapshot's alone then: it goes on with them, or is cut, and gives
// them back at its end. Other code need not know whether a snapshot runs.
//
// # Expiry
//
// The index of expiries is a table with the same hash as the keys whose tags are not bits of the hash but say when to
// look at the entry:
//
//	tags 1 to 128      near: the quarter of a second in which it is due, of the next half minute
//	tags 129 to 255    far: a quarter of a minute; then it gets another tag, a near one at last
//
// A shard counts its tags. The cron looks whether there is one whose time has come since the last pass, and only then
// reads the shard's buckets, twelve entries per cache line, and the entries with such tags. So keys that are not due
// soon cost next to nothing, and an expired key goes within a fraction of a second. Redis samples keys at random
// instead, and one due key among a million others waits for minutes.
//
// Keys of whose values some elements expire (fields of hashes, members of sets) are in another index of that kind, by
// the time of their first element. An element that a command asks for by name is removed first if it is due
// (ExpireNamed); a command that reads the whole value first removes all that are due (ExpireElements). The cron removes
// the others, some hundred at a time, so that no command waits long for the lock.
//
// # Memory
//
// Arenas count their blocks exactly; a shard publishes its figure when it is unlocked. UsedMemory adds them up.
package keyspace
