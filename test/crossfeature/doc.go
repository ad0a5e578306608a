// Package crossfeature runs generated commands on a server while many of its features are in use, and checks the
// promises that every command must keep.
//
// The commands come from the server's own COMMAND DOCS, so a new command is covered without a change here. Arguments
// are valid, extreme, repeated or not UTF-8. They are sent directly, in transactions and from scripts, by an
// unrestricted user, a client with tracking and a restricted user, while there are indexes, blocked clients, eviction,
// a replica and snapshots. Each seed concentrates on a few families of commands, which finds more than a uniform choice
// does (Groce et al., "Swarm Testing", ISSTA 2012).
//
// A sequence fails if
//
//   - the server or its replica ends, logs a panic, stops answering or uses too much memory;
//   - the restricted user sees or changes a key that it has no right to;
//   - a propagated command replies an error on the replica or while the append-only file is loaded;
//   - keys, index definitions or functions differ on the replica, or after loading the RDB file, the append-only file
//     or the DUMP of each key.
//
// A failing sequence is shrunk and printed as a script. Scripts in testdata are regression tests.
//
//	VERMILION_SEED=random VERMILION_SCALE=10 go test ./test/crossfeature    a long run with new seeds
//	go test ./test/crossfeature -run TestScripts -scripts FILE              the script of a report
package crossfeature
