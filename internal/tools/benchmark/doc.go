// Package benchmark implements redis-benchmark, a load generator. It sends commands as fast as the server replies
// (closed loop) or at a fixed rate (open loop), and reports throughput and latency.
//
//	parseOptions ─▶ bench ─▶ jobs: one per built-in test (suite.go), custom command or mix
//	                  │        └─ workload: commands, keys, values
//	                  └─▶ load: one run of one job against one server or cluster
//	                        ├─ worker 1  histogram, counters ◀─ loop ◀─▶ connections
//	                        ├─ worker 2                      ◀─ loop ◀─▶ connections      display
//	                        └─ ...                                                 (reads the counters)
//	                                  └──── merged ────▶ result ─▶ report
//
// # Batches
//
// A connection reserves a batch of -P requests from a shared counter, sends it in one write, and reserves the next
// batch when all replies have arrived. The number of requests is therefore rounded up to whole batches, as in Redis. A
// connection stops when a reservation fails, so no stop signal is needed.
//
// In most tests, only the twelve digits of __rand_int__ differ between batches. A generator keeps the encoded batch and
// overwrites those digits in place; without random keys, all connections share one buffer. Only mixed workloads and
// variable value sizes require encoding each request.
//
// # I/O engines
//
// On Linux, each worker is a thread with its own epoll set. Descriptors are edge-triggered and registered once, so a
// batch costs one write and one read, whereas Redis's tool also modifies its epoll set four times. Reads, writes and
// short waits are raw system calls that bypass the Go scheduler. Replies are counted without being decoded
// (replies.go). On other systems, and with TLS, each connection has a goroutine (engine_net.go).
//
// # Latency
//
// Latency is measured from just before a batch is written until the first byte of its replies is readable, and applies
// to all requests of the batch. It is recorded in an HdrHistogram with the same bounds as in Redis, so results are
// comparable down to the 8 µs resolution.
//
// The fixed-rate mode (--rate) avoids coordinated omission. Batch k is due k intervals after the start, regardless of
// earlier batches. A late batch is sent immediately, and its latency is measured from its due time. A one-second server
// stall therefore shows in all requests of that second, not only in those that were in flight.
//
// # Differences from Redis
//
// docs/reference/redis-benchmark.md lists those that users meet. They include: the progress line appears only on
// terminals, a usage error prints one line instead of the help text, numeric options are validated, and a run with
// --threads ends at the last reply instead of at the next 250 ms tick.
//
// Sources: the behavior of redis-benchmark 7.0.15; Redis 7.0 src/redis-benchmark.c; HdrHistogram's percentile and
// linear iterators.
//
// # Limits and rare cases
//
//   - An error reply ends the run with status 1. An unknown test beside a valid one causes a warning.
//   - --dbnum also applies before a -u without a database, and with --cluster. --precision 0 means 1.
//   - --cluster lists the masters in slot order, and warns about keys without {tag}.
//   - Ciphers that Go lacks are ignored. The run fails if the server's choice for TLS 1.3 is not in --tls-ciphersuites.
package benchmark
