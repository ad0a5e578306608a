// Package sentinelserver makes a Sentinel of a server: it joins what package sentinel decides with a server's event
// loop, connections to other servers, the configuration file and scripts.
//
//	clients ──> server (its one loop) ──> sentinel.Sentinel ──> Dial, Send ──> masters, replicas, other Sentinels
//	                     ^                       │                                         │
//	                     └── Data: replies, hellos <───────────────────────────────────────┘
//
// The Sentinel belongs to the loop, which also reads and writes all connections, and has the clock: of 200 masters with
// two replicas each come 1200 connections and 25 000 hellos a second. Dialling and scripts have goroutines, which post
// what they have to tell.
package sentinelserver
