// Package replication implements the parts of the Redis replication protocol that need no I/O: replication IDs and
// offsets, the backlog, the replica's handshake (PSYNC2 and dual-channel replication), and the framing of snapshots.
//
// A master encodes every write as commands and appends them to its Stream. A replica that has the dataset as of some
// offset applies the stream from that offset on, and keeps an identical copy of the stream for its own replicas. The
// tail of the stream, called the backlog, stays in memory, so that a disconnected replica can resume with a partial
// resynchronization:
//
//	          first                              offset
//	──────────────┬───────────────────────────────────┐
//	 discarded    │ backlog          ^ a Reader       │ <- Append
//	──────────────┴───────────────────────────────────┘
//
// In this package, an offset is the number of preceding bytes. PSYNC and INFO instead use the 1-based number of the
// first requested or retained byte, which is greater by one.
//
// The package uses no sockets and no clocks. See replication.c in Redis and
// https://redis.io/docs/latest/operate/oss_and_stack/management/replication.
package replication
