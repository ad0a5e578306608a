// Package relaylink is the leader's end of the links from relays: the proxy ports of all nodes, and redis-relay.
// Package relay describes the protocol, and the engine writes the frames and logs the receipts.
//
//	relay ══ link ══> event loop ──> one netpoll.Carried connection and one session for each client
//
// A link and its sessions belong to one event loop, and end with the leader's tenure. Each session's output is held by
// itself, so a GET does not wait for another client's write. It stays with the session while the link is full or the
// client does not read, where the ordinary limits on clients apply to it.
//
// # Trust
//
// A node of the group may resume any user's session, and tell its client's address. A relay that has logged in with
// RAFT RELAY may resume only the sessions of its own user, and its clients have its address. Each of them logs in by
// itself.
//
// # Clients that give up
//
// A waiting command is dropped when its client leaves. Linearizability would allow it to run later, but a user whose
// retry it overwrites sees a lost write.
//
// The commands of a client that has timed out must not run after its later ones (see netpoll.Hangup). They may be
// waiting on either side or in the network, so the relay's report of a hangup overtakes the client's input. The leader
// sends pings, and a pong follows the reports of all earlier hangups. Unless a recent ping has been answered, the
// leader waits for a new one before it runs a client's input. If that ping stalls, the leader waits for another.
//
// The leader closes a silent link, so that the blocked clients of a dead relay are given no elements.
package relaylink
