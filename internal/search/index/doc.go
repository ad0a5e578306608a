// Package index implements a mutable inverted index on top of immutable segments, in the manner of Lucene's IndexWriter
// or a log-structured merge tree (O'Neil et al., 1996). Package exec runs queries on it.
//
// # Writing
//
// [Index.Put] skips a document whose content hash is unchanged (fingerprint.go). Otherwise it analyzes the document
// without holding the lock (analyze.go). Then, under the lock, it sets the tombstone of the previous version
// (keytable.go) and appends the tokens to the write buffer of the newest segment, the open segment (writebuffer.go).
// Vectors are stored in one HNSW graph per field, outside the segments (vectors.go).
//
// When the open segment is full or idle, it is sealed, which means that it accepts no more documents. A background
// goroutine flushes sealed segments (flush.go) and merges flushed segments (merge.go). Each index reports its memory to
// an [Account], which the eviction code reads. Under a memory limit, indexes flush and merge earlier (account.go).
//
// # Reading
//
// A [Snapshot] is a point-in-time view of all segments, including the open segment, so a document is searchable as soon
// as Put returns. Taking a snapshot holds the index lock for microseconds.
//
// # Memory
//
// The usable memory is maxmemory minus used_memory_startup. Deleted documents are freed when they make up half of a
// segment, or a quarter with maxmemory. Writers pause if pending merges hold over 1/12 of the usable memory. An index's
// write buffer takes up to 1/32 of it, and all of them together up to 1/8, plus 4 KB per index.
//
// The memory of deleted vectors is reused, and freed once an eighth is unused, except for 8 bytes each. Doc values
// (doc_table_size_mb) are free for plain numbers and lowercase sortable texts. Others are stored once per segment, plus
// up to 8 bytes per document.
//
// # Persistence and failures
//
// Flushed segments and HNSW links can be saved with the keys, so that a restart need not analyze all documents again
// (persist.go, persist_graph.go). A panic during maintenance fails only the affected document or index (failure.go).
package index
