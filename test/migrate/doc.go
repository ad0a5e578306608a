// Package migrate tests redis-migrate. It migrates data sets while clients write, and then compares all keys.
//
//	writer ──all kinds of commands──> source ──redis-migrate──> target
//	                                              ^ kill -9 and restart
//
// A test between Vermilion servers runs in a simulated world (see package tooltest). If it also concerns Redis or
// Valkey, it has a subtest for each of them, which uses processes and the real clock. The subtest named real is that
// for Redis 7.0.
//
// VERMILION_CLOCK=simulated skips those subtests, the tests that only make sense with Redis or Valkey, and
// TestMutatedFiles, which needs the exit codes of real programs that may crash.
package migrate
