// Package info implements the monitoring commands (INFO, MEMORY, LATENCY, SLOWLOG, COMMANDLOG and HOTKEYS) and the HTTP
// endpoint for Prometheus metrics and health checks. It collects statistics from the other subsystems, and never
// changes the data set.
//
// INFO and the metrics endpoint do not stop the server. They run a survey (keyspace.Worker.Survey), which pauses one
// event loop at a time to read its counters, and they lock one stripe at a time. A section may therefore read only
// state that is safe to read while other loops run commands: the census (census.go), atomics, state with a lock of its
// own, and state that changes only while the gate is held exclusively.
//
// # Limits and rare cases
//
//   - A scrape pauses the loops for at most 5% of the time. A hung server does not answer /healthz.
//   - Of redis_exporter's metrics, these are missing: its own, the main thread's CPU times, the cluster's message
//     counters, and the reply as a label of redis_sentinel_master_ckquorum_status.
//   - off-cpu-tracking costs a system call for each iteration of a loop, and also adds the number of arguments to an
//     entry. The CPU time is 0 for a command that took less than 10 ms, blocked or was suspended.
//   - The counts of blocked, subscribed and watching clients may be 100 ms old. The peak of used_memory is sampled ten
//     times a second. redis_build_id is the time of the source's commit.
//   - A command's time includes waiting for its keys' locks, but not for other loops to pause. Consecutive calls of one
//     fast command in a pipeline are timed in groups of up to 16, unless slowlog-log-slower-than is from 0 to 999.
//   - If the reader of a program's output goes away, the program keeps running, and its log is lost.
package info
