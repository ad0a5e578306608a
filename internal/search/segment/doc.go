// Package segment implements the segments of an inverted index: their in-memory data structures, merging, and the
// persisted format. The design follows Lucene. The package contains no locking, merge policy or query logic.
//
// # Documents
//
// A document has two identifiers. Its ID is a uint64 that is unique in the index and survives merges. Its document
// number is its position in the segment, as a uint16. Parameters named doc are document numbers.
//
// # Contents
//
// A [Segment] consists of:
//
//   - a term dictionary ([TermDict]), which maps each term to an ordinal;
//   - a [PostingList] for each term. Dense lists also have a bitset, and long lists have score bounds ([Impacts]);
//   - a [Column] for each numeric, geo or vector field;
//   - the key, length and score of each document, mostly in bit-packed arrays ([PackedInts]);
//   - sort keys and other doc values ([DocValues]);
//   - a [Bitset] of tombstones for the deleted documents.
//
// # Life cycle
//
// [New] returns an open segment, which accepts documents. It has an unsorted term dictionary and no posting lists; the
// caller keeps the tokens in a write buffer. A [Flusher] turns an open segment into a flushed segment, which is
// immutable except for its tombstones. [Merge] combines flushed segments and drops their deleted documents. [Encode]
// and [Decode] convert flushed segments to and from the persisted format.
//
// # Concurrency
//
// The caller must hold a lock while it modifies a segment or calls [Segment.View]. The resulting [View] can be read
// without that lock, because arrays are append-only and tombstones are copied on write.
package segment
