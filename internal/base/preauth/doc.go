// Package preauth limits the memory and file descriptors of connections that have not authenticated. One [Budget]
// serves all ports of a server. When it is spent, older connections are closed instead of new ones being refused,
// so that a client which authenticates promptly always gets in.
//
// Each accepted connection has a [Ticket], through which its owner reports what it uses:
//
//	              Authenticated
//	Add ──> pending <─────────> authenticated
//	           │       Reset          │
//	           v                      v
//	        evicted ──── Close ──> closed
//
// # Memory
//
// A pending connection is charged a fixed amount for its state, and a variable amount for its buffers. Where these are
// hidden, as in crypto/tls and in the kernel, the bytes that have passed through them are charged instead. The limit is
// a sixteenth of the memory of the machine or container, and at most 256 MiB.
//
// The oldest connections that together fit into the first half of the limit are never evicted for memory; the victim is
// the oldest of the rest. If it were the very oldest, each client of a large burst would evict the handshake that is
// about to finish, that client would connect again, and none would get in. This way the first half always finishes,
// however slowly, and a flood that holds on to it leaves the second half to clients that are prompt.
//
// New connections wait only for the CPU, and not for free memory. That would spare a burst its evictions, but a cheap
// flood could then keep the kernel's accept queue full, in which a real client has no advantage.
//
// # File descriptors
//
// Pending connections must leave 32 descriptors free, for the files and links that the server opens. The free ones are
// counted, because the server's own needs depend on the number of its event loops and of the other nodes. Eight pending
// connections are always allowed, so that a server that is short of descriptors for other reasons can be reached.
//
// # Fairness
//
// Eviction skips the IP addresses that hold less than a quarter as much as the average address. A flood from a few
// addresses thus displaces its own connections, and not the slow login of another node. The skipped addresses and the
// first half together hold less than three quarters of the memory, so a flood cannot make a new client the only victim.
//
// # What counts
//
// The budget also covers unfinished TLS handshakes, strangers on the cluster bus and clients of the metrics port. An
// idle connection is charged 2 KB, or 24 KB with TLS. At maxclients, a connection from priority-subnets gives way only
// to another from there. auth-timeout starts again at RESET.
package preauth
