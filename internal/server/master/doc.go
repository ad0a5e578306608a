// Package master serves the servers that follow this one: PSYNC, snapshots for them, the stream of changes, and WAIT.
//
// A [Replica] is the role of a session; its place in the stream is a replication.Reader, so nothing is kept for each
// replica. At the end of a turn in which the stream has grown, each loop with replicas is called once. A replica is
// given the next part when the last one has left its socket's queue.
//
//	PSYNC ── the backlog has what it lacks? ── yes: it goes on from there
//	                                        └─ no: a snapshot, then the stream from where the snapshot was taken
//
// A snapshot for replicas begins with the gate closed, and so does their place in the stream. Their list has a mutex, a
// leaf. How far a replica is can be read by any thread; the rest of it belongs to its loop, like a session.
package master
