// Package registry holds the search indexes of a server and keeps them consistent with the keyspace. It handles no
// commands and does not communicate with other nodes.
//
// # Indexing
//
// The [Registry] is a keyspace listener. When a key of database 0 changes, the Registry looks up the key in a radix
// tree of prefixes to find the indexes that cover it. It then reindexes the key synchronously, under the key's stripe
// lock. Keys that existed before an index was created are indexed by a backfill, which scans the keyspace in the
// background.
//
// # Generations
//
// An [Index] has one or more generations. A [Generation] is an inverted index built under one schema. A schema change
// creates a new generation and backfills it while the old generation continues to serve queries. Queries then switch to
// the new generation (the cutover), and the old one is retired. Generations are reference counted, so background
// queries can outlive a cutover or a drop.
//
// # Definitions
//
// An index is defined by the commands that created it, in a canonical form (canonical.go). RDB files, the AOF and
// replicas receive these commands (persist.go). In a cluster each definition also has a version (versions.go), so that
// newer definitions from other nodes can replace older ones (install.go).
//
// A definition from Redis has the defaults for MINSTEMLEN, MIN_PHONETIC_TERM_LEN and MULTI_TEXT_SLOP. Redis cannot load
// these options, so they are stored only if they differ. If a temporary index is dropped during a REPLACE, only the
// documents of the new definition are deleted, even with DD.
//
// At a start, the server reindexes the newest documents (up to 65,536) and changed ones, and FT.INFO waits for 0.1
// seconds. INFO search counts the others in search_documents_indexed_by_file and search_vectors_linked_by_file.
//
// # Locking
//
// The gate is the server's big-reader lock. Unless documented otherwise, functions that change definitions require the
// gate exclusively, and functions that read them require it in shared mode.
package registry
