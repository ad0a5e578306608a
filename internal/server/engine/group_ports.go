package engine

import (
	"slices"
	"sync"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/listen"
)

// Port is the kind of port through which a client has connected.
type Port uint8

// The kinds of Port. All but the first exist only in a Raft group.
const (
	DataPort     Port = iota // port, tls-port or unixsocket
	ProxyPort                // raft-proxy-port of this node or another one
	SentinelPort             // raft-sentinel-port
)

// Via returns the kind of port through which the client has connected.
func (s *Session) Via() Port { return s.via }

// AdoptClient gives a client an ordinary, unauthenticated session. Any goroutine may call it.
func (e *Engine) AdoptClient(c listen.Client, port Port) {
	if e.Poll.AdoptAs(c.Conn, c.Info, adoptedClient{port, c.Names}) != nil {
		e.Ports.Release(&c.Info)
	}
}

// adoptedClient is the UserData of a connection from AdoptClient until it has a session.
type adoptedClient struct {
	port  Port
	names listen.CertifiedNames
}

// InitSession implements SessionInitializer.
func (a adoptedClient) InitSession(s *Session) {
	s.via = a.port
	s.Conn.NeverHold = a.port == SentinelPort // nothing that such a client can see depends on the log
	if len(a.names) != 0 {
		s.authenticateByCertificate(a.names)
	}
}

// sentinelPortCommands returns the IDs of the commands that exist on the Sentinel port, besides the subcommands of
// SENTINEL. They are a Sentinel's commands, without those that would administer the node or reveal its data.
var sentinelPortCommands = sync.OnceValue(func() (ids []int) {
	for _, name := range []string{
		"auth", "client|getname", "client|id", "client|info", "client|setinfo", "client|setname", "hello", "info",
		"ping", "psubscribe", "punsubscribe", "quit", "reset", "role", "sentinel", "subscribe", "unsubscribe",
	} {
		ids = append(ids, cmdtable.GroupTable().LookupFullName([]byte(name)).ID)
	}
	return ids
})

func existsOnSentinelPort(row *cmdtable.Row) bool {
	return row.Flags&cmdtable.Discovery != 0 || slices.Contains(sentinelPortCommands(), row.ID)
}

// Mode returns the server mode that INFO and HELLO report to the session.
func (s *Session) Mode() string {
	if s.via == SentinelPort {
		return "sentinel"
	}
	return s.Loop.Engine.Mode()
}
