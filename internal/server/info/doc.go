// Package info is what the server tells of itself: INFO, MEMORY, LATENCY, SLOWLOG, and metrics for Prometheus. It
// reads all other parts and changes none.
package info
