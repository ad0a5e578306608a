// Package search documents the search engine behind the FT.* commands: full-text, tag, numeric, geo and vector search,
// compatible with RediSearch. The code is in the subpackages. They are independent of the keyspace, of clients and of
// files: package server/ft feeds them documents and turns their results into replies.
//
// # Packages
//
// The core has three layers, each of which imports only the layers below it:
//
//	exec      query planning, matching, scoring and top-k collection
//	index     the mutable inverted index: write buffer, snapshots, merge policy, memory accounting
//	segment   the data structures of a segment, merging, and the persisted format
//
// The other packages parse commands, analyze text or process results:
//
//	schema       index definitions (FT.CREATE)
//	catalog      versioned index definitions, reconciled between the nodes of a cluster
//	arguments    the argument reader shared by the command parsers
//	query        the query language and its syntax tree
//	analysis     tokenizer, stemmers and phonetic codes
//	bm25         the parameters of the BM25 ranking function
//	geometry     shapes and spatial predicates for GEOSHAPE fields
//	highlight    highlighting and snippets
//	expression   the expression language of APPLY and FILTER
//	aggregate    the FT.AGGREGATE pipeline
//
// # Indexing
//
// The design follows Lucene. An index is a sequence of segments with up to 65536 documents each. New documents go
// into the last segment, the open segment, whose tokens are kept in a write buffer. When the open segment is full or
// idle, a background goroutine flushes it into an immutable segment with a sorted term dictionary and posting lists.
// The same goroutine merges small adjacent segments and drops their deleted documents.
//
//	document IDs   [ 1 .. 65536 ]  [ 65537 .. 98000 ]  [ 98001 .. ]
//	                 flushed         flushed             open
//
// Documents are immutable. An update sets a tombstone on the old version and adds the new version under a new ID.
//
// # Searching
//
// A search takes a snapshot, which holds the index lock for microseconds, and then runs concurrently with writers. It
// plans the query as a tree of operators and evaluates the tree one segment at a time: first it computes the matches as
// a bitset, and then it scores the matches that can enter the top k.
package search
