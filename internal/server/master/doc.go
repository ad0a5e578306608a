// Package master implements the master side of replication: SYNC and PSYNC, disk-based and diskless full
// synchronization, dual-channel replication, sending the replication stream, WAIT and WAITAOF. It corresponds to the
// master half of Redis's replication.c.
//
//	PSYNC ── is the requested offset in the backlog? ── yes: partial resynchronization from that offset
//	                                                 └─ no: a snapshot, then the stream from the snapshot's offset
//
// A [Replica] holds the replication state of a client session. All replicas share the backlog, and each has only a
// cursor in it, called its stream reader (a replication.Reader). After an event loop iteration that extended the
// stream, every loop with replicas is woken once. A replica is sent the next chunk only when its connection has no
// pending output.
//
// A snapshot and the stream readers of its replicas are created together, with the gate (the global big-reader lock)
// held exclusively, so each reader starts exactly at the snapshot's offset. The list of replicas is guarded by a leaf
// mutex. Any goroutine may read a replica's acknowledged offsets. Only the event loop that runs the replica's session
// may access its other state.
package master
