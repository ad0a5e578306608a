// Package repository reads and writes the backups in a store. docs/internals/backup-format.md outlines the format, and
// the last sections here specify it.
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
// the writer returns. A writer therefore resumes a little before the newest recorded position, taken from its
// spool if the repository is unreachable. It compares the overlap with the longest tail that the master's backlog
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
//
// # Names
//
// The name of an object has this form:
//
//	v1/KIND/SHARD_ID_START_END_FROM_TO_LASTWRITE_WRITER_DETAIL
//
// Its fields are:
//
//   - SHARD: main, or the name of a shard of a cluster. A Raft group is main until its leader has raft-cluster. A
//     timeline belongs to the shard that its last object names.
//   - ID: The replication ID.
//   - START, END: Offsets in decimal. For fork, the writer had recorded the parent up to START, and both timelines are
//     equal up to END. They are the same for base and end.
//   - FROM, TO: Nanoseconds since 1970 on the writer's clock. For log, the stream had arrived up to START at FROM, and
//     up to END at TO. For base, fork and end, they are the same.
//   - LASTWRITE: An offset after which the stream changes no data up to END (for fork, START). Pings and messages
//     change none. For end, 0.
//   - WRITER: Random for each run of the program.
//   - DETAIL: For base, plain, a hash of the recipients, or unknown after a conversion. For fork, the ID of the parent.
//     For log, live, or late if the writer was catching up; a segment with commands that the writer did not know adds -
//     and an offset after the last of them. For end, the ID of the other timeline, or -.
//
// # Frames
//
// An object is one frame. A merged segment is the frames of its parts, one after the other. Numbers are big-endian.
//
//	frame = "RBAK" block(header) block(payload)... block(empty)
//	block = length (4 bytes, at most 4 MiB), data, checksum (4 bytes)
//
// The checksum is the CRC-32C of the lengths and data of all blocks of the frame so far. The header is a JSON object,
// in which zero values are omitted:
//
//   - name: The name under which the frame was first stored. The frames must add up to the name of the object.
//   - encrypted: Whether the payload is encrypted.
//   - db, end_db: The databases that are selected at START and at END. A base has only end_db, which counts only with
//     initial.
//   - initial: In a base, whether the writer's log starts there.
//   - marks: The time index, which says when the stream arrived: pairs of bytes and nanoseconds, each relative to the
//     previous pair, and the first to START and FROM.
//   - tail: In a segment, checksums of the stream before END, for three lengths of up to 128 KiB. Each has its length,
//     bytes (the IEEE CRC-32 of the stream; omitted if there are recipients) and lines (the same, with 1 for each line
//     feed and 0 for any other byte).
//   - claims: In a segment of a cluster, the slot samples during it, the last before it and the first after it.
//
// A restore to a time stops at the last entry of the time index at or before it. It is inexact if only a late segment
// follows.
//
// # Slot samples
//
// The writer asks each master for its slots, its offset and its slots again. A sample has these members:
//
//   - start, end, times: The first and the last offset at which the master said so, and their times in nanoseconds
//     since FROM.
//   - sequence: A number that orders the samples of all shards by when their masters last confirmed them. It is the
//     time in milliseconds, or one more than the highest number that the writer has issued or found if that is greater.
//   - slots: Pairs of a first and a last slot that it owned and was not migrating key by key. It had all of their keys.
//   - node, peers, epoch: The starts of its own node ID and of the other masters that it could reach, and its config
//     epoch.
//   - migrating: The other slots that it owned. Either it or another node had marked them as being migrated.
//   - importing: Whether it had a slot open for an import key by key.
//   - move_notes: Whether its stream has the notes move and arrival.
//   - unassigned: The slots for which it knew no owner.
//   - imports: The slots that it was receiving key by key from the timeline source, with four offsets that were read
//     one after the other: source_start, target_start, source_end and target_end.
//
// A segment of the shard main has no samples, and counts as a sample of all slots with the epoch 0. A shard of a
// durable cluster lists the slots that it has offered under slots, because it still has all their keys.
package repository
