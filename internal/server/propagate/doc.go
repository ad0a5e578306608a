// Package propagate implements the propagation log, which passes writes, in execution order, to the append-only file,
// to backups and to the replication stream. It corresponds to propagateNow in Redis's server.c.
package propagate
