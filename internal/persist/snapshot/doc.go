// Package snapshot saves a keyspace in RDB format and loads it back. It connects package rdb, which implements the
// format, with package keyspace, which holds the data. It does not deal with clients or file names.
//
//	Saver          keyspace ──> rdb.Writer    SAVE, BGSAVE, AOF base files, full synchronization
//	CommandSaver   keyspace ──> commands      AOF base files without an RDB preamble
//	Splitter       large value ──> commands   atomic slot migration
//	Load           rdb.Reader ──> keyspace    startup, DEBUG RELOAD, full synchronization
//	Dump, Restore  a single value             DUMP and RESTORE
//
// In an RDB file, the keys are followed by the posting lists and HNSW graphs of search indexes (rdb.AuxIndexData). The
// keys are a point-in-time snapshot, but the index data is not and may disagree with them. Each index therefore checks
// its data against the keys after loading.
//
// # Versions
//
// Old servers reject newer formats. A file is therefore written in the oldest format version that can represent the
// data, unless the setting rdb-version selects a version. The oldest usable version is known only after the last key
// has been written, so Saver.SetVersion patches it into the header afterward. DUMP applies the same rule to one value.
//
// Each data type has a list of RDB encodings in the formats table. A value uses the first encoding that exists in the
// format version and can represent the value. For example, the list for sets begins:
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
// One goroutine splits the file into keys and batches them by stripe. Worker goroutines decode the batches and insert
// the keys:
//
//	            ┌─> batches for stripes 0, 2, 4 ... ──> worker 0
//	Reader ─────┤
//	            └─> batches for stripes 1, 3, 5 ... ──> worker 1
//
// The hash tables grow ahead of their keys, toward the sizes that the file announces; see keyspace.DB.Presize.
//
// A value that is too large for a batch is decoded by the first goroutine while it is read. Its long strings pass
// through an offheap.Buffer, from which the data types take them with offheap.Move, so they are resident only once.
//
// Values are always fully validated, regardless of sanitize-dump-payload, so a corrupt file or payload can never cause
// an out-of-bounds read.
package snapshot
