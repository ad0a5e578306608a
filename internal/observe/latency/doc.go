// Package latency is the latency monitor (LATENCY): it remembers the delays of events that took
// latency-monitor-threshold or more, and explains them.
//
// All event loops and the cron write into one Monitor and any goroutine may read it. Its lock is held for an append or
// a copy only, and nothing else is locked meanwhile. What was fast enough takes no lock. Readers get copies, which the
// reports work on.
package latency
