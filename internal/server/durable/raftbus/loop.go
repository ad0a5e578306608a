package raftbus

import (
	"context"
	"errors"
	"net"
	"time"

	"vermilion/internal/net/netpoll"
)

// An event loop can take over a connection of the bus, with its TLS. It then has its own timeouts. Neither end may send
// anything before the dialing one has the verdict, and the dialing end must speak first.

// DialLoop is like Dial, but returns a connection for netpoll.Loop.Adopt, which outlives ctx. The other node closes it
// when this one's credentials are no longer valid.
func (b *Bus) DialLoop(ctx context.Context, to Target, service string) (net.Conn, error) {
	l, err := b.connect(ctx, to.Address)
	if err != nil {
		return nil, err
	}
	l.tcp = netpoll.TLSTransport(l.tcp, nil)
	c, err := b.open(ctx, l, to.ID, service, nil)
	if err != nil {
		return nil, err
	}
	if !l.ignoreCancel() {
		return nil, ctx.Err()
	}
	return c.forLoop(), nil
}

func (c *Conn) forLoop() net.Conn {
	_ = c.wire.SetDeadline(time.Time{}) // the next read reports a closed connection
	return c.wire.Conn
}

// PassToLoop is for a Handler that has called Accept. serve becomes the owner of the connection, and must close it when
// ctx is canceled.
func (c *Conn) PassToLoop(serve func(ctx context.Context, conn net.Conn)) {
	ctx, cancel := context.WithCancel(c.bus.ctx)
	defer cancel()
	c.link.onClose.Store(&cancel)
	c.isPassed = true
	serve(ctx, c.forLoop())
}

// LacksService reports whether Dial has failed because the other node does not know a service.
func LacksService(err error, service string) bool {
	return errors.Is(err, refusal(errNoService(service).Error()))
}
