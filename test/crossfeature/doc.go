// Package crossfeature runs generated commands on a server while many of its features are active, and checks invariants
// that must hold for every command.
//
// The commands are generated from the server's own COMMAND DOCS, so new commands are covered automatically. Arguments
// can be valid, extreme, repeated or invalid UTF-8. Commands are sent directly, in transactions and from scripts. They
// come from an unrestricted user, a client with tracking enabled and a user restricted by ACL rules. Meanwhile the
// server has search indexes, blocked clients, eviction, a replica and running snapshots. Each seed focuses on a few
// command families, which finds more bugs than uniform sampling (Groce et al., "Swarm Testing", ISSTA 2012).
//
// A sequence fails if any of the following happens:
//   - The server or its replica exits, logs a panic, stops responding or uses too much memory.
//   - The restricted user reads or modifies a key without permission.
//   - A propagated command returns an error on the replica or during AOF loading.
//   - Keys, index definitions or functions differ on the replica, or after loading the RDB file, the AOF or the DUMP
//     payload of each key.
//
// With VERMILION_GROUP=1, the server is the leader of a three-node Raft group. The followers then take the place of the
// AOF in the comparisons, and the data must also survive a failover and a restart of all nodes.
//
// With VERMILION_COMPRESS=1, all servers compress every eligible value after each command.
//
// A failing sequence is shrunk and printed as a script. The scripts in testdata are regression tests.
//
//	VERMILION_SEED=random VERMILION_SCALE=10 go test -C test ./crossfeature    a long run with new seeds
//	go test -C test ./crossfeature -run TestScripts -scripts FILE              replay a script from a report
//
// # Key names
//
// TestNoCommandNamesForeignKey sends every command that is not administrative as a user with one key prefix. No reply
// and no later message may name a key outside that prefix.
//
// # Replay
//
// TestReplay checks that the effect of the log depends on nothing but the log. It pipelines every write command and
// option, with short TTLs and ties, to a Raft group and a replica whose servers have different hash seeds and clocks.
// The replica also has other encodings, limits and dialects. From time to time, new processes whose clocks are ten
// years ahead load a snapshot and replay the log or the AOF. No logged command may fail, and all servers must end with
// the same data. Repairs are turned off. At full size, the test also fails if a write command or one of its options has
// never succeeded.
//
// These sequences depend on timing, so they are not shrunk. A report shows the last steps on the first key that
// differs.
//
//	VERMILION_SEED=random VERMILION_SCALE=4 go test -C test ./crossfeature -run TestReplay    a million commands
package crossfeature
