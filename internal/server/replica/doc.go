// Package replica follows another server: REPLICAOF, the copy of the master's data, the stream behind it, and
// FAILOVER, which hands the role over.
//
// One goroutine, the follower, connects, shakes hands and copies the data. Then the socket becomes a session of a loop:
// its commands run as those of clients do, and its bytes are appended to this server's own stream as they have run, in
// the same stay inside the gate. So the offset belongs to the data whenever the gate is closed.
//
// The role changes only with the gate closed. The follower closes it for each step that touches data, and checks first
// that this server still follows its master.
package replica
