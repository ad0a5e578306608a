package raftbus

import (
	"errors"
	"net"
	"time"

	"vermilion/internal/base/preauth"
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
		ticket := b.cfg.Preauth.Accept(conn)
		if ticket == nil {
			continue
		}
		b.spawn(func() {
			if err := b.serve(conn, ticket); err != nil && b.ctx.Err() == nil {
				b.log.Verbosef("Closing the Raft connection from %s: %v", conn.RemoteAddr(), err)
			}
		})
	}
}

// serve handles an accepted connection. It closes the ticket.
func (b *Bus) serve(conn net.Conn, ticket *preauth.Ticket) error {
	defer ticket.Close()
	l := b.newLink(b.ctx, conn, netpoll.InfoOf(conn).Remote.Addr())
	l.ticket = ticket
	c, h, err := b.greet(l)
	if err != nil {
		l.close()
		return err
	}
	err = b.dispatch(c, h)
	if !c.isPassed {
		_ = c.writeVerdict(err) // the other node need not wait for it
	}
	c.Close()
	return err
}
