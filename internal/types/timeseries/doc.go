// Package timeseries implements the data type of the TS.* commands, compatible with RedisTimeSeries.
//
// A [Series] is a sequence of samples in ascending order of time. It is stored in an arena, as a B+tree of chunks:
//
//	root ─┬─ labels, name of the source key, compaction rules
//	      └─ tree ─┬─ chunk header ── data       older samples
//	               ├─ ...
//	               └─ chunk header ── data       the tail, to which new samples are appended
//
// A chunk holds either 16 bytes per sample or a bit stream in the Gorilla encoding. Appending takes constant time. A
// sample that arrives out of order makes its chunk be decoded and encoded again.
//
// Chunks fill up and split at the same points as in RedisTimeSeries, because that is visible: retention drops whole
// chunks, and TS.INFO and DUMP show them. Unlike there, a chunk's size is only a limit. Its data block grows with the
// samples, so a series with few samples takes little memory.
//
// A [Rule] downsamples a series into another one. The two series refer to each other by key name. This package knows
// no keys, so the caller looks the other series up and decides whether the reference is still valid.
//
// A rule saves slightly more state than in RedisTimeSeries, in bits that the latter ignores; see save.go.
//
// A [Query] reads a range of samples, optionally filtered and aggregated, in bounded steps.
//
// # Details of the commands
//
//   - A rule survives RENAME, SWAPDB, restarts and migrations. RENAME needs write access to the other ends of a key's
//     rules.
//   - A rule's write counts as a change of the destination, and publishes ts.add:dest. A change of the open bucket does
//     not, so a tracked reply to LATEST is invalidated at once.
//   - If retention has freed a part of a bucket, a replaced value still counts for min, max and range. A closed bucket
//     of range, avg, twa, a deviation or a variance stays unchanged. After loading a file from Redis, a rule recomputes
//     from the remaining samples until the source frees its next chunk.
//   - A rule's standard deviation is less precise than a query's if the values are nearly equal.
//   - A long query of one series reads it as it was at the start. A label query reads a few series at a time if it has
//     more than about 1,000 for TS.MGET, or 50 for TS.MRANGE. It gets TRYAGAIN if the database is flushed or swapped
//     meanwhile.
//   - While a slot moves key by key, a command that needs a rule's key on the other node gets TRYAGAIN, and a label
//     query may ignore LATEST.
//   - The index of labels takes about 100 bytes per series, 40 per label and 140 per distinct label, plus the names. It
//     counts in used_memory, but not in MEMORY USAGE.
//   - In RESP2, values between -1 and 1 have an exponent: 0.5 is 5E-1.
package timeseries
