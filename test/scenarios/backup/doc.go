// Package backup tests creating an RDB file on one server and restoring it on another. It covers all four combinations
// of Redis and Vermilion, and every way in which an operator can create the file. Eighteen keys that cover every type
// and encoding are compared by value.
//
// It also runs the procedures for redis-backup in docs/operations/backup.md, with a directory in place of S3.
package backup
