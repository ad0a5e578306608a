// Package backup tests redis-backup, in a simulated world wherever that is possible (see package tooltest).
//
//	generated writes ──> source ──redis-backup run──> repository ──redis-backup restore──> viewer
//	                       │                                                                 │
//	                       └──────────── checkpoint: a position and its digest ═══════════ digest ─┘
//
// A campaign sends batches of generated writes and records a checkpoint after each. Meanwhile, it kills the program,
// breaks the store, runs a second program, prunes, and fails over with and without lost writes. The program takes bases
// and merges segments every few seconds. Each checkpoint is restored while the program runs, and must have its digest.
// Some checkpoints are inside a transaction, and must have the digest from before it. Only a checkpoint that is older
// than the retention, or that a failover has lost on Redis or Valkey, may be refused.
//
// At full size, each campaign restores 200 positions, and two of them run on S3:
//
//	VERMILION_SEED=random VERMILION_SCALE=1 go test -C test ./backup -timeout 30m
//
// TestCluster and TestDurableCluster restore by time instead, during failovers and slot migrations. So does
// TestGroupGrows, whose group has 5 million keys at full size. The other tests cover single cases, such as bad input.
// TestDamagedObjects, TestWrongTimeline and TestRepairReachesBackup plant faults, to show that a restore or the
// comparison with a checkpoint notices them. They are simulated, and do not depend on the scale.
//
// # Tests with processes
//
// VERMILION_CLOCK=simulated skips the tests that need one of these:
//
//   - Redis, Valkey or their redis-cli.
//   - An S3 server. Its campaigns, like those on Redis and Valkey, can also kill the program while it writes a file.
//   - A temporary server that is a process: one whose memory is watched, or that a script starts.
//   - The environment or the command line of the real programs.
//   - The memory for TestGroupGrows at full size.
package backup
