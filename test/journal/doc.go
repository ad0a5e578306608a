// Package journal tests, in the simulated world, what a single server finds after a crash or a restart: the journal,
// and the rule that chooses between the RDB file and the append-only file.
//
//	VERMILION_SCALE=1 go test -C test ./journal    1,000 kills and 1,000 power failures
package journal
