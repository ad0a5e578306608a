// Package raftverify checks that the nodes of a Raft group have the same data.
//
// In a pass, the leader scans its keys. It locks a few at a time, and logs their names and digests before it unlocks
// them, so the record has a definite place among the writes to those keys. A follower that applies the record must
// have the same digests. After the last record, the leader asks each follower for its finding.
//
// A node gives up its data only if two passes in a row find that a majority contradicts it, and a copy does not vote
// beside its source; see vote.go. The leader logs such a decision, and each node keeps the outcome in its Assessment. A
// difference that has no majority, or that a repair has not cured, stays there as a dispute for RAFT RESOLVE.
//
// No node needs a snapshot, so verification neither waits for one nor delays one.
//
// A pass leaves out idle times, vector graphs, the iids-duplicates of streams and the contents of indexes. In the
// background, it logs up to 64 KiB per second. RAFT VERIFY runs at full speed.
//
// A checksum of a snapshot would hold up compaction, and name no keys. A running checksum would cost every write, and
// miss damage to untouched memory. A copy shares its source's vote, since it would repeat its fault.
package raftverify
