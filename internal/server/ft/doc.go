// Package ft implements the FT.* commands of RediSearch: full-text search, vector search, hybrid search and aggregation
// over hashes and JSON documents.
//
// This package contains the command handlers, which parse arguments, run queries and write replies. [New] connects them
// to the packages that do the rest:
//
//   - registry holds the indexes and keeps them consistent with the keyspace.
//   - document reads keys as documents.
//   - coordinator keeps the index definitions identical across a cluster.
//   - watch implements the live queries of FT.WATCH.
//
// # Query execution
//
// A query is parsed on the event loop, which holds the gate in shared mode. The query then searches a snapshot of the
// index without locking any keys. Small queries run on the event loop, and others on a background thread (dispatch.go).
// Where possible, the fields in a reply come from the snapshot's doc values. A key is locked only if the reply needs a
// field without doc values. FT.SEARCH uses optimistic concurrency: if a hit has changed by the time its key is read,
// the search is repeated.
//
// # Clusters
//
// Each master indexes its own keys. The node that receives a query is the coordinator of that query. It uses package
// scatter to collect partial results from all masters, and merges them (cluster.go). The code that writes and merges
// partial results needs each command's parsed query and reply writers, so it is in this package, in the files
// cluster_*.go.
package ft
