package raftbus

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"vermilion/internal/net/netpoll"
)

func (b *Bus) acceptOn(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			b.log.Verbosef("Error accepting a Raft node: %v", err)
			time.Sleep(10 * time.Millisecond)
			continue
		}
		endHandshake := b.strangers.add(conn)
		b.spawn(func() {
			if err := b.serve(conn, endHandshake); err != nil && b.ctx.Err() == nil {
				b.log.Verbosef("Closing the Raft connection from %s: %v", conn.RemoteAddr(), err)
			}
		})
	}
}

// serve handles an accepted connection. It calls endHandshake when the connection has authenticated or failed to.
func (b *Bus) serve(conn net.Conn, endHandshake func()) error {
	l := b.newLink(b.ctx, conn, netpoll.InfoOf(conn).Remote.Addr())
	c, h, err := b.greet(l)
	endHandshake()
	if err != nil {
		l.close()
		return err
	}
	err = b.dispatch(c, h)
	_ = c.writeVerdict(err) // the other node need not wait for it
	c.Close()
	return err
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
