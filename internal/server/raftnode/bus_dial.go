package raftnode

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/nodeauth"
)

// dial connects to a node, and returns when both have authenticated. h holds the purpose of the connection and, if it
// is meant for a certain node, that node's ID. dial adds the other fields.
func (b *bus) dial(ctx context.Context, address string, h handshake) (*wire, error) {
	h.Group = b.group.cfg.RaftGroup
	h.Databases = b.group.space.Databases()
	w, err := b.dialWith(ctx, address, h, b.logIn)
	if errors.Is(err, errNoAnswer) && b.mayDialLegacy(address) {
		return b.dialWith(ctx, address, b.withLegacyCredentials(h, address), b.beginLegacy)
	}
	return w, err
}

// dialWith is like dial. begin performs all steps before the handshake frame.
func (b *bus) dialWith(
	ctx context.Context, address string, h handshake, begin func(context.Context, *link) (*wire, error),
) (*wire, error) {
	l, err := b.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	_ = l.socket.SetDeadline(time.Now().Add(b.timeout)) // the next read reports a closed connection
	var batcher *recordBatcher
	if h.Client == nil { // a relay has to reach the socket, to half-close it
		batcher = &recordBatcher{Conn: l.tcp}
		l.tcp = batcher
	}
	w, err := begin(ctx, l)
	if err == nil {
		w.link, w.batcher = l, batcher
		err = l.request(w, h)
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it has closed the connection during the handshake; see its log")
	}
	if err != nil {
		l.socket.Close()
		b.resolver.demote(l.host, l.ip)
		return nil, err
	}
	w.close = l.socket.Close
	if h.Client == nil { // a relay ends when the leader changes
		b.links.add(l)
		w.close = func() error {
			b.links.remove(l)
			return l.socket.Close()
		}
	}
	return w, nil
}

// request sends the handshake frame, and waits for the verdict.
func (l *link) request(w *wire, h handshake) error {
	if !l.reaches(h.node) {
		return fmt.Errorf("the node at %s is %016x, not %016x", l.ip, l.peer.ID, h.node)
	}
	if err := w.writeJSON(h); err != nil {
		return err
	}
	return w.readVerdict()
}

// connect opens a TCP connection to the bus port of an address. The connection is closed when ctx is canceled.
func (b *bus) connect(ctx context.Context, address string) (*link, error) {
	a, err := config.ParseRaftAddress(address)
	if err != nil {
		return nil, err
	}
	ips, err := b.resolver.resolve(ctx, a.Host)
	if len(ips) == 0 {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	var firstError error
	for _, ip := range ips {
		target := listen.Target{
			Address: netip.AddrPortFrom(ip, uint16(a.BusPort)).String(), Timeout: max(b.group.timeout, time.Second),
		}
		socket, err := b.group.engine.Ports.DialLink(ctx, target)
		if err == nil {
			l := &link{socket: socket, tcp: socket.Conn, ip: ip, address: address, host: a.Host}
			l.wantsCertificates, l.dialedAt = b.Encrypted(), time.Now()
			return l, nil
		}
		b.resolver.demote(a.Host, ip)
		if firstError == nil {
			firstError = err
		}
	}
	return nil, firstError
}

var errNoAnswer = errors.New("no answer to the handshake; check the bus port and the version of that node")

// logIn secures a new connection, and authenticates both ends.
func (b *bus) logIn(ctx context.Context, l *link) (*wire, error) {
	conn, err := b.startTLS(ctx, l)
	if err != nil {
		return nil, err
	}
	l.peer, err = b.self(l).Call(conn)
	if reason, ok := errors.AsType[nodeauth.Refusal](err); ok {
		return nil, refusal(printable(string(reason)))
	}
	if err != nil {
		return nil, err
	}
	return newWire(conn, b.timeout), nil
}

// startTLS performs the TLS handshake, with certificates if both nodes have tls-replication.
func (b *bus) startTLS(ctx context.Context, l *link) (*tls.Conn, error) {
	magic := busMagic
	if l.wantsCertificates {
		magic = certificateMagic
	}
	if _, err := io.WriteString(l.tcp, magic); err != nil {
		return nil, errNoAnswer
	}
	if l.wantsCertificates {
		var answer [1]byte
		_, err := io.ReadFull(l.tcp, answer[:])
		if err != nil || (answer[0] != withCertificates && answer[0] != withoutCertificates) {
			return nil, errNoAnswer
		}
		l.certified = answer[0] == withCertificates
	}
	if l.certified {
		return b.group.engine.Ports.Connect(ctx, l.tcp)
	}
	conn := nodeauth.Client(l.tcp)
	if conn.Handshake() != nil {
		return nil, errNoAnswer
	}
	return conn, nil
}
