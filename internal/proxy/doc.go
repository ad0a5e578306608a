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
package proxy
