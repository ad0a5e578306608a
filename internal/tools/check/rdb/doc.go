// Package rdb is the body of redis-check-rdb: it checks an RDB file as Redis 7.0's tool does, with the same output and
// exit codes, and tells what is in a file of any version (--stats).
//
// Checking walks every blob, as sanitize-dump-payload would, and looks for duplicate members. Redis's tool ends in two
// ways when it finds damage: with a report, or, where its loader gives up, with a report that names a line of its
// source, and a line of its log. Scripts may look for either, so both are printed as there; the lines are those of
// Debian's 7.0.15.
package rdb
