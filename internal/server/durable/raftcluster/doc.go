// Package raftcluster makes a Raft group one shard of a cluster. It connects the protocol of package slottable to the
// group's log, to the other groups and to slot migration. docs/internals/durable-mode.md gives the reasons, and
// docs/operations/durable-cluster.md the guarantees.
//
// All that a shard knows about its cluster is one kind of group state (state.go), from which every node derives its
// slot map and its CLUSTER replies (layout.go). Only the leader acts, for one tenure:
//
//	other leaders ── reports ──> pollers ──> slottable.Leader ──> log ──> state, on all nodes
//	other leaders <── reports ── report.go <── once it has committed ──────┘
//
// A report also carries the group's nodes and their keys, its users (see package groupstate), and checksums of what
// should be equal on all shards. Polls are long polls, so news spreads in one round trip, and an idle shard exchanges
// one small frame with each other shard per election timeout.
//
// Everything else between the shards uses peer connections on the Raft bus (peers.go), which are ordinary sessions:
// slot migration, scatter-gather queries and PUBLISH. A leader that is cut off from other shards hands over to a
// follower that is not (reach.go).
//
// A join and an offer cannot be undone, so what they need is tested first (probe.go, preconditions.go). If one is stuck
// nonetheless, the problem in RAFT STATUS names the way out (remedies.go).
//
// At maxmemory, a shard deletes imported copies before it evicts anything, since the import may still fail. A recovery
// starts from the last table known to have committed. It must never forget a member, so shards join and leave only
// while all nodes are up.
//
// Nodes get raft-cluster one at a time, so replay depends not on it but on the group's first table, which is in the
// log. cluster-enabled in a single group changes only what clients are told and may send.
//
// The gate guards the slottable.Leader, so a table is logged in order with the writes, and the slot map changes with
// it.
//
// Each move logs the whole table of slots. Its hand-over holds commands for three commits, and for up to two seconds
// more if the target's clock is behind. A leader that is cut off hands over within about 35 election timeouts, unless
// it is under CLIENT PAUSE. A shard without slots redirects PUBLISH.
package raftcluster
