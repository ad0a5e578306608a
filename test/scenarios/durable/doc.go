// Package durable tests the procedures of docs/durability-operations.md that move data into a Raft group and out of it.
//
//	RDB file, AOF, backup ──found──> group ──> ordinary replicas
//	                                   ├─────> backups
//	                                   └─────> a single server
//
// test/migrate does the same with redis-migrate, and test/durable tests failovers.
package durable
