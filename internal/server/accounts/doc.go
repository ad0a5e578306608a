// Package accounts records what each ACL user takes of a server, and enforces the user's limits (acl.Limits).
//
//	Book ── user ──> Account <── Client, one for each connection
//	                   ├── Usage, one for each event loop, so that no command writes to shared state
//	                   ├── the number of places taken
//	                   └── the share of CPU time, with the clients that wait for it
//
// One more account takes what belongs to no user: replication, other nodes, clients that have not logged in, and users
// that were deleted. The accounts therefore add up to the counters of the server.
//
// # Connections
//
// A client needs one of its user's places to run commands. A login for which no place is free is refused. But a
// connection can also get its user without a login that could be refused, as the default user or by a certificate, and
// at a login nothing tells a replica or an administrator from an application. Such a client goes on without a place. It
// may run only the commands of [IsExempt] until it gets one. The server closes it to make room for another.
//
// # CPU time
//
// The share is a token bucket that can be overdrawn, because the cost of a command is known only afterwards. While it
// is, the user's clients wait between two commands, in the order of their arrival. A client also goes to the end of
// that queue after each short slice of time, so that other users never wait for a whole pipeline.
//
// Unless noted otherwise, the caller must be inside the gate.
//
// # Limits and rare cases
//
//   - The limits cover the connections through a group's proxy port too. Roles have no limits.
//   - The exempt commands still count toward the share of CPU time. That time is elapsed time, so on an overloaded
//     machine a user gets less. The time for network traffic is an estimate.
//   - A client that was the default user without a password is logged out when its login is refused.
//   - A waiting client that closes its connection keeps its place until its commands have run.
package accounts
