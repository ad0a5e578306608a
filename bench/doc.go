// Bench compares Vermilion with Redis 8.8 and Valkey 9.1, which test/install-servers installs. It prints Markdown
// tables, and writes the tables and charts of docs/reference/benchmarks.md.
//
//	go run ./bench memory commands                             print two sections; -h lists them all
//	go run ./bench -out docs/reference/benchmarks.md           measure the default sections, in ten minutes
//	go run ./bench -out docs/reference/benchmarks.md memory    replace one section of the page, and its chart
//	go run ./bench -out docs/reference/benchmarks.md scale     measure 30 million keys, in 13 minutes and 12 GB
//	go run ./bench -server /path/to/redis-server               compare with another server
//	go run ./bench -quick                                      check only that the measurements work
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
// Each round measures all servers, one after the other, and the order rotates between rounds. Noise that lasts longer
// than a round therefore affects all servers equally.
//
// Bench needs root, or CAP_SYS_NICE, for the sections that measure latency.
package main
