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
// # Persistence and failures
//
// Flushed segments and HNSW links can be saved with the keys, so that a restart need not analyze all documents again
// (persist.go, persist_graph.go). A panic during maintenance fails only the affected document or index (failure.go).
package index
