// Package clusternode runs the server as a node of a Redis Cluster. It implements the cluster bus connections,
// nodes.conf and the CLUSTER command, and it applies changes of slots and roles to clients and data.
//
// All protocol decisions are made by gossip.State, which does no I/O. A [Node] feeds events to it and performs the
// resulting work:
//
//	bus: packets, connections ──┐                      ┌─ gate held exclusively: slots, role, pauses, key deletion
//	clock: ten ticks per second ├──> gossip.State ──> ├─ nodes.conf, written by its own goroutine
//	CLUSTER commands ───────────┘      under mu        └─ bus: packets, connections
//
// The event loops do not access gossip.State for ordinary commands. They read an [engine.SlotMap] without a lock, and
// Node.applyChange updates that map. Messages that announce a change are sent only after the update. Other
// subsystems read a [layout.Layout], which Node.layout publishes on demand.
//
// Some decisions, such as a vote, must survive a crash. Messages and replies that follow such a decision wait until it
// is on disk, while all other work continues (file.go).
//
// # Limits and rare cases
//
//   - nodes.conf.latest may have the last second of changes after a crash. It is ignored if nodes.conf is replaced.
//   - A node proves a password to be admitted, but does not send it. Members stay members after a change of password.
//   - After a long stall, a master holds all commands until a majority has answered, or for up to two seconds if a
//     failover is imminent.
//   - If a server with another ID answers at its master's address, a replica keeps its data and logs WRONGNODE.
//   - The cutover waits up to 10 seconds for the target's AOF and its online replicas, at least one if it has any. The
//     migration fails if a replica of the source does not respond, unless that is marked as failed or has
//     cluster-replica-no-failover.
//   - A migration is in doubt once the target has not answered for cluster-slot-migration-write-pause-timeout or
//     cluster-node-timeout.
//   - CLUSTER SETSLOT with TIMEOUT first informs the node's replicas, and can be repeated after NOREPLICAS. SETSLOT
//     NODE waits for a majority of the masters so that it cannot undo a failover.
package clusternode
