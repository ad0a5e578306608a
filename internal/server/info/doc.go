// Package info implements the monitoring commands (INFO, MEMORY, LATENCY, SLOWLOG, COMMANDLOG and HOTKEYS) and the HTTP
// endpoint for Prometheus metrics and health checks. It collects statistics from the other subsystems, mostly while the
// gate (the global big-reader lock) is held exclusively, and never changes the data set.
package info
