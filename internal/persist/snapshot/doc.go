// Package snapshot carries a keyspace into RDB files and out of them. It joins package rdb, which knows the format,
// with package keyspace, which knows the data; it sees no client and no file name.
//
//	Saver    keyspace ──> rdb.Writer      SAVE, BGSAVE, the base of an AOF, full synchronization
//	Load     rdb.Reader ──> keyspace      start, DEBUG RELOAD, full synchronization
//	Dump, Restore                         one value, as DUMP and RESTORE have it
//
// Behind the keys are the lists and links of search indexes (rdb.AuxLinks), which are of no moment: see package graph.
//
// # Versions
//
// Old servers refuse what new ones write, so a file is written in the oldest version of the format that can hold the
// data, or in the one that is configured (rdb-version). Which one it is may be known at the end only: then the file
// learns it (Saver.SetVersion). DUMP chooses for each value. A data type has a list of ways to be written (formats), of
// which the first one is taken that the version has and that suits the value:
//
//	entry.Set: {TypeSetIntset, block: IntSet}   an intset, as it is
//	           {TypeSetListpack, block: Listpack}   a listpack, as it is, from version 11 on
//	           {TypeSet}                        any set, member by member
//
// What only some values of a type have, such as fields that expire, is a bit of types.Extras. A way names those that it
// holds, and a value that has others passes on to the next one. If none is left, writing ends with a VersionError:
// nothing is left out of a file in silence.
//
// # Loading
//
// One goroutine cuts the file into keys and hands them, sorted by shard, to workers that decode them and fill the
// shards:
//
//	            ┌─> batch for shards 0, 2, 4 ... ──> worker 0
//	Reader ─────┤
//	            └─> batch for shards 1, 3, 5 ... ──> worker 1
//
// Values are walked whole before they are believed, whatever sanitize-dump-payload says: a damaged file or payload can
// never cause a read beyond a block.
package snapshot
