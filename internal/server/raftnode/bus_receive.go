package raftnode

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/raftgroup"
)

// listen opens the bus port on the addresses of the parameter bind.
func (b *bus) listen() (err error) {
	b.listeners, err = b.group.engine.Ports.ListenTCP(b.group.cfg.RaftBusPort(), "Raft")
	return err
}

// close closes the listeners.
func (b *bus) close() {
	for _, ln := range b.listeners {
		ln.Close()
	}
}

// accept starts to accept connections.
func (b *bus) accept() {
	for _, ln := range b.listeners {
		b.group.spawn(func() { b.acceptOn(ln) })
	}
}

func (b *bus) acceptOn(ln net.Listener) {
	g := b.group
	for {
		conn, err := ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			g.log.Verbosef("Error accepting a Raft node: %v", err)
			time.Sleep(10 * time.Millisecond)
			continue
		}
		endHandshake := b.strangers.add(conn)
		g.spawn(func() {
			defer context.AfterFunc(g.ctx, crash.Guarded(func() { conn.Close() }))()
			err := b.serve(conn, endHandshake)
			if errors.Is(err, errAdopted) {
				return
			}
			conn.Close()
			if err != nil && g.ctx.Err() == nil {
				g.log.Verbosef("Closing the Raft connection from %s: %v", conn.RemoteAddr(), err)
			}
		})
	}
}

// serve handles an accepted connection. It calls endHandshake when the connection has authenticated or failed to.
func (b *bus) serve(conn net.Conn, endHandshake func()) error {
	w, h, err := b.greet(conn)
	endHandshake()
	if err != nil {
		return err
	}
	if h.Client != nil {
		return b.adoptRelay(&h, w)
	}
	if h.Verify != nil {
		return b.group.verifier.reply(w, *h.Verify)
	}
	if h.Edits {
		err := b.group.shared.receiveEdits(&h, w)
		return errors.Join(err, w.writeVerdict(err))
	}
	if h.Snapshot != nil {
		err := b.group.member.Load().receiveSnapshot(w, *h.Snapshot)
		return errors.Join(err, w.writeVerdict(err))
	}
	for lastSign := now(); ; {
		m, err := w.readMessage()
		if err != nil {
			return err
		}
		if err := b.group.member.Load().receive(func(n *raftgroup.Node) error { return n.Receive(m) }); err != nil {
			b.group.log.Warningf("Invalid Raft message from %s: %v", conn.RemoteAddr(), err)
			return err
		}
		if now()-lastSign > b.timeout/8 {
			lastSign = now()
			if _, err := w.Write([]byte{0}); err != nil {
				return err
			}
		}
	}
}

// greet performs the receiving side of the handshake.
func (b *bus) greet(conn net.Conn) (w *wire, h handshake, err error) {
	g := b.group
	remote, _ := netip.ParseAddrPort(conn.RemoteAddr().String()) // always valid for TCP
	if b.settings.Load().encrypted {
		ctx, cancel := context.WithTimeout(g.ctx, b.timeout)
		defer cancel()
		conn, err = g.engine.Ports.Accept(ctx, netpoll.TLSTransport(conn), tls.RequireAndVerifyClientCert)
		if err != nil {
			return nil, h, err
		}
	}
	w = newWire(conn, b.timeout)
	magic := make([]byte, len(busMagic))
	if _, err := io.ReadFull(w.in, magic); err != nil || string(magic) != busMagic {
		return nil, h, errors.New("not the protocol of the Raft bus")
	}
	if err := w.readJSON(&h); err != nil {
		return nil, h, err
	}
	err = b.admit(&h, remote.Addr())
	if err == nil && h.Client != nil {
		err = b.admitRelay(&h, w)
	}
	return w, h, errors.Join(err, w.writeVerdict(err))
}

