// Package prefetch exposes the CPU's software prefetch instructions.
//
// A lookup in a large hash table has two cache misses of about 100 ns each, for the bucket and for the entry. All
// commands of a pipeline are known before the first one runs, so prefetching can overlap their misses. Go has no public
// prefetch intrinsic, so this package uses assembly on amd64 and arm64, and does nothing elsewhere.
package prefetch
