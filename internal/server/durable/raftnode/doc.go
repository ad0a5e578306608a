// Package raftnode makes a server a node of a Raft group, which is the durable mode. It connects the protocol of
// package raftgroup to the network (raftbus), the disk (raftdir) and the engine, and implements the RAFT command.
//
//	                   ┌─ bus ───────> other nodes           one goroutine per connection
//	raftgroup.Node ────┼─ wal ───────> raft-dir/wal          one goroutine
//	(under member.mu)  ├─ tasks ─────> keyspace, snapshots   one goroutine; the only one that takes the gate
//	                   └─ leaderLog <─ event loops           batches in, confirmations out
//
// There is no Raft goroutine. Whichever goroutine has an event locks the Node and passes it on, and none of the Node's
// requests waits. Raft therefore keeps running while a command holds the gate, and it has its own port, because an
// event loop can be blocked by such a command.
//
// To the rest of the server, the leader is a master whose replies are held (engine/hold.go), and every other node is a
// replica. docs/operations/durability.md describes the guarantees.
//
// Besides dump.rdb and an AOF, preload-file can found a group, and so can a sealed backup in appendonlydir with
// "appendonly yes". A member ignores all these files.
//
// # Rare differences from a single server
//
//   - The leader's scan cursors fit in a signed 32-bit integer up to about 70 million keys, or 4,000 per slot in
//     cluster mode. The cursors of followers and of a durable cluster need 64 bits or a double, and do not survive
//     Lua's tostring. A scan can miss elements if its cursor lay unused for 128 elections.
//   - Idle times and figures about a value's layout can change in a failover. FT.SYNUPDATE ignores SKIPINITIALSCAN.
//   - Every node runs the top-level code of a function library. That code therefore compares strings bytewise, and sees
//     a REDIS_VERSION that does not depend on the parameter compatibility.
//   - Renamed commands keep their original names in the log and in the stream to replicas.
//   - Followers refuse SCRIPT DEBUG SYNC. port and tls-port cannot change while a node runs. stripe-max-size may differ
//     between the nodes, and a follower exceeds its own if it has to, up to 32 GiB.
//   - A new leader whose clock is behind waits up to two seconds for it to catch up. A leader's RDB file fails if the
//     leader is deposed before the file's writes have committed.
//
// # Readiness and subscribers
//
// A node is not ready while it builds indexes or lags by two election timeouts. A leader that is paused, at maxclients,
// in a slow command or building indexes still passes /leader. It fails /ready, unless no follower is healthy. Neither
// check waits for a slow command.
//
// A follower refuses new subscribers while it lags by two election timeouts. It disconnects subscribers, tracking
// clients and blocked readers when it has been behind for five, is broken or removed, or loads a snapshot. Sentinel
// clients are exempt.
package raftnode
