// Bench compares Vermilion with Redis 8.8 and Valkey 9.1, which test/install-servers installs. It prints Markdown
// tables, and writes the tables and charts of docs/reference/benchmarks.md.
//
//	go run -C test ./bench memory commands                  print two sections; -h lists them all
//	go run -C test ./bench -server /path/to/redis-server    compare with another server
//	go run -C test ./bench -previous commands corners       fail if a cost is a fifth above the previous release's
//	go run -C test ./bench cores                            the throughput from one core to all
//	go run -C test ./bench features                         each feature at two sizes, the worst ratio first
//	go run -C test ./bench -quick                           check only that the measurements work
//
// With -out, it replaces the sections that it measures, and their charts. Relative paths start in the directory test.
//
//	go run -C test ./bench -out ../docs/reference/benchmarks.md          the default sections, in ten minutes
//	go run -C test ./bench -out ../docs/reference/benchmarks.md memory   one section
//	go run -C test ./bench -out ../docs/reference/benchmarks.md scale    30 million keys, in 13 minutes and 12 GB
//	go run -C test ./bench -out ../docs/reference/benchmarks.md tier     values on SSD, after test/install-kvrocks
//
// If VERMILION_SERVER names a binary of Vermilion, bench measures it instead of building one.
//
// The main metric is the server's CPU time per command. Bench reads the kernel's CPU clock for the server process
// before and after each run of redis-benchmark. The clock has nanosecond resolution and includes threads that have
// exited. It excludes the load generator and the server's idle time.
//
//	core 0             core 1
//	+--------+  unix   +-----------------+
//	| server | <-----> | redis-benchmark |     one server is under load at a time;
//	+--------+ socket  +-----------------+     the others are idle
//
// The sections commands, journal, apps, tls and corners use the default save rules, and add a column for Redis with an
// AOF. A round is too short for these rules, so it is charged its share of a snapshot that follows it, with the time of
// child processes. The other sections use save "".
//
// Each round measures all servers, one after the other, and the order rotates between rounds. Noise that lasts longer
// than a round therefore affects all servers equally.
//
// Bench needs root, or CAP_SYS_NICE, for the sections that measure latency.
package main
