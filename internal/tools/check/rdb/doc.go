// Package rdb implements redis-check-rdb. It validates an RDB file with the same output and exit codes as Redis 7.0's
// tool (src/redis-check-rdb.c). With --stats, it summarizes the contents of a file of any RDB version.
//
// The check validates every encoded blob in depth, like sanitize-dump-payload, and detects duplicate members. Redis's
// tool reports corruption in two formats: a plain report, or, when its loader aborts, a report with a line number in
// rdb.c followed by a log line. Scripts may match either, so both are reproduced. The line numbers come from
// Debian's Redis 7.0.15.
package rdb
