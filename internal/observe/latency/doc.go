// Package latency implements the latency monitor behind the LATENCY command (latency.c in Redis). It records events
// that take at least latency-monitor-threshold, and formats graphs and reports of them.
//
// A Monitor is shared by all event loops and the cron, and is safe for concurrent use. Its mutex is a leaf lock, held
// only to append or copy. Events below the threshold take no lock. Reports work on copies.
package latency
