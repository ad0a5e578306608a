// Package nodeauth authenticates the two ends of a TLS connection between the nodes of a Raft group.
//
// Each node has an Ed25519 key, and remembers the public keys of the others (Keyring). A key is trusted for as long as
// its node is a member. There is thus no shared secret that a removed node could keep, and no change of a password
// separates the members. Nodes that do not know each other yet prove that they have the same Password, and then
// remember each other's keys.
//
//	caller                             answerer
//	introduction ───────────────────>               group, node ID, public key, signature, Roster
//	             <─────────────────── introduction
//	proofs       ───────────────────>               only if one of them does not trust the other's key
//	             <─────────────────── proof
//
// Signatures and proofs cover the sender's role and the connection's channel binding (RFC 9266), as in SCRAM-PLUS. They
// are worthless on any other connection, so they can be neither replayed nor relayed, and the TLS certificate need not
// be verified. The caller proves the password first, so connecting to a node yields nothing to test guesses against.
//
// A host that is dialed can test guesses against the caller's proof. The remedy is a Password that is a random join
// token. Without one, a member that is in touch with its leader waits for a stranger to call and give the first proof.
//
// A password-authenticated key exchange would prevent offline guessing, but Go's library has none.
//
// The groups of a Cluster log in to each other in the same way, but keep the keys in their logs.
//
// Without a join token, a new node can also use the members' masterauth, if its files define their masteruser. A node
// cannot rejoin if both the password and the members have changed while it was down. The remedy is to give it the
// current join token. Without one, the operator writes the current password to the file rescue in its raft-dir, and
// afterwards deletes the user rescue.
package nodeauth
