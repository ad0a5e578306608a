// Package info implements the monitoring commands (INFO, MEMORY, LATENCY, SLOWLOG, COMMANDLOG and HOTKEYS) and the HTTP
// endpoint for Prometheus metrics and health checks. It collects statistics from the other subsystems, and never
// changes the data set.
//
// INFO and the metrics endpoint do not stop the server. They run a survey (keyspace.Worker.Survey), which pauses one
// event loop at a time to read its counters, and they lock one stripe at a time. A section may therefore read only
// state that is safe to read while other loops run commands: the census (census.go), atomics, state with a lock of its
// own, and state that changes only while the gate is held exclusively.
package info
