// Package replication implements the parts of the Redis replication protocol that need no I/O: replication IDs and
// offsets, the backlog, the replica's handshake (PSYNC2 and dual-channel replication), and the framing of snapshots.
//
// A master encodes every write as commands and appends them to its Stream. A replica starts with a copy of the dataset
// that corresponds to some offset in the stream, and applies the commands after that offset. It also keeps an identical
// copy of the stream for its own replicas. The tail of the stream, called the backlog, stays in memory, so that a
// disconnected replica can resume with a partial resynchronization:
//
//	          first                              offset
//	──────────────┬───────────────────────────────────┐
//	 discarded    │ backlog          ^ a Reader       │ <- Append
//	──────────────┴───────────────────────────────────┘
//
// In this package, the offset of a byte is the number of bytes before it, so the first byte has offset 0. The offset
// argument of PSYNC and the INFO field repl_backlog_first_byte_offset number the bytes from 1 instead, so they are
// greater by one.
//
// A [Lineage] records the replication IDs that a dataset has had. With it, a [Guard] keeps a master that has restarted
// with less data from overwriting its replicas.
//
// A [Note] is the one message that this server adds to the commands of a stream.
//
// The package uses no sockets and no clocks. See replication.c in Redis and
// https://redis.io/docs/latest/operate/oss_and_stack/management/replication.
//
// # Rejected protections against rollbacks
//
//   - If a restarted master fetched the data back from a replica, any user allowed PSYNC could write the dataset.
//   - A replica that refused a Redis master that went backwards would never be promoted, because that master answers.
//   - The master does not yield to a replica that calls late. That replica may have one write more than the master
//     loaded, while the master has accepted thousands since.
//   - Yielding on a guess, such as the larger offset of a Redis replica, costs an outage and mostly ends with the same
//     data.
//   - Holding back a restarted replica until its master may have returned prolongs the worst outages.
//   - If a replica had to keep a copy before it synchronizes, a full disk would leave the master without a replica.
package replication
