// Package journal stores the writes since the last snapshot. A journal is an append-only file whose base is the RDB
// file. It is divided into parts:
//
//	dump.rdb ── dump.rdb.journal.7 ── dump.rdb.journal.8 ── dump.rdb.journal.8.ring
//	         │                     │                     │
//	  the last snapshot    an unfinished snapshot    what has not been written yet
//
// Each snapshot begins a part, and the earlier parts are removed once it has become the RDB file. Package datadir
// records which part continues which file.
//
// A snapshot that only the journal needs does not replace the RDB file, to which an operator may want to go back. It
// becomes the journal's own base, dump.rdb.journal.8.rdb, and is removed with the parts.
//
// # The way to the disk
//
//	Append ──> queue ──┬── Store, by an event loop before it replies ──> the ring
//	                   └── the writing goroutine, at each Tick ────────> the part ── synced once a second
//
// A write survives a kill once it is in either file. The ring is a small mapped file, so a store needs no system call.
// It is never synced, and is removed when its part is complete. While there is no ring, or it is full or busy, replies
// wait for the writing goroutine instead.
//
// Append runs under the locks of a command, and so only copies into memory. Store may wait for the disk like any write,
// so it is a separate step, which needs no lock of the caller.
//
// # Format
//
// A part has the commands of an incremental AOF file, divided into frames by two more annotations:
//
//	#CRC:<length> <checksum>[ +]           begins a frame of <length> bytes, which are whole commands and annotations
//	#JOURNAL:<version> <ID> <previous>     is the first frame
//
// The version is formats.Journal.Version, and the other numbers are hexadecimal. The ID is random, and changes whenever
// the journal starts without continuing an earlier part. <previous> is the length of the frames of the previous part,
// or 0. The checksum is the CRC-32C of all frames of the part so far, so a frame is valid only in its own place.
//
// A plus sign marks an unfinished frame, such as a piece of a large transaction. It counts only if a finished one
// follows.
//
// The ring has no format of its own. It holds byte n of the part at the offset n mod ringSize, and a reader goes on in
// it where the part's file ends.
//
// A power failure may tear a frame, leave zeros in it, leave earlier laps in the ring, or keep a later part and lose
// the end of an earlier one. The checksums and lengths reveal all that, so a replay always ends with a prefix of the
// writes, and beginning a part does not have to wait for a sync.
//
// # Costs and limits
//
// A store into the ring needs no system call on x86-64 with Linux 6.7 or later, provided that ulimit -l allows the
// ring's 2 MB. redis-check-aof can read the parts, but they lack the last writes until a start has emptied the ring.
//
// If the disk takes over a quarter of a second to accept a write, replies stop waiting for it. The journal stops once
// 64 MB, or half of its allowance of memory, are waiting. Reads do not wait for the journal, except behind a command
// that writes more than may wait in memory.
package journal
