// Package memory decides what the server may do with its memory. It does no I/O, and it is the only package that
// computes with maxmemory: to all others, a Limit is opaque.
//
//	consumers.go   who uses memory, the allowance of each on top of the limit, and the sizing rule, which is their sum
//	limit.go       the limit, from maxmemory or from the capacity of the machine or cgroup
//	parts.go       the fractions of the limit that subsystems use as thresholds
//	resident.go    the correction for resident memory that no consumer accounts for
//	usage.go       a measurement, and Decide, which turns it into an outcome
//
// Only data causes eviction. A buffer may use its allowance and whatever is free below the limit. Beyond that, its
// writer has to wait. If the process would outgrow its capacity nevertheless, the owner of the buffer is
// disconnected, or writes are refused.
//
// A cache beside protected keys is the exception: it shrinks for clients that might otherwise be disconnected, because
// a reply may be the only copy of a protected value.
//
// Writers of such a server must keep pace with eviction, whatever maxmemory-eviction-tenacity says. Protected data that
// outran it would stay above the limit for good.
//
// The server counts its own allocations, because resident memory lags behind deletions. Only near the capacity does it
// also read the resident memory, once per millisecond, and collect garbage at once. A freed buffer would otherwise stay
// resident while data grows into its place.
//
// # Limits and rare cases
//
// The capacity is the lowest limit of the cgroup and those above it, including memory.high. The server notices a change
// within five seconds. Without maxmemory and eviction, the limit is the capacity less 40 MiB, divided by 1.16. Writes
// also fail if resident memory stays within 3% and 36 MiB of the capacity. With eviction, the limit is what the sizing
// rule allows. If no key can be evicted, writes fail only at the higher limit.
//
// Freed memory may use its allowance and what is free below the limit, or below half of the machine's memory if there
// is none. Beyond that, writes release it themselves, which slows down large writes to a full cache. Values that UNLINK
// has queued are freed before any key is evicted. On Linux, the garbage collector follows maxmemory or a lower
// GOMEMLIMIT.
//
// A paused client may go on sending. Beside protected keys, clients get a quarter of the limit, at least 32 MB, if the
// capacity allows.
//
// There are eight stripes for each event loop, and at most 256. maxmemory must be below their total size, which is
// lower under ulimit -v. Values of over 8,192 elements are freed in the background even by DEL, unless 16 are already
// waiting in their stripe. Expiry takes up to 25% of a core, and two percentage points more for each level of
// active-expire-effort above 1.
package memory
