// Package repository reads and writes the backups in a store. docs/internals/backup-format.md specifies the format.
//
// A timeline is the replication stream under one replication ID, and a [Position] in it names one state of a dataset.
// A base is an RDB file at a position, and a segment is a piece of a stream. A fork says that two timelines are equal
// up to an offset. The names of the objects hold all positions and times, so one listing gives the [Catalog].
//
// # Writing
//
// A [Config] says whose data the repository holds, and how it is encrypted and retained. A [Writer] stores bases,
// segments, forks and ends. To spool, let it write to a store.Dir, and move each object to the repository, oldest
// first. [Catalog.Tip] tells where to resume. Call [Repository.MergeSpans] about once a minute, and then
// [Repository.Prune]. Any number of processes may write, merge and prune without a lock.
//
// An empty segment records that the stream had not advanced. It also proves that the preceding segment existed, so a
// writer stores one when the source is idle and when it stops: otherwise the loss of the newest segment
// would go unnoticed.
//
// # Ends and rollbacks
//
// Times play no part in ordering timelines. Up to the offset of a fork, the objects of both timelines serve equally
// well.
//
// A writer stores an end when a new base names an earlier timeline: in the field repl-lineage of Vermilion's RDB files,
// or as master_replid2. It retires the timeline of a shard that has given its slots away and left the cluster, once the
// stored samples of the other shards have those slots. A timeline that a writer still follows becomes a head again.
//
// A master that is behind the recorded offset of its own replication ID has been put back to a snapshot of its machine
// or, in a Raft group, of all disks. It gets a new timeline. Such a master may have passed the recorded offset before
// the writer returns. A writer therefore resumes a little before the newest recorded position, which is that of its
// spool while the repository is unreachable. It compares the overlap with the longest tail that the master's backlog
// has, and a difference also begins a new timeline.
//
// For an encrypted repository, only the spool has the checksum of the bytes, so a writer with a new spool compares the
// lengths of the commands and their arguments. If the backlog has no overlap, or a failover has lost the last recorded
// writes, the writer relies on the replication ID and the offset, as a replica does.
//
// # Merging
//
// Consecutive segments of one writer are merged into one for each past minute, and later into one for each past hour. A
// segment above 4 MiB is left alone, unless it covers less than five seconds and has at most 64 MiB. The writes of a
// busy source are thus copied once. A merged segment has at most 1 GiB. The parts are deleted after the merged segment
// has been read back. Segments with unknown commands are merged only with each other.
//
// With less than 4 MiB of compressed writes a minute, a week of one shard and one writer takes about 170 objects, plus
// the bases and the segments of the current hour. With more, it takes one for each minute or GiB. S3 lists 1,000
// objects with one request. If the store is too slow for the copying, a busy source adds up to 86,400 objects a day,
// and each listing takes time and memory in proportion.
//
// # Notes in the stream
//
// Readers of notes also accept the earlier spellings value-compression-yes, value-compression-no and
// slots-imported:VALUE. They skip a type that they do not know. They skip a malformed note with a warning, except that
// a restore fails if it is in a part of the log that decides which shard had a slot.
//
// # Reading
//
// [Catalog.Plan] finds the base and the log for a position, and [Plan.Read] delivers them. [Catalog.Cuts] finds the
// position of each shard for a time or for the latest state, and [Catalog.SlotSamples] tells which slots a shard had
// there. [Catalog.Ranges] and [Catalog.Gaps] describe what can be restored, [Catalog.Stretches] and [Catalog.OpenLog]
// give all stored commands, [Catalog.Continuation] tells how the log goes on from a position, and [Repository.Check]
// verifies an object.
package repository
