// Package aof implements redis-check-aof, which validates append-only files and truncates a damaged tail.
//
//	manifest ------ its base and incr files, in order     (multi part)
//	file ---------- a single AOF                          (old style)
//	   RDB preamble | commands and annotations ... | damaged tail
//	                                               ^ ok_up_to, where --fix truncates
//
// The output, prompts and exit codes match redis-check-aof 7.0, because scripts depend on them. The check is stricter
// than the server's loader: numbers and arguments must end in \r\n, and MULTI and EXEC must be balanced. Only the last
// file may be truncated.
//
// Source: Redis 7.0 src/redis-check-aof.c. Where Redis reads past its buffer or runs out of memory because of a corrupt
// length, this program reports the actual contents of the file.
package aof
