package keymigration

import (
	"context"
	"net"
	"strconv"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Sockets keeps connections for the next MIGRATE to the same server.
type Sockets struct {
	*engine.Engine
	listen.Links
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine) *Sockets {
	p := &Sockets{Engine: e, Links: listen.Links{Most: 64}}
	e.Parts.Urgent = append(e.Parts.Urgent, func(_ *keyspace.Worker, now time.Time) {
		p.CloseUnused(now.Add(-listen.IdleLink))
	})
	e.Bind(p.migrateHandlers())
	return p
}

// addressOf is that of a server. What is no number counts as port 0, where a connection is always refused.
func addressOf(host, port string) string {
	n, _ := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(n))
}

// dialMigrate connects to a server, by TLS if tls-cluster says so.
func (p *Sockets) dialMigrate(host, port string, timeout time.Duration) (*listen.Link, error) {
	if host == "" { // to net it means this machine
		return nil, &net.AddrError{Err: "missing host"}
	}
	l, err := p.Ports.Dial(context.Background(), p.Cfg.BindSourceAddr, addressOf(host, port), p.Cfg.TlsCluster, timeout)
	if err == nil {
		l.DB = -1
	}
	return l, err
}
