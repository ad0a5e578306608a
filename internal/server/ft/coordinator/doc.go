// Package coordinator keeps the definitions of indexes, aliases and dictionaries identical on all masters of a cluster.
// Replicas receive the definitions from their masters. The versioned definitions of one node are called its catalog.
//
// # Schema broadcast
//
// The node that receives a command such as FT.CREATE coordinates the change:
//
//   - First, it reconciles the catalogs of all masters, which takes one round trip if they already agree.
//   - Next, the owner of slot 0, which acts as the leader, runs the command and assigns a version to the change. All
//     changes pass through the leader one at a time, so the second of two conflicting changes fails.
//   - Finally, each other master runs the command with the same version, provided that its catalog equals the leader's
//     catalog before the change. The catalogs can differ, for example if two changes run concurrently. In that case the
//     master receives the result by reconciliation.
//
// # Reconciliation
//
// A master can miss changes: it may restart from an old file, join the cluster, be flushed, or be promoted while it
// lags as a replica. Any node can repair that by anti-entropy (Demers et al., "Epidemic Algorithms for Replicated
// Database Maintenance", 1987). The node compares the summaries (checksums) of all catalogs. If they differ, it merges
// the catalogs and sends each master the entries that are newer than the master's own. Reconciliation runs before each
// change, when a query finds differing definitions, and periodically.
//
// Versions need no synchronized clocks. A node remembers about a thousand drops individually, and older ones as a
// single version. Definitions from Redis's files count as oldest, and the longer of two wins. A definition over 512 MB
// cannot be transferred. A coordinator checks permissions against the newest definition, so it answers TRYAGAIN if it
// has not received that within two seconds.
//
// The package also makes two decisions that depend on all nodes: when to switch to the new index after FT.CREATE ...
// REPLACE (the cutover), and when a temporary index expires.
package coordinator
