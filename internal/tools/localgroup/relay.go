package localgroup

import (
	"context"
	"net"
	"net/netip"

	"vermilion/internal/net/relay"
)

// relayAll connects each client of the listener to the leader, until the listener is closed. A leader closes its
// connections when it is deposed. During an election, new clients wait.
func (g *group) relayAll(ctx context.Context, listener net.Listener) {
	relay.Relay{Dial: func(netip.Addr) (net.Conn, error) { return g.dialLeader(ctx) }}.Serve(listener)
}

// dialLeader connects to the leader. It fails if there is none for longer than a restart and an election take.
func (g *group) dialLeader(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*restartDelay)
	defer cancel()
	for leader := g.awaitLeader(ctx); leader != nil; leader = g.awaitLeader(ctx) {
		if conn, err := net.Dial("tcp", address(leader.port)); err == nil {
			return conn, nil
		}
	}
	return nil, ctx.Err()
}
