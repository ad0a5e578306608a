// Package journal tests what a single server finds after a crash or a restart: the journal, and the rule that chooses
// between the RDB file and the append-only file. Most tests run in the simulated world. Those with "Process" in their
// names need Linux, and root to mount their disks.
//
//	VERMILION_SCALE=1 go test -C test ./journal    1,000 kills, 1,000 power failures, and 300 real kills on each disk
package journal
