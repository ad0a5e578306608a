// Package wal is the write-ahead log of a Raft node. It stores the entries, the hard state and the description of the
// latest snapshot, and implements raft.Storage. It uses no goroutines, clocks or randomness, so it can run inside a
// deterministic simulation.
//
// The log of etcd is part of the etcd server's module, opens its files directly, so that tests cannot simulate crashes
// under it, and can only be replayed in sequence, which leaves all entries in memory. tidwall/wal also opens its files
// directly, has no checksums, and cannot replace a suffix and save the hard state in one atomic step.
//
// # Format
//
// The log is a series of consecutively numbered segment files, such as 000000000000002a.wal. Integers are
// little-endian, their sizes are given in bytes, and checksums are CRC-32C.
//
//	segment   header, checkpoint, record..., seal (except in the last segment), zeros
//	header    "VERM-WAL", version 4, salt 8, number 8, offset of the previous segment's seal 4, checksum 4
//	record    marker 8, body size 4, minimum file size 4, checksum of the body 4, checksum of these fields 4, body
//	body      item...
//	item      kind 1, payload size 4, checksum of the position and the payload 4, payload
//
// Each Save is one record. Its items are entries, hard states and snapshots as protocol buffers, and origins, which
// say at which segment and index the log begins. The checkpoint is a record that repeats the current hard state,
// snapshot and origin, so that older segments can be deleted. Items have their own checksums so that one entry can be
// read without the rest of its record.
//
// The marker derives from the salt, the segment number and the record's offset. Bytes in an entry therefore cannot
// pass for a record unless their author knows the salt.
//
// The last segment is filled with zeros ahead of the records, because fdatasync is faster if the file's size and
// blocks do not change. The minimum file size is the size that was durable when the record was written.
//
// # Versions
//
// The header of each segment has the version. Version 1, described above, is the only one. What the entries and the
// snapshots hold has a number of its own, the log format; raftgroup.Format lists what each of those has added.
//
// # Recovery
//
// A record is written only when the previous one is durable. An invalid record is thus a torn write if no record
// header follows it, and corruption otherwise. This assumes that an interrupted write does not damage the bytes before
// it in the same sector.
//
// A segment gets its name when its header and checkpoint are durable. Then the previous segment is sealed with an
// empty record, and only then are records added to the new one. A seal in the last segment thus proves that a segment
// is missing. Segments before the origin are obsolete, and any of them may reappear after a crash.
//
// Some damage looks like a crash and is not detected: the loss of all segments, damage that extends from some record
// over all later record headers, and a truncation of the last segment that respects the minimum file size of the last
// remaining record. The latter is possible only next to records that were too large for the preallocated space.
package wal
