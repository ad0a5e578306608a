// Package migrate is the body of redis-migrate: it moves a live data set from any Redis to any other.
//
//	          snapshot, changes           keys                commands
//	master ──link──> spool ──┬─ rdb.Reader ──> copier ──┬─> client ──> target: server or cluster
//	files ───────────────────┴─ aof.Reader ──> follower ┘
//	SCAN, DUMP ────────────────────────────> copier
//
// A source is a snapshot with commands behind it, whether it comes from a master, which is followed as by a replica, or
// from files. The spool takes what the target is too slow for, so that no master has to keep it.
//
// # Once and only once
//
// An INCR that is applied twice, or not at all, is damage that goes unnoticed. So the place in the stream of changes is
// kept in the target, and set in the same transaction as the changes before it: see place and follower. After a crash
// the next process reads it there, having first ended the connections of the crashed one, on which changes might still
// be under way (conn.succeed). The source then sends what follows. If it cannot, the copy begins again, into an empty
// target.
//
// Copying needs no such care: a key is written as a whole and can be written again. Only the parts of large values are
// counted.
//
// # What cannot be followed
//
// In a cluster a transaction has one slot, and so has each command. One with keys in several slots, or one that the
// target refuses, is not applied; its keys are noted in the target, in the place of the change, and copied again after
// the last change.
//
// The target must not decide itself that a key has expired: see grace.
package migrate
