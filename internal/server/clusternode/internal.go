package clusternode

import (
	"bufio"
	"crypto/subtle"
	"io"
	"net"

	"vermilion/internal/acl"
	"vermilion/internal/cluster"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/listen"
)

// Nodes send each other commands on indexes over internal connections. These arrive at the bus port, where maxclients
// does not apply, so a node that is full of clients still answers its peers. See ports.InternalGreeting for the
// handshake. A connection gets a session only after it has shown the secret.

// isInternal reports whether an accepted connection begins as an internal one.
func isInternal(in *bufio.Reader) bool {
	prefix, err := in.Peek(len(listen.InternalGreeting))
	return err == nil && string(prefix) == listen.InternalGreeting
}

// acceptInternal does the handshake of an internal connection, and gives it to the event loops or closes it.
func (b *busLink) acceptInternal(in *bufio.Reader) {
	m := b.m
	reply := b.checkSecret(in)
	_, err := io.WriteString(b.conn, reply)
	accepted := err == nil && reply == internalAccepted
	m.post(func(s *cluster.State) {
		if m.links[b.link] != b || m.left { // it has been closed
			return
		}
		s.Disconnected(b.link)
		if !accepted {
			m.drop(b.link)
			return
		}
		delete(m.links, b.link)
		b.stopWriter()
		_ = m.part.Poll.Adopt(b.conn, internalConn{}) // fails only when the server ends
	})
}

// internalConn is the UserData of an internal connection until it has a session.
type internalConn struct{}

// Become implements engine.Newcomer. The session runs commands on indexes, and is not counted as a client.
func (internalConn) Become(s *engine.Session) {
	s.User, s.Authenticated, s.Colleague, s.Internal = acl.ClusterNode, true, true, true
	s.Spare(true)
}

// The replies of the handshake.
const (
	internalAccepted  = "+OK\r\n"
	internalWrongPass = "-WRONGPASS invalid secret of the cluster\r\n"
	internalProtected = "-DENIED The node is running in protected mode\r\n"
)

// checkSecret reads the greeting and the secret, and returns the reply.
func (b *busLink) checkSecret(in *bufio.Reader) string {
	remote, ok := b.conn.RemoteAddr().(*net.TCPAddr)
	if !ok || b.m.part.Ports.Protects(remote.AddrPort().Addr()) {
		return internalProtected
	}
	var want []byte
	b.m.look(func(s *cluster.State) { want = []byte(listen.InternalGreeting + s.Secret) })
	got := make([]byte, len(want))
	_, err := io.ReadFull(in, got)
	// The peer has to wait for the reply: the session would not see what is buffered here.
	if err != nil || subtle.ConstantTimeCompare(got, want) != 1 || in.Buffered() != 0 {
		return internalWrongPass
	}
	return internalAccepted
}
