// Package raftverify checks that the nodes of a Raft group have the same data.
//
// In a pass, the leader scans its keys. It locks a few at a time, and logs their names and digests before it unlocks
// them, so the record has a definite place among the writes to those keys. A follower that applies the record must
// have the same digests. After the last record, the leader asks each follower for its finding. If there are
// differences, the nodes that a majority contradicts give up their data; see vote.go.
//
// No node needs a snapshot, so verification neither waits for one nor delays one.
package raftverify
