// Package rdb implements redis-check-rdb. It validates an RDB file with the same output and exit codes as Redis 7.0's
// tool (src/redis-check-rdb.c). With --stats, it summarizes the contents of a file of any RDB version.
//
// The check validates the internal structure of every listpack, ziplist and intset, as sanitize-dump-payload does, and
// detects duplicate members.
//
// Redis's tool reports corruption in one of two formats. Normally it prints a plain report. When its loader aborts, the
// report also names a line of rdb.c and is followed by a log line. Scripts may match either format, so this package
// reproduces both. The line number is always 0.
//
// The count subexpires includes sets with expiring members. --stats counts the prefixes after the first 100,000
// together. For a damaged file, "complete" is false in its JSON. It reads files up to Redis 8.12 and Valkey 9.2, except
// for their GCRA and path hash types, and module values from before Redis 4.0.
package rdb
