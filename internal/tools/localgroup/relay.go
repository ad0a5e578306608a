package localgroup

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/net/relay"
)

// listen opens a port on the addresses of the parameter bind.
func listen(bind []string, port int) (listeners []net.Listener, err error) {
	for _, address := range bind {
		host, optional := strings.CutPrefix(address, "-")
		network := "tcp4"
		if strings.Contains(host, ":") {
			network = "tcp6"
		}
		listener, err := net.Listen(network, net.JoinHostPort(strings.TrimSuffix(host, "*"), strconv.Itoa(port)))
		switch {
		case err == nil:
			listeners = append(listeners, listener)
		case !optional || errors.Is(err, syscall.EADDRINUSE):
			closeAll(listeners)
			return nil, err
		}
	}
	if len(listeners) == 0 {
		return nil, errors.New("none of the addresses in bind is available")
	}
	return listeners, nil
}

func closeAll(listeners []net.Listener) {
	for _, listener := range listeners {
		listener.Close()
	}
}

// relayAll connects each client of the listener to the group, until the listener is closed.
func (g *group) relayAll(ctx context.Context, listener net.Listener) {
	relay.Accept(listener, func(client net.Conn) {
		local := client.LocalAddr().(*net.TCPAddr)
		dial := func(remote netip.Addr) (net.Conn, error) { return g.dialNode(ctx, local, remote) }
		relay.Relay{Dial: dial}.Connect(lingeringConn{client.(*net.TCPConn)})
	})
}

// dialNode connects to redis-relay or to the proxy port of a node, for a client at remote that has connected to local.
// It waits if no node is running.
//
// The connection runs from and to the address that the client has called. A client on another host thus never appears
// to be on the loopback interface, which protected mode and settings such as "enable-debug-command local" trust.
func (g *group) dialNode(ctx context.Context, local *net.TCPAddr, remote netip.Addr) (net.Conn, error) {
	if local.IP.IsLoopback() && !remote.IsLoopback() { // possible with address translation
		return nil, errors.New("a remote client would appear to be local")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*restartDelay)
	defer cancel()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: local.IP, Zone: local.Zone}}
	for i := int(g.lastAnswered.Load()); ctx.Err() == nil; i++ {
		index := i % len(g.nodes)
		answers, admitsRelay := g.probe(g.nodes[index])
		if !answers {
			sleep(ctx, pollInterval)
			continue
		}
		g.lastAnswered.Store(int32(index))
		if admitsRelay && local.IP.IsLoopback() {
			return net.Dial("tcp", g.relayAddress)
		}
		target := net.TCPAddr{IP: local.IP, Zone: local.Zone, Port: g.nodes[index].proxyPort}
		if conn, err := dialer.DialContext(ctx, "tcp", target.String()); err == nil {
			return conn, nil
		}
	}
	return nil, ctx.Err()
}

// lingeringConn is a client that cannot keep its relay open after the node has disconnected it.
type lingeringConn struct{ *net.TCPConn }

// CloseWrite is like that of a TCP connection, but also ends the input soon.
func (c lingeringConn) CloseWrite() error {
	_ = c.SetReadDeadline(time.Now().Add(time.Second)) // fails only if the connection is closed
	return c.TCPConn.CloseWrite()
}
