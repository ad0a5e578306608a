//go:build linux

package groupports

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// startSteady starts a group whose leader changes only when the test says so, even on a busy machine.
func startSteady(t *testing.T, options grouptest.Options) (g *grouptest.Group, leader, follower *grouptest.Node) {
	t.Helper()
	options.ClientPorts, options.ElectionTimeout = true, grouptest.SteadyTimeout
	g = grouptest.Start(t, options)
	leader = g.AwaitLeader(t)
	return g, leader, g.Others(leader)[0]
}

// transfer sends RAFT TRANSFER on a connection to the leader. The leader may take a moment to learn that the successor
// is ready.
func transfer(t *testing.T, c *oracle.Client, to *grouptest.Node) {
	t.Helper()
	c.AwaitAccepted(t, "not ready", "RAFT", "TRANSFER", to.Addr)
}

// clientIP is the address from which the tests connect. It differs from that of the nodes.
const clientIP = "127.0.0.77"

func dial(t *testing.T, address string) *oracle.Client {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientIP)}}
	conn, err := dialer.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return oracle.NewClient(conn)
}

// want runs a command line, whose reply must contain the given text.
func want(t *testing.T, c *oracle.Client, line, text string) {
	t.Helper()
	send(t, c, line)
	wantNext(t, c, text)
}

func send(t *testing.T, c *oracle.Client, line string) {
	t.Helper()
	if err := c.Send(strings.Fields(line)...); err != nil {
		t.Fatal(err)
	}
}

// wantNext reads a reply or a message, which must contain the given text.
func wantNext(t *testing.T, c *oracle.Client, text string) {
	t.Helper()
	if reply, err := c.Read(); err != nil || !strings.Contains(flatten(reply), text) {
		t.Fatalf("got %q, %v; want %q", flatten(reply), err, text)
	}
}

// flatten returns the texts in a reply, separated by spaces.
func flatten(r oracle.Reply) string {
	if len(r.Elems) == 0 {
		return string(r.Text)
	}
	var texts []string
	for _, element := range r.Elems {
		texts = append(texts, flatten(element))
	}
	return strings.Join(texts, " ")
}

func wantClosed(t *testing.T, c *oracle.Client) {
	t.Helper()
	if reply, err := c.Read(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("got %s, %v; want the end of the connection", reply, err)
	}
}
