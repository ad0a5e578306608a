// Package localgroup implements redis-server --local-group, which runs a Raft group of three nodes on this machine, for
// trying out the durable mode.
//
//	client ──> port 6379 ──┬──> redis-relay, in this process ────────────┬──> the leader (6391 to 6393)
//	                       └──> raft-proxy-port of a node (6394 to 6396) ┘
//
// Each node is a child process, so that the user can kill it. A node that has exited is restarted after a moment, as a
// service manager would do. A client of this machine goes through redis-relay, so its connection outlives any node. The
// nodes trust that relay as a local client, so clients of other hosts go to a proxy port. So do all if the relay cannot
// log in.
//
// With --standbys, up to three more nodes form a standby site (6397 to 6399, with the proxy ports 6400 to 6402).
//
// The server's options are passed on to the nodes. They alone decide whom to admit; see dialNode.
//
// The ports are counted from port + 12, and clients need only port itself. The nodes do not see the clients' own
// addresses. With dir, a group with standbys must keep its port and its number of standbys. appendonly and save need
// dir, save is off by default, and CONFIG REWRITE is not available. The variable unshared lists the parameters that are
// refused.
package localgroup
