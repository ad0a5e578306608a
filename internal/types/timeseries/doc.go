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
package timeseries
