// Package scenarios contains end-to-end tests of operator tasks, one directory per scenario. They use real processes,
// files and sockets, and Debian's redis-cli.
//
//	install   configure, start and stop a server
//	backup    restore an RDB file on another server; undo a mistake and recover with redis-backup
//	sentinel  fail over from a killed master to a replica
//	types     use the data types in a redis-cli session
//	durable   move data into a Raft group and out of it
//	packages  replace Debian's Redis package with Vermilion's, and switch back
//
// Every scenario except durable and packages runs against both Vermilion and Redis with the same assertions, which
// shows that the expected behavior is Redis's. The scenarios require Linux, because they inspect processes through
// /proc.
package scenarios
