// Bench compares Vermilion with a baseline server on the same machine in the same run, and prints a Markdown report.
// The tables in docs/benchmarks.md come from such reports.
//
//	go run ./bench                        all rows, about an hour
//	go run ./bench -quick                 fewer rows and rounds, about two minutes
//	go run ./bench -only '^GET/'          rows whose names match
//	go run ./bench -only memory -rounds 1
//	go run ./bench -against valkey9=/path/to/valkey-server
//	go run ./bench -only '^app/' -server redis8=/path/to/redis-server
//
// The baseline is Redis 7.0, found in PATH, unless -against names another server. The flag -server adds further servers
// to the rows app/, values/, vectors/ and search/.
//
// The main metric is the server's CPU time per command. Bench reads the kernel's CPU clock for the server process
// before and after each run of redis-benchmark. The clock has nanosecond resolution and includes threads that have
// exited. It excludes the load generator and the server's idle time.
//
//	core 0             core 1
//	+--------+  unix   +-----------------+
//	| server | <-----> | redis-benchmark |     one server is under load at a time;
//	+--------+ socket  +-----------------+     the other is idle
//
// Each round measures both servers, one after the other, and the order alternates between rounds. The ratio in a row is
// the median of the per-round ratios, so noise that lasts longer than a round affects both servers equally.
//
// The prefix of a row's name selects the kind of measurement:
//   - floor/: overhead above a minimal server that only reads and writes, which shows the unavoidable kernel cost
//   - dialogs/: blocking commands and transactions
//   - app/: application workloads such as job queues, sessions and chat, with default settings and all cores
//   - quiet/: idle and lightly loaded servers
//   - loops/: the cost of sharing a keyspace between two event loops
//   - sync/: how often the event loops synchronize with each other, at 1, 8 and 32 loops
//   - corner/: one workload for each class of worst case, compared with Redis 8.8 and Valkey 9.1 if
//     test/install-servers has installed them
//   - time/: long-running commands from a single client
//   - values/: large values, eviction and many keys
//   - memory/: bytes per element
//   - resident/: the peak resident memory of a full cache, for each type of data
//   - series/: the size of a time series and the speed of aggregating it
//   - latency/, pause/, large/: the latency of a second client while the server loads or processes much data
//   - vectors/, search/: vector sets and FT.SEARCH; Redis 7.0 has neither, so use -against or -server to compare
//   - relative/: commands that Redis has only with modules, compared with our own SET
//   - save/: the cost of writing and loading RDB and AOF files
//   - durable/: the cost of a Raft group, compared with Redis 8.8 if test/install-servers has installed it, and
//     with etcd if that is in PATH
//   - loss/: acknowledged writes that a crash or a partition loses, with one server, Sentinel, Cluster and a Raft group
//   - backup/: the delay, memory and restore time of redis-backup, and what it costs the server
package main
