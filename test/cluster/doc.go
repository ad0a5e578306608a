// Package cluster tests mixed clusters of Vermilion and Redis nodes, with each implementation in every role. Every node
// is a separate process.
package cluster
