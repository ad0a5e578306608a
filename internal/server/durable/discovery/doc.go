// Package discovery lets clients in Sentinel mode find the leader of a Raft group. Every node answers the read-only
// SENTINEL commands on its data port as if it were a Sentinel that monitors one master, the leader, and whose fellow
// Sentinels are the other nodes. It also publishes a Sentinel's events to its own subscribers.
//
// # What clients use
//
//	client       asks for the leader with    subscribes to
//	go-redis     GET-MASTER-ADDR-BY-NAME     +switch-master
//	ioredis      GET-MASTER-ADDR-BY-NAME     +switch-master, with the option failoverDetector
//	node-redis   MASTER                      +slave, +sdown and -sdown, but not +switch-master
//	redis-py     MASTERS                     nothing
//
// # Without a leader
//
// A Sentinel goes on naming a master that it considers down. A node that knows no leader names none, because it may be
// cut off from a majority that has elected another one. Its replies are those that make each client try the next node:
//
//   - GET-MASTER-ADDR-BY-NAME fails with MASTERDOWN. go-redis would pass a null reply on to the application in an error
//     that matches redis.Nil, which means that a key does not exist.
//   - MASTER fails with MASTERDOWN. If it described a master with the flag s_down, node-redis would ask the same node
//     again and again.
//   - MASTERS returns an empty list. On an error, redis-py would not ask the other nodes.
//   - The Sentinel port turns new clients away. Lettuce asks the next node only if it cannot connect.
//
// # Replicas
//
// Clients do not send READONLY to the replicas that they discover, so REPLICAS lists the followers only if
// raft-stale-reads lets them serve such clients. Otherwise the list is empty, as for replicas with
// "replica-announced no", and go-redis and redis-py read from the leader. Standbys are never listed.
//
// # The Sentinel port
//
// Some clients insist on a server whose INFO, HELLO and ROLE say that it is a Sentinel. They use raft-sentinel-port.
// Its sessions have no access to the data (engine/group_ports.go), and receive no messages but the events. Their
// output is therefore not held, unless they send administrative commands, and they stay connected when the leader
// changes. SENTINELS returns an empty list there, because a node does not know the Sentinel ports of the others.
//
// # Cluster clients
//
// With cluster-enabled, CLUSTER describes the same Topology as a cluster of one shard, whose master is the leader and
// whose configuration epoch is the Raft term. There is no gossip. layout.go translates it into a layout, from
// which package clusterview writes the replies. engine/group_cluster.go redirects the commands. With
// raft-cluster, package raftcluster adds the other shards.
//
// In a single group, CLUSTER refuses to change the topology, and its COUNTKEYSINSLOT and GETKEYSINSLOT read the whole
// database. Scripts and SORT can access undeclared keys in any slot.
//
// # Events
//
// Clients cannot publish a Sentinel's events. A node that stops leading also disconnects the subscribers on its data
// port, which makes them look for the leader even if they miss the event.
package discovery
