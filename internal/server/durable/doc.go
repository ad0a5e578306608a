// Package durable has no code. The packages below it implement the durable mode, in which a Raft group acts as one
// server that loses no acknowledged write, and the durable cluster, whose shards are such groups. Package gossip is the
// other way to run a cluster, and neither imports the other.
//
//	raftcluster ──────────────────> the other shards     the group as a shard: its slots and their migration
//	     │
//	raftnode                                             leading, applying the log, snapshots, the RAFT command
//	     ├── groupstate                                  the users, settings and scripts that the nodes share
//	     ├── raftverify                                  the comparison of the nodes' data
//	     ├── raftrewind                                  undoing the lost writes of a deposed leader
//	     ├── discovery, relaylink <── clients, relays    finding the leader; serving the sessions of relays
//	     ├── raftdir ─────────────> the disk             the node's identity, log and snapshots
//	     ├── raftconvert                                 converting a directory of an old log format
//	     └── raftbus ─────────────> the other nodes      the connections between nodes
//	            └── nodeauth                             how their two ends authenticate
//
// The decisions are made in protocol/raftgroup and protocol/slottable. docs/internals/durable-mode.md gives the
// reasons for the design.
package durable
