// Package servertest provides in-process servers and a client for the tests of package server and its subsystems.
//
// A subsystem's tests that need a whole server live next to its code, in an external test package such as
// replica_test. If the subsystem also has in-package tests, they live in its subdirectory integration instead, because
// Go would otherwise compile every package above the subsystem a second time. They import this package:
//
//	servertest.Run(t, func(t *testing.T) {
//		ts := servertest.Start(t, 2) // with two event loops
//		c := ts.Dial()
//		c.Want("set k v px 60000", "OK")
//		time.Sleep(time.Minute) // takes no real time
//		c.AwaitField("expired_keys", "1")
//	})
//
// The servers have the default save rules and the journal, as a user's do. Their used_memory leaves out the Go heap,
// which they share with the test, so no limit that follows from maxmemory depends on what other tests have allocated.
//
// # The simulated clock
//
// Inside [Run], time passes only while all goroutines wait (package testing/synctest), so a busy machine cannot make
// anything time out. The test and its servers share one simulated machine (package simnet), whose ports only
// [FreePort], [Listen], [DialTCP] and [Server.Connect] reach. A write arrives after 0.1 ms, and a server has dealt with
// it before it sees a later write to another connection. Files are real, but are not synced.
//
// t.Run and t.Parallel go outside Run, and each subtest starts its own servers. Goroutines must not wait for a
// sync.Mutex whose holder sleeps or uses the network (see package simtime). If the clock stops, the test ends with the
// stacks of all goroutines.
//
// # The real clock
//
// A server that starts outside Run uses the real clock, epoll and a Unix socket, and calls [testclock.Real]. Computing
// takes no simulated time, so a test needs that for:
//
//   - clients that run in parallel, or commands that overlap with background work which no hook holds up;
//   - a slow script, a measurement of CPU time, or a benchmark;
//   - real sockets, or another program such as Redis.
//
// The test runner takes the two clocks in separate processes, so a test that needs both has a subtest for each.
//
// Only tests import this package. Other projects should use package redistest.
package servertest
