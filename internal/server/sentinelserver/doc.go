// Package sentinelserver runs a server in Sentinel mode. It connects the state machine of package sentinel to the
// server's event loop, to outbound connections, to the configuration file and to scripts.
//
//	clients ──> server (one event loop) ──> sentinel.Sentinel ──> Dial, Send ──> masters, replicas, other Sentinels
//	                     ^                       │                                         │
//	                     └── Data: replies, hellos <───────────────────────────────────────┘
//
// The event loop owns the Sentinel, drives its clock, and reads and writes all connections. That keeps large
// deployments cheap: 200 masters with two replicas each mean 1,200 connections and 25,000 hellos per second. Dials,
// disk writes and scripts run on goroutines, which post their results to the event loop.
package sentinelserver
