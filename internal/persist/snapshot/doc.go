// Package snapshot saves a keyspace in RDB format and loads it back. It connects package rdb, which implements the
// format, with package keyspace, which holds the data. It does not deal with clients or file names.
//
//	Saver          keyspace ──> rdb.Writer    SAVE, BGSAVE, AOF base files, full synchronization
//	CommandSaver   keyspace ──> commands      AOF base files without an RDB preamble
//	Load           rdb.Reader ──> keyspace    startup, DEBUG RELOAD, full synchronization
//	Dump, Restore  a single value             DUMP and RESTORE
//
// The keys are followed by the posting lists and HNSW graphs of search indexes (rdb.AuxIndexData). Unlike the keys,
// that data is not a point-in-time snapshot, so the indexes check it against the keys after loading.
//
// # Versions
//
// Old servers reject newer formats. A file is therefore written in the oldest format version that can represent the
// data, unless rdb-version selects one. That version may be known only at the end, when Saver.SetVersion patches it
// into the header. DUMP chooses a version for each value.
//
// Each data type has a list of RDB encodings in the formats table. A value uses the first one that exists in the format
// version and can represent the value:
//
//	entry.Set: {TypeSetIntset, blobEncoding: IntSet}       an intset, copied unchanged
//	           {TypeSetListpack, blobEncoding: Listpack}   a listpack, copied unchanged; from version 11 on
//	           {TypeSet}                                   any set, member by member
//
// Optional features of a value, such as field expiry, are bits of types.Features. Each encoding lists the features that
// it supports, and is skipped for a value with other features. If no encoding is left, saving fails with a
// VersionError, so data is never dropped silently.
//
// # Loading
//
// One goroutine splits the file into keys and batches them by shard. Worker goroutines decode the batches and insert
// the keys:
//
//	            ┌─> batches for shards 0, 2, 4 ... ──> worker 0
//	Reader ─────┤
//	            └─> batches for shards 1, 3, 5 ... ──> worker 1
//
// Values are always fully validated, regardless of sanitize-dump-payload, so a corrupt file or payload can never cause
// an out-of-bounds read.
package snapshot