// admit returns the reason to refuse a handshake, or nil.
func (b *bus) admit(h *handshake, remote netip.Addr) error {
	g := b.group
	isMember := g.shared.isMember(h)
	if !isMember && !b.settings.Load().encrypted && g.engine.Ports.Protects(remote) {
		return errors.New("the node runs in protected mode; set the same requirepass on all nodes")
	}
	if !isMember && !b.authenticate(h) {
		return errors.New("wrong password, or a user who may not run PSYNC; check masteruser and masterauth")
	}
	switch {
	case h.Group != g.cfg.RaftGroup:
		return fmt.Errorf("its raft-group is '%s', not '%s'", g.cfg.RaftGroup, printable(h.Group))
	case h.Databases != g.space.Databases():
		return fmt.Errorf("its parameter databases is %d, not %d", g.space.Databases(), h.Databases)
	}
	return nil
}

var psyncRow = cmdtable.Lookup([]byte("psync"))

// authenticate reports whether a handshake has the credentials that a replica would need.
//
// Reading the users takes the gate. While a slow command holds it, the credentials that were last found valid are
// accepted, so that a follower can still reconnect.
func (b *bus) authenticate(h *handshake) bool {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q", h.User, h.Password))
	known := b.accepted.Load()
	wasValid := known != nil && *known == digest
	result := make(chan bool, 1)
	go crash.Guarded(func() {
		ok := b.mayRun(h, psyncRow, "psync ? -1")
		if ok {
			b.accepted.Store(&digest)
		} else if wasValid {
			b.accepted.CompareAndSwap(known, nil)
		}
		result <- ok
	})()
	if !wasValid {
		return <-result
	}
	select {
	case ok := <-result:
		return ok
	case <-time.After(max(b.group.timeout/2, 500*time.Millisecond)):
		return true
	}
}

// mayRun reports whether a handshake has the credentials of a user with permission to run a command.
func (b *bus) mayRun(h *handshake, row *cmdtable.Row, commandLine string) (ok bool) {
	g := b.group
	_ = g.engine.WithGate(func(*keyspace.Worker) { // if the server has stopped, ok stays false
		user := g.engine.Users.Get(cmp.Or(h.User, "default"))
		if user == nil || !user.Enabled() || !(user.Accepts([]byte(h.Password)) || g.shared.isMember(h)) {
			return
		}
		verdict, _ := user.Check(row, bytes.Fields([]byte(commandLine)), 0)
		ok = verdict == acl.Allowed
	})
	return ok
}

// receiveSnapshot stores the snapshot that follows a handshake, and passes it to the node.
func (m *member) receiveSnapshot(w *wire, announced raftgroup.SnapshotFile) error {
	g := m.group
	message, err := w.readMessage()
	if err != nil {
		return err
	}
	if message.Raft.GetTo() != m.identity.ID {
		return errors.New("the snapshot is meant for another node")
	}
	file, err := g.dir.createSnapshot(func(out io.Writer) error {
		_, err := io.CopyN(out, w.in, announced.Size)
		return err
	})
	if err != nil {
		g.log.Warningf("Can't receive a Raft snapshot: %v", err)
		return err
	}
	if file.Size != announced.Size || file.Checksum != announced.Checksum {
		_ = g.dir.fs.Remove(g.dir.join(file.Name)) // a file that remains is removed at the next start
		return errors.New("the snapshot does not match its checksum")
	}
	return m.receive(func(n *raftgroup.Node) error { return n.ReceiveSnapshot(message, file) })
}

// strangers holds the connections that have not authenticated yet. When there are too many, the oldest is closed, so
// that idle connections can neither exhaust the server nor lock the other nodes out.
type strangers struct {
	mu    sync.Mutex
	conns []net.Conn
}

// add adds a connection, and returns the function that removes it.
func (s *strangers) add(conn net.Conn) (remove func()) {
	const limit = 64
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) == limit {
		s.conns[0].Close()
		s.conns = slices.Delete(s.conns, 0, 1)
	}
	s.conns = append(s.conns, conn)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.conns = slices.DeleteFunc(s.conns, func(c net.Conn) bool { return c == conn })
	}
}
