//go:build unix

package interop

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/relay"
	"vermilion/test/grouptest"
)

const masterDown = "-MASTERDOWN The command was not executed.\r\n"

// A balancer passes each connection to the first proxy port that accepts it, like a DNS name with several addresses. It
// also lets a test place a failover at an exact point of a client's work.
type balancer struct {
	address  string
	backends atomic.Pointer[[]string]
	trap     atomic.Pointer[trap]
	refusals atomic.Int32 // number of new connections that are still to fail
	open     atomic.Int32 // number of connections to the nodes
}

func startBalancer(t *testing.T, nodes []*grouptest.Node) *balancer {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	b := &balancer{address: ln.Addr().String()}
	b.setNodes(nodes)
	go relay.Relay{Dial: b.dial}.Serve(ln)
	return b
}

func (b *balancer) setNodes(nodes []*grouptest.Node) {
	var backends []string
	for _, n := range nodes {
		backends = append(backends, n.ProxyAddr)
	}
	b.backends.Store(&backends)
}

// refuseTwice makes the next two connections fail in the ways that a real failover produces only now and then. The
// first is closed, as by a node that is dying, and the second gets MASTERDOWN.
func (b *balancer) refuseTwice() { b.refusals.Store(2) }

func (b *balancer) dial(netip.Addr) (net.Conn, error) {
	switch b.refusals.Add(-1) {
	case 1:
		return nil, errors.New("refused")
	case 0:
		return refusingConn{reply: strings.NewReader(masterDown)}, nil
	}
	for _, backend := range *b.backends.Load() {
		if conn, err := net.Dial("tcp", backend); err == nil {
			b.open.Add(1)
			return &tappedConn{conn, b}, nil
		}
	}
	return nil, errors.New("no node is running")
}

// A cut is a point at which a failover interrupts a client.
type cut struct {
	// request counts from a certain reply: 0 is that reply, and n is the nth request after it, on any connection.
	request int32
	// refused makes the request get MASTERDOWN at once, as from a node that has just stopped leading. The client's
	// other connections are still open at that moment, so the leader does not really change.
	refused bool
}

// A trap holds back the data at a cut until the test discards it, together with its connection.
type trap struct {
	cut
	marker string // part of the reply from which the cut counts

	seen      atomic.Bool
	counted   atomic.Int32
	caught    atomic.Pointer[tappedConn]
	discarded chan struct{}
	discard   func()
}

func (b *balancer) setTrap(t *testing.T, marker string, at cut) *trap {
	tr := &trap{cut: at, marker: marker, discarded: make(chan struct{})}
	tr.discard = sync.OnceFunc(func() { close(tr.discarded) })
	t.Cleanup(tr.discard)
	b.trap.Store(tr)
	return tr
}

func (tr *trap) catchesReply(data []byte) bool {
	return tr != nil && bytes.Contains(data, []byte(tr.marker)) && !tr.seen.Swap(true) && tr.request == 0
}

func (tr *trap) catchesRequest() bool {
	return tr != nil && tr.seen.Load() && tr.counted.Add(1) == tr.request
}

func (tr *trap) spring(c *tappedConn) error {
	tr.caught.Store(c)
	if !tr.refused {
		<-tr.discarded
	}
	c.Conn.Close()
	return net.ErrClosed
}

// tappedConn is a connection to a server that obeys the balancer's trap.
type tappedConn struct {
	net.Conn
	balancer *balancer
}

func (c *tappedConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	switch tr := c.balancer.trap.Load(); {
	case tr.catchesReply(data[:n]):
		return 0, tr.spring(c)
	case err != nil && tr != nil && tr.refused && tr.caught.Load() == c:
		return copy(data, masterDown), io.EOF
	}
	return n, err
}

func (c *tappedConn) Write(data []byte) (int, error) {
	if tr := c.balancer.trap.Load(); tr.catchesRequest() {
		return 0, tr.spring(c)
	}
	return c.Conn.Write(data)
}

func (c *tappedConn) Close() error {
	defer c.balancer.open.Add(-1)
	return c.Conn.Close()
}

func (c *tappedConn) CloseWrite() error { return c.Conn.(*net.TCPConn).CloseWrite() }

// refusingConn stands for a server that sends one reply, and ignores all requests.
type refusingConn struct {
	net.Conn
	reply io.Reader
}

func (c refusingConn) Read(data []byte) (int, error) { return c.reply.Read(data) }
func (refusingConn) Write(data []byte) (int, error)  { return len(data), nil }
func (refusingConn) CloseWrite() error               { return nil }
func (refusingConn) Close() error                    { return nil }
