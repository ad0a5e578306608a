// Package prefetch exposes the CPU's software prefetch instructions.
//
// A lookup in a large hash table has two cache misses of about 100 ns each, one for the bucket and one for the entry.
// All commands of a client's pipeline are known before the first one runs, so the server can prefetch for all of them
// and wait for their cache misses in parallel. Go has no public prefetch intrinsic, so this package uses assembly on
// amd64 and arm64, and does nothing elsewhere.
package prefetch
