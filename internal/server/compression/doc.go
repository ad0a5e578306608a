// Package compression decides when values are compressed. Package keyspace compresses, reads and expands each one
// (compress.go), and docs/internals/storage.md has the reasons for the design.
//
//	scan.go        one step of the search for values to compress, which the next two share
//	background.go  the background pass, which compresses idle values, and the upkeep of the dictionaries
//	sweep.go       the sweep, in which writers compress values of any age while memory is short
//	train.go       trains dictionaries on a sample of the dataset
//	setting.go     lets value-compression follow the data to files and other servers
//	report.go      the figures of INFO, and the warnings about data that does not fit
//
// Keys are evicted only after a sweep over all of them has saved little. The setting follows the data, so that what
// fits while a server runs also fits when it is loaded.
//
// A dictionary is trained on the whole dataset. One for each kind of value would save more, but a snapshot mixes the
// kinds, so the dataset would grow at a restart. A dictionary may hold fragments of deleted data, and never leaves the
// process. Nodes of lists and streams have enough context, and use none.
//
// # Limits and rare cases
//
//   - Under an LFU policy, idle times are whole minutes.
//   - Memory is short above 90% of maxmemory, or without that above half of the machine's memory, and when a stripe is
//     half full. A command may then wait some tens of milliseconds for a new dictionary.
//   - A compressed hash has at most 4,096 fields. The dictionary is replaced when the data changes. Dictionaries, and
//     about 1 MB for each thread that compresses, count in used_memory, but cause no evictions.
//   - EXPIRE and RENAME leave a value compressed. Eight reads within about 16 seconds expand it, but such hot keys get
//     only a small share while memory is short.
//   - Replies count with their uncompressed size. At the memory limit of a command, XREAD, XREADGROUP and XAUTOCLAIM
//     return fewer entries instead of failing.
//   - Nodes are compressed without a dictionary. They have 8 KB in a list and 4 KB in a stream, and stay uncompressed
//     if long elements take them above 4 MB or 64 KB.
//   - A replica that has only adopted the setting also turns it off with its master, unless it misses the change. A
//     change in redis.conf reaches only later snapshots. The tools need CONFIG GET only to have keys compressed on
//     arrival.
//   - A start leaves values uncompressed until they are idle, unless they fill half of the memory. Replayed commands
//     are compressed only when memory is short. A full synchronization and RESTORE compress at once.
//   - If the data does not fit after a load, a master that has not adopted the setting follows its policy, and so does
//     a Raft group. CONFIG SET maxmemory-policy confirms the limit too. The log has a warning in each case.
package compression
