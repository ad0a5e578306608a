package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/server/listen"
)

// Port is the kind of port through which a client has connected.
type Port uint8

// The kinds of Port. All but the first exist only in a Raft group.
const (
	DataPort     Port = iota // port, tls-port or unixsocket
	ProxyPort                // raft-proxy-port of any node, or redis-relay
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
	s.Conn.NeverHold = a.port == SentinelPort // discovery does not depend on the log; see also Loop.resolve
	if len(a.names) != 0 {
		s.authenticateByCertificate(a.names)
	}
}

// hasCommand reports whether a command of the server exists on the session's port. The Sentinel port has those of
// Sentinel mode, and also QUIT and RESET.
func (s *Session) hasCommand(row *cmdtable.Row) bool {
	return s.via != SentinelPort || row.Flags&(cmdtable.Sentinel|cmdtable.Discovery) != 0 ||
		row.Name == "sentinel" || row == quitRow || row == ResetRow
}

// Mode returns the server mode that INFO and HELLO report to the session.
func (s *Session) Mode() string {
	switch e := s.Loop.Engine; {
	case s.via == SentinelPort:
		return "sentinel"
	case e.InGroup() && !s.SeesCluster():
		return "standalone"
	default:
		return e.Mode()
	}
}
