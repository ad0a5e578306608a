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
package memory
