// Package durable tests the procedures of docs/operations/durability-operations.md that move data into a Raft group and
// out of it.
//
//	RDB file, AOF, backup ──found──> group ──> ordinary replicas
//	                                   ├─────> backups
//	                                   └─────> a single server
//
// It also tests redis-server --local-group, the examples of README.md, and the metrics of a group. test/migrate tests
// redis-migrate with a group, and test/durable tests failovers.
package durable
