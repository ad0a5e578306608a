// Package benchmark is the body of redis-benchmark: it sends commands as fast as a server answers them, or at a fixed
// rate, and reports throughput and latencies.
//
//	parseOptions ─▶ bench ─▶ jobs: one per test (suite.go), own command or mix
//	                  │        └─ source: commands, keys, values
//	                  └─▶ load: one run of one job against one server or cluster
//	                        ├─ lane 1   histogram, counters ◀─ loop ◀─▶ connections
//	                        ├─ lane 2                      ◀─ loop ◀─▶ connections        display
//	                        └─ ...                                                 (reads the counters)
//	                                  └──── merged ────▶ result ─▶ report
//
// # Batches
//
// A connection claims a batch of -P requests from the load's counter, sends it in one piece, and claims the next one
// when all replies have come. So the number of requests is rounded up to whole batches, as in redis-benchmark, and
// connections need no signal to stop: a claim fails, and the connection rests.
//
// What a batch consists of never changes in most tests, apart from the twelve digits of __rand_int__. So a feeder
// keeps the encoded batch and writes digits over it; without random keys all connections send from the same memory.
// Only mixed loads and ranges of value sizes put each request together anew.
//
// # Engines
//
// On Linux a lane is a thread with its own epoll set. Descriptors are edge-triggered and registered once; a batch costs
// one write and one read, while redis-benchmark changes its epoll set four times in between. Reads, writes and short
// waits are raw system calls, without the scheduler's entry and exit. Replies are counted, not built (replies.go).
// Elsewhere, and for TLS, each connection is a goroutine (streams.go).
//
// # Latency
//
// Latency is the time from before a batch's write to the first readable byte of its replies, the same for all requests
// of the batch, in an HdrHistogram of redis-benchmark's bounds: so figures are comparable, down to the 8 us steps.
//
// At a fixed rate (--rate) batch k is due k intervals after the start, whatever happened to those before it. A
// connection that gets its turn late sends at once, and the latency counts from when the batch was due. So a server
// that stalls for a second is seen by all requests of that second, not by the few that were under way (which is called
// coordinated omission).
//
// # Differences from redis-benchmark
//
// They are listed for users in docs/redis-benchmark.md. The main ones: the live line appears on terminals only, what is
// wrong is one line without the list of options, numbers must be numbers, and a run with --threads ends when
// the last reply comes, not at the next quarter of a second.
//
// Sources: redis-benchmark 7.0.15 on the command line; redis@7.0 src/redis-benchmark.c; HdrHistogram's
// iteration by percentiles and by linear steps.
package benchmark
