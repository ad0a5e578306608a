// Package datadir owns a server's data files: it decides which of them a start loads, and keeps those that must not be
// overwritten. The files themselves cannot tell: a backup that an operator wants back looks just like a file that has
// fallen behind. So the server records what it has left.
//
//	record (record.go) ──┐
//	listing (listing.go) ┼──> decide (plan.go) ──> Plan: what to load, what to keep, and the kind of start
//	Settings ────────────┘
//
// decide is a pure function. A [Dir] reads its input, carries out the plan (start.go), and keeps the record true while
// the server runs (dir.go). kept.go has the one way to keep a file. No other package judges a data file by its times.
//
// # The record
//
// The record is the file dump.rdb.state. It exists while there is a journal, an AOF or a replica, and in a Raft group.
// Without it, the server loads what Redis would. These things hold:
//
//   - One server at a time holds its lock, and only that server changes the journal.
//   - It is written before each change of the files that it would misjudge, and removed if it cannot be written.
//   - It describes a foreign RDB file within a second after that has appeared beside a running AOF.
//   - It is always written as a new file, and holds that file's times, so it knows whether it has been copied.
//
// # Limits
//
// A file that comes back with the same content, birth time and modification time counts as unchanged. That happens if
// cp -p overwrites a file with its own copy, which leaves no other trace than chmod does. In a copy of the directory
// whose files have all got new times, only the content counts until the first start.
//
// A copy of the record allows only the parts of the journal that it knows, because later ones may be left from the
// server whose directory the copy has overwritten. It learns of a part a few milliseconds after that has begun. If the
// server is killed just then and its files are copied, that part is kept instead of being replayed.
//
// # Format
//
// The file holds the text "VERMILION-STATE\n", and then the fields of a record as little-endian numbers. The first of
// them is the version of formats.State. upgrade.go converts what earlier versions have left.
package datadir
