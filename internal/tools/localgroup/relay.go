package localgroup

import (
	"context"
	"errors"
	"io"
	"net"
	"time"
)

// relayAll connects each client of the listener to the leader, until the listener is closed.
func (g *group) relayAll(ctx context.Context, listener net.Listener) {
	for {
		client, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // for example, too many open files
			time.Sleep(pollInterval)
		default:
			go g.relay(ctx, client)
		}
	}
}

// relay copies bytes between a client and the leader until the leader closes the connection, which it does when it is
// deposed. During an election, the client waits.
func (g *group) relay(ctx context.Context, client net.Conn) {
	defer client.Close()
	server := g.dialLeader(ctx)
	if server == nil {
		return
	}
	defer server.Close()
	go func() {
		io.Copy(server, client)
		server.CloseWrite() // the client may still be reading replies
	}()
	io.Copy(client, server)
}

// dialLeader connects to the leader. It returns nil if there is none for longer than a restart and an election take.
func (g *group) dialLeader(ctx context.Context) *net.TCPConn {
	ctx, cancel := context.WithTimeout(ctx, 3*restartDelay)
	defer cancel()
	for leader := g.awaitLeader(ctx); leader != nil; leader = g.awaitLeader(ctx) {
		if conn, err := net.Dial("tcp", address(leader.port)); err == nil {
			return conn.(*net.TCPConn)
		}
	}
	return nil
}
