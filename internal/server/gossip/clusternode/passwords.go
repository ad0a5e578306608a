package clusternode

import (
	"slices"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/protocol/gossip"
)

// A user that may send this node CLUSTER MEET can add any node to its cluster. So the bus asks of an unknown node what
// the client port asks of that user. The functions in this file need the gate held.

var (
	meetArgs = [][]byte{[]byte("cluster"), []byte("meet")}
	meetRow  = cmdtable.ServerTable().Resolve(meetArgs)
)

// isProtected reports whether unknown nodes must prove a password.
func (ms *Membership) isProtected() bool {
	return !ms.engine.Users.AllowsAnonymously(meetRow, meetArgs)
}

// passwords returns the passwords for admission, as hashes, which is all that the ACL stores.
func (ms *Membership) passwords() gossip.Passwords {
	own := ms.engine.Users.PasswordHashes(meetRow, meetArgs)
	p := gossip.Passwords{Accepted: own, Offered: own}
	if ms.cfg.Masterauth != "" {
		p.Offered = slices.Concat([][]byte{acl.PasswordHash(ms.cfg.Masterauth)}, own)
	}
	return p
}
