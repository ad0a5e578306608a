// Package leaderproxy implements raft-proxy-port, through which a client reaches the leader of a Raft group from any
// node. It relays whole connections, and does not parse them.
//
//	client ──> proxy port of a follower ══ relay ══> bus port of the leader ──> event loop
//	client ──> proxy port of the leader ──────────────────────────────────────> event loop
//
// A follower opens one bus connection per client. Its handshake authenticates the node and names the client (Origin).
// The leader then treats the socket as a new, unauthenticated client with that address, so the cost of relaying falls
// on the follower alone. The client's own bytes follow the handshake, so they cannot change its address.
//
// The proxy port uses TLS exactly if the bus does. The follower terminates the client's TLS, and the bus encrypts the
// rest of the way.
//
// # Ending a relay
//
// A reply that is dropped can lose data, such as the element that BRPOP has removed. A relay therefore forwards replies
// until the leader closes the connection, as a deposed leader does. It gives up earlier only in these cases:
//
//	another node leads                        when the old leader has been silent for half an election timeout
//	this node stops, or has lost its leader   it half-closes the connection, and the leader sends what it still owes
//
// In both cases, the relay ends after drainTimeout at the latest.
package leaderproxy
