// Package raftbus connects the nodes of a Raft group, and the groups of a cluster. It resolves their names, has both
// ends of each connection log in, and closes a connection when its login would no longer succeed. It knows nothing of
// the server beyond Host and Network, and keeps working while a command blocks the server.
//
// Each connection belongs to one service. Messages is built in, and carries what Bus.Send is given. Others, such as
// snapshots, relayed clients and verification, are registered with Bus.Handle and reached with Bus.Dial.
//
//	dialing node                   other node
//	magic      ──────────────────>             the version, and whether the node has tls-replication
//	           <────────────────── one byte    only if it has: whether this one has it too
//	           <────── TLS ──────>             with certificates if both have it
//	           <───── login ─────>             see package nodeauth
//	handshake  ──────────────────>             the service, and a request for it
//	           <────────────────── verdict     Conn.Accept, or the reason for a refusal
//	           <──── service ────>
//	           <────────────────── verdict     the result of the Handler
//
// The handshake and the verdicts are frames: a length of four bytes and a payload. A service may use frames too.
//
// Waking a thread costs more than a small message. The goroutine that makes Raft send one also writes it, unless
// earlier messages are waiting or the socket is full (sender.go). The bus uses raw system calls, which do not wake the
// runtime's monitor thread. Heartbeats share the timer of the ticks, and slower jobs share their moments (base/beat).
// The goroutine that reads a lone message with entries also stores and acknowledges them (mayBlockFor). The sync of the
// log stays an ordinary call, because a disk can hang.
//
// Nodes test their health with trial connections, because old ones can outlive the ability to make new ones.
package raftbus
