package raftnode

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/nodeauth"
)

// greet performs the receiving side of the handshake.
func (b *bus) greet(conn net.Conn) (w *wire, h handshake, err error) {
	l := &link{socket: conn, tcp: conn, ip: netpoll.InfoOf(conn).Remote.Addr(), wantsCertificates: b.Encrypted()}
	_ = conn.SetDeadline(time.Now().Add(b.timeout)) // the next read reports a closed connection
	magic := make([]byte, len(busMagic))
	if _, err := io.ReadFull(conn, magic); err != nil {
		return nil, h, err
	}
	if string(magic) == busMagic || string(magic) == certificateMagic {
		w, err = b.answerLogin(l, string(magic) == certificateMagic)
	} else {
		w, err = b.answerLegacy(l, magic)
	}
	if err != nil {
		return nil, h, err
	}
	w.link = l
	if err := w.readJSON(&h); err != nil {
		return nil, h, err
	}
	err = b.admit(&h, w)
	return w, h, errors.Join(err, w.writeVerdict(err))
}

// answerLogin is the other side of logIn.
func (b *bus) answerLogin(l *link, offersCertificates bool) (*wire, error) {
	l.certified = offersCertificates && l.wantsCertificates
	if offersCertificates {
		answer := []byte{withoutCertificates}
		if l.certified {
			answer[0] = withCertificates
		}
		if _, err := l.tcp.Write(answer); err != nil {
			return nil, err
		}
	}
	conn, err := b.acceptTLS(l, netpoll.TLSTransport(l.tcp))
	if err != nil {
		return nil, err
	}
	l.peer, err = b.self(l).Answer(conn)
	if _, refused := errors.AsType[nodeauth.Refusal](err); refused {
		b.noteFailedLogin(l, err)
	}
	if err != nil {
		return nil, err
	}
	return newWire(conn, b.timeout), nil
}

func (b *bus) acceptTLS(l *link, transport net.Conn) (*tls.Conn, error) {
	if !l.certified {
		return nodeauth.Server(transport), nil
	}
	conn, err := b.group.engine.Ports.Accept(b.group.ctx, transport, tls.RequireAndVerifyClientCert)
	if err != nil {
		b.noteFailedLogin(l, err)
		return nil, err
	}
	return conn.(*tls.Conn), nil
}

// admit returns the reason to refuse a handshake frame, or nil.
func (b *bus) admit(h *handshake, w *wire) error {
	g := b.group
	if w.link.legacy {
		if err := b.checkLegacyCredentials(h, w.link); err != nil {
			b.noteFailedLogin(w.link, err)
			return err
		}
	}
	switch {
	case h.Group != g.cfg.RaftGroup:
		return fmt.Errorf("its raft-group is '%s', not '%s'", g.cfg.RaftGroup, printable(h.Group))
	case h.Databases != g.space.Databases():
		return fmt.Errorf("its parameter databases is %d, not %d", g.space.Databases(), h.Databases)
	case h.Client != nil:
		return b.admitRelay(h, w)
	}
	return nil
}

// failedLogins counts the connections whose credentials the bus has refused.
type failedLogins struct {
	mu       sync.Mutex // leaf lock
	count    int64
	loggedAt time.Time
}

func (f *failedLogins) total() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.count
}

// noteFailedLogin counts a failed login, and logs it unless it has recently logged another.
func (b *bus) noteFailedLogin(l *link, cause error) {
	const logInterval = 10 * time.Second
	f := &b.failedLogins
	f.mu.Lock()
	f.count++
	count, isDue := f.count, time.Since(f.loggedAt) >= logInterval
	if isDue {
		f.loggedAt = time.Now()
	}
	f.mu.Unlock()
	if isDue {
		b.group.log.Warningf("Failed login on the Raft bus from %s (%d since the start): %s",
			l.ip, count, printable(cause.Error()))
	}
}
