// Package clusternode is this server as a node of a cluster: the bus, nodes.conf, CLUSTER, and what becomes of clients and
// data when slots or roles change.
//
// What the cluster is, and what has to happen, is decided by cluster.State, which does no I/O. A [Node] feeds it and
// does what it says.
//
//	bus: packets, connections ──┐                      ┌─ with the gate closed: slots, role, pause, keys that go
//	clock: ten times a second   ├──> cluster.State ──> ├─ nodes.conf, by a goroutine of its own
//	CLUSTER commands, on loops ─┘      under mu        └─ bus: packets, connections
//
// Loops see the cluster as it was when the server was last brought in line with it (Node.align): they read
// [engine.SlotMap] without a lock. Messages that tell of a change leave after that.
//
// What a node has decided and could decide otherwise after a crash, such as a vote, is a promise: messages and replies
// that come after it wait until it is on disk, and nothing else does (file.go).
package clusternode
