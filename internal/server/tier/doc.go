// Package tier keeps the server within maxmemory by moving rarely used values to a disk, where they are called cold.
// docs/internals/storage.md has the reasons for the design.
//
//	engine      postpones a command until there is room for it, and until its cold values have been read
//	tier        decides when and what to spill, runs the spiller and the cleaner, and reports
//	keyspace    spills, borrows and promotes values, and counts those that could be spilled (cold.go)
//	valuelog    stores them
//
// The store is a log, because slots of fixed sizes would need random writes, and strand space. Direct I/O avoids a
// second copy in the page cache. Records are not compressed, because their dictionary may be gone when they are read.
//
// # Memory pressure
//
// A background goroutine spills values while less than a twentieth of maxmemory is free. It also makes room for
// the buffers that do not count toward maxmemory, such as those of a slow replica. If the memory that counts exceeds
// maxmemory nevertheless, what happens depends on one question: can the tier help?
//
//	the store has room, and there are values to spill   writers wait; nothing is evicted or refused
//	the store is full                                   maxmemory-policy applies; evicting cold keys makes room again
//	its disk is full or failing                         maxmemory-policy applies, but not to cold keys
//	what cannot be spilled fills the memory             maxmemory-policy applies
//
// Whether there are values to spill is read from a count. Writers wait only if those are at least a hundredth of
// maxmemory, so the search for each byte is bounded, and no wait grows with the dataset. Event loops never search. A
// loader has no client that could wait, and spills for itself.
//
// # Failures
//
// A failed write loses nothing, because the store keeps the bytes and tries again. A write that hangs counts as failing
// after a few seconds, so writers never wait for long.
//
// A record that cannot be read ends the process without saving, as faulty memory would. Going on would mean to serve,
// save or replicate a dataset that lacks a value, and the RDB file, the AOF or the other nodes still have it.
//
// # Limits and rare cases
//
//   - The values for a pipeline, a replication stream, the AOF or the journal are read ahead, many at once.
//   - Values are also read under a lock by DEBUG DIGEST, by a command that finds a key expired and reports its value to
//     an expiry stream, and by a command or transaction whose values exceed a sixteenth of maxmemory.
//   - A read that hangs holds up its client until the operating system gives up on it. If that client has closed its
//     connection, other writers of its user may wait too.
//   - While the disk is full or failing, cold keys are not evicted because that frees next to nothing. A write is
//     refused if the policy allows no other key.
//   - used_memory exceeds maxmemory if buffers grow faster than values are spilled.
//   - During a snapshot, overwritten cold values stay on disk until the snapshot has read them.
//   - MEMORY USAGE gives a cold key the size that it has in memory when it is not compressed, without reading the disk.
//   - A cold array takes the current array-slice-size when it is read, as after a restart.
package tier
