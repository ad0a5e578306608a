package raftnode

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"vermilion/internal/base/crash"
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
	b.group.spawn(b.watchPasswords)
	b.group.spawn(b.watchLinks)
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
	b.links.add(w.link)
	defer b.links.remove(w.link)
	if h.Verify != nil {
		return b.group.verifier.reply(w, *h.Verify)
	}
	if h.Edits {
		err := b.group.shared.receiveEdits(w)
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

// strangers holds the connections that have not authenticated yet. When there are too many, the oldest one from the
// IP address with the most is closed, so that a flood can neither exhaust the server nor lock the other nodes out.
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
		i := s.nextToClose()
		s.conns[i].Close()
		s.conns = slices.Delete(s.conns, i, i+1)
	}
	s.conns = append(s.conns, conn)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.conns = slices.DeleteFunc(s.conns, func(c net.Conn) bool { return c == conn })
	}
}

// nextToClose returns the index of the connection to close. The caller must hold mu.
func (s *strangers) nextToClose() int {
	ipOf := func(c net.Conn) netip.Addr { return netpoll.InfoOf(c).Remote.Addr() }
	counts, highest := map[netip.Addr]int{}, 0
	for _, c := range s.conns {
		ip := ipOf(c)
		counts[ip]++
		highest = max(highest, counts[ip])
	}
	return slices.IndexFunc(s.conns, func(c net.Conn) bool { return counts[ipOf(c)] == highest })
}
