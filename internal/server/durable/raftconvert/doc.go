// Package raftconvert converts a raft-dir in one of the log formats 1 to 3 to format 4. No other package knows the old
// forms; package raftgroup says what each format has added.
//
// Each node converts its own directory, without the others. It keeps its ID and its vote, and each entry keeps its
// index, its term and its replication offset, whether it has committed or not. To Raft, a conversion is therefore only
// a restart.
//
// Raft takes two entries with the same index and term to be equal, so all nodes must convert an entry to the same
// bytes, whatever else their logs hold and whichever version of the server they run by then. The result for an entry
// thus depends only on the log up to it, and this package writes format 4 itself, without the encoders that follow the
// current format.
//
// # What an operator does
//
// Converted nodes cannot connect to the others, so the group is down until a majority has started again. It keeps its
// members and its replication ID.
//
//   - Before the conversion of format 1 or 2, give all nodes the same join token, or the same password of a user who
//     may run ACL SETUSER.
//   - If a conversion is interrupted or fails, start the node again. If its old files are damaged, move its raft-dir
//     away once the others have a leader.
//   - Afterwards, check the group's health, and run RAFT DIFF on each node. A group in format 1 gets its users and
//     settings from the first leader's files. After formats 2 and 3, set import-mode and list-compress-depth again.
//   - Finally, delete original-TIME in each raft-dir. Until then, there is a way back: stop all nodes, and put that
//     directory in place of raft-dir. That loses the later writes.
//
// # Crashes
//
// The new files are written to a subdirectory, while the old ones are only read. Then the identity is replaced with one
// that earlier servers refuse. Before that step, a conversion starts again from the beginning. After it, only renames
// remain, and the next start completes them. The old files end up in original-TIME, which is a complete raft-dir.
package raftconvert
