// Package proxy is the relay: it serves the proxy port of a node, and redis-relay. It passes its clients' bytes to the
// leader of a Raft group, and moves their sessions to the next one; package relay describes how.
//
//	clients ──> event loop ══ link ══> the leader, or on the leader itself, a netpoll.Pipe to its event loops
//
// The relay has event loops of its own, so a node that loads a snapshot or applies a slow command does not hold up the
// clients of its proxy port. Each loop has one link, while it has clients.
//
// # Losing the leader
//
// A loop leaves its link when the leader ends it, when the link is silent and another node leads, or when it has been
// silent for long. The clients then wait for up to ten election timeouts. Time in which the relay itself does not run
// is not counted.
//
// # Memory
//
// Each client has a window in each direction, beyond which the bytes stay with the client or the leader. Only a single
// large command or reply can exceed it. Config.MaxMemory limits the sum, and until a client has logged in, it is also
// charged to its preauth.Ticket.
//
// For a proxy port, the limit is a quarter of the machine's memory. Beyond it, the largest clients are disconnected.
//
// # Sessions that cannot be resumed
//
// Where the outcome of a command is unknown, its client is disconnected. That is so if:
//
//   - an administrative command has no known reply, except for CONFIG GET, CLIENT LIST, LASTSAVE, SLOWLOG GET and
//     SLOWLOG LEN, which can be repeated;
//   - a write has run whose reply was not ready when it was logged, such as a FLUSHALL that waits for a snapshot;
//   - two leaders in a row have failed while they had the same command, which may be the cause;
//   - the client has unanswered commands or subscriptions, and the log does not show what it has missed. That follows
//     RAFT RECOVER, and can follow a snapshot if the relay was away for 30 election timeouts. Log format 5 has no
//     receipts, so there it applies to all unanswered commands.
//
// A resumed session is admitted even at maxclients or at its user's limit, up to twice that number. Protected mode and
// priority-subnets apply to the address of a proxy port's client, and a loopback client of another node is not local. A
// relay that stops gives its last replies five seconds to leave.
package proxy
