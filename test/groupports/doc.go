// Package groupports tests the ways into a Raft group besides the data port, with real processes: the proxy port, the
// Sentinel port, and the HTTP endpoints for load balancers. Package interop runs client libraries against them.
package groupports
