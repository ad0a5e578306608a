package raftnode

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/nodeauth"
	"vermilion/internal/server/durable/raftbus"
)

// The services that this package registers on the bus.
const (
	snapshotService = "snapshot"
	relayService    = "relay"
	applyService    = "apply"
)

// busHost implements raftbus.Host.
type busHost struct{ *Group }

func (g *Group) initBus() {
	cfg := raftbus.Config{
		Group: g.cfg.RaftGroup, Copy: g.cfg.RaftCopy, Databases: g.space.Databases(), ElectionTimeout: g.timeout,
		OnLogin: g.engine.AuditBusLogin,
		Preauth: &g.engine.Ports.Preauth,
	}
	g.bus = raftbus.New(g.ctx, cfg, busHost{g}, &g.engine.Ports, g.log)
	g.bus.SetEncrypted(g.cfg.TlsReplication)
	g.cfg.OnChange(func() error {
		g.bus.SetEncrypted(g.cfg.TlsReplication)
		return nil
	}, "tls-replication")
	g.bus.SetToken(g.cfg.RaftJoinToken)
	g.cfg.OnChange(func() error {
		g.bus.SetToken(g.cfg.RaftJoinToken)
		return nil
	}, "raft-join-token")
	g.bus.Handle(snapshotService, raftbus.LoggedIn, g.receiveSnapshot)
	g.bus.Handle(relayService, raftbus.LoggedIn, g.serveRelay)
	g.bus.Handle(applyService, raftbus.Members, g.receiveRequest)
}

// ID implements raftbus.Host.
func (h busHost) ID() uint64 { return h.member.Load().identity.ID }

// Receive implements raftbus.Host.
func (h busHost) Receive(m raftgroup.Message, mayBlock bool) error {
	return h.member.Load().receive(mayBlock, func(n *raftgroup.Node) error { return n.Receive(m) })
}

// Disconnected implements raftbus.Host.
func (h busHost) Disconnected(id uint64) {
	h.withNode(func(n *raftgroup.Node) { n.Disconnected(id) })
}

// Passwords implements raftbus.Host.
func (h busHost) Passwords() (passwords []string, err error) {
	err = h.engine.WithGate(func(*keyspace.Worker) { passwords = h.busPasswords() })
	return passwords, err
}

type login struct{ user, password string }

var setUserRow = cmdtable.Lookup([]byte("acl")).LookupSub([]byte("setuser"))

// isAdministrator reports whether a user may run ACL SETUSER, and can therefore obtain any other permission.
func isAdministrator(user *acl.User) bool {
	verdict, _ := user.Check(setUserRow, bytes.Fields([]byte("acl setuser default")), 0)
	return verdict == acl.Allowed
}

// busPasswords returns the passwords that open the bus if there is no raft-join-token. A node can act as any user, so
// masterauth and requirepass count only while they are valid for a user who may run ACL SETUSER.
// The gate must be held.
func (g *Group) busPasswords() (valid []string) {
	for _, l := range []login{
		{cmp.Or(g.cfg.Masteruser, acl.DefaultName), cmp.Or(g.cfg.Masterauth, g.cfg.Requirepass)},
		{acl.DefaultName, g.cfg.Requirepass},
	} {
		user := g.engine.Users.Get(l.user)
		if user != nil && user.Accepts([]byte(l.password)) && isAdministrator(user) {
			valid = append(valid, l.password)
		}
	}
	if password := g.rescuePassword.Load(); password != nil {
		valid = append(valid, *password)
	}
	return valid
}

const keysFile = "keys"

// loadKeys reads keysFile. If that fails, it returns a new key.
func (g *Group) loadKeys() *nodeauth.Keyring {
	write := func(content []byte) error { return g.dir.WriteChecked(keysFile, content) }
	var keys *nodeauth.Keyring
	content, err := g.dir.ReadChecked(keysFile)
	if err == nil {
		keys, err = nodeauth.ParseKeyring(content, write)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			g.log.Warningf("Can't read %s: %v. This node gets a new key, and needs the token or password to connect.",
				g.dir.Join(keysFile), err)
		}
		keys = nodeauth.NewKeyring(write)
	}
	return keys
}
