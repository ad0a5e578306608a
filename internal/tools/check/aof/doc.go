// Package aof is the body of redis-check-aof: it checks the files of an AOF and cuts off what can't be loaded.
//
//	manifest ------ its base and incr files, in order     (multi part)
//	file ---------- one old AOF                           (old style)
//	   RDB preamble | commands and annotations ... | torn tail
//	                                               ^ ok_up_to, where --fix cuts
//
// What it prints, its prompts and its exit codes are those of redis-check-aof 7.0, since scripts read them. It is
// stricter than the loader of a server: numbers must end in \r\n and arguments as well, and MULTI and EXEC must
// match. Only the last file may be cut.
//
// Counterpart: redis 7.0 src/redis-check-aof.c. Where that reads beyond its buffer, or ends for lack of memory
// because a length is a lie, this program reports what is in the file.
package aof
