// Package localgroup implements redis-server --local-group, which runs a Raft group of three nodes on this machine, for
// trying out the durable mode.
//
//	client ──> port 6379 ──relay──> the leader among ports 6380, 6381 and 6382
//
// Each node is a child process, so that the user can kill it. A node that has exited is restarted after a moment, as a
// service manager would do. The relay plays the part of a load balancer: its address works whichever node is down.
package localgroup
