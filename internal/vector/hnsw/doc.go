// Package hnsw implements approximate nearest neighbor search with Hierarchical Navigable Small World (HNSW) graphs.
// See Malkov and Yashunin, "Efficient and robust approximate nearest neighbor search using Hierarchical Navigable Small
// World graphs" (2016, arXiv:1603.09320). Vector sets and the vector fields of search indexes both use this package.
//
// Each vector is a node, linked to some of its near neighbors. A quarter of the nodes are also on level 1, a quarter of
// those on level 2, and so on, as in a skip list. A search starts at the entry point on the top level, moves greedily
// to the node nearest to the query, and then descends one level:
//
//	level 2      a ------------------- f
//	level 1      a ------- c --------- f ---- h
//	level 0      a -- b -- c -- d - e -- f -- g -- h
//
// On level 0 it runs a beam search: it keeps a queue of the ef nearest candidates and expands each of them. The
// parameter ef is called efSearch for queries and efConstruction for insertions.
//
// # Links
//
// Links are always bidirectional; Redis also rejects files with one-way links. Only the neighbors of a node refer to
// it, so a deletion unlinks the node immediately and reconnects these neighbors. There are no tombstones, and recall
// does not degrade even after all vectors have been replaced twice.
//
// Identical vectors form a chain that acts as one node (duplicates.go).
//
// Add only appends a vector to the pending queue. Searches scan that queue, so the vector is visible immediately. Link
// inserts pending vectors into the graph later, usually in the background, and each insertion costs about as much as
// two searches. Writers that outpace Link must apply backpressure (see Backlogged).
//
// # Concurrency
//
// Searches take no lock and never block writers. They read links with atomic loads and may observe a partial update, in
// which a link appears twice or is still missing. Every link leads to a valid vector, because the slot of a deleted
// node is reused only after all earlier searches have ended (epoch-based reclamation, see searcher). An insertion
// searches for its neighbors without the lock, then holds the lock for a few microseconds to update the links.
// The server runs long searches, and all searches while it is busy, at a low priority without locking the key.
//
// A Frozen is a point-in-time view for a slow reader such as a snapshot. For nodes that the reader has not reached,
// writers copy the links before they change them, and the slots of deleted nodes are not reused.
//
// # Persistence
//
// A vector set is saved with its vectors and links (Freeze, NewLoader). A search index saves only the links, because
// its vectors are stored in the indexed keys (EncodeLinks, RestoreLinks).
//
// # Memory
//
// The overhead per vector is about 175 bytes: 32 links of 4 bytes, 12 bytes of state, on average a third of 16
// upper-level links, and unused space in the last chunk. Nodes are stored in arenas outside the Go heap (see store). A
// graph reuses the slots of deleted vectors, and releases memory once more than an eighth of it is unused (array.go).
// Node numbers do not change when that happens, so up to 8 bytes per removed element stay, and 16 for each field that
// filters have cached.
//
// # Metrics and element types
//
// A Metric selects cosine distance, squared Euclidean distance or inner product. An ElementType selects the storage
// format. The types of Redis Search are stored without conversion. FLOAT64 needs twice the memory of FLOAT32, but its
// precision matters for large values that differ little, such as coordinates. FLOAT16 is as fast as FLOAT32 at 768
// dimensions and needs half the memory. INT8 is exact because it uses integer arithmetic.
//
// Under the inner product, the nearest neighbor of a vector is usually a longer vector, not the vector itself. Links
// therefore lead to long vectors, and a search passes through a few of these hubs.
//
// # Performance
//
// A search expands up to four nodes at a time and passes their unvisited neighbors to one call of a SIMD kernel, which
// prefetches the next vectors while it computes. There are assembly kernels for AVX2, AVX-512 and NEON, and portable
// kernels that serve as their reference.
//
// FP32 graphs can use int8 scalar quantization with re-ranking: a search traverses the graph with quantized copies of
// the vectors and re-ranks the best candidates with exact distances (quantize.go). Brute-force searches use the same
// copies to prune most vectors (prune.go).
package hnsw
