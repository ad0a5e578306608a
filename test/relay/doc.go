// Package relay tests that connections through redis-relay and the proxy port outlive the leader of a Raft group. No
// client retries or reconnects, so any error or close that a test does not call for is a failure.
//
// The campaigns run generated pipelines, counters, queues, subscribers and caches through faults in a simulated world.
// The same pipelines then run on a server without faults, which must give the same replies and data. At full size
// (VERMILION_SCALE=1), TestRedisIsTheOracle has 1,000 faults.
package relay
