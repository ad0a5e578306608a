//go:build unix

package interop

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// TestHAProxy runs the manual's configuration. No client may hang on a node that has frozen, and the others must keep
// their connections.
func TestHAProxy(t *testing.T) {
	g := grouptest.Start(t, grouptest.Options{ClientPorts: true})
	address := startHAProxy(t, g)
	dial := func() *oracle.Client {
		var c *oracle.Client
		oracle.Eventually(t, "a new client to reach the leader", func() bool {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				return false
			}
			t.Cleanup(func() { conn.Close() })
			c = oracle.NewClient(conn)
			reply, err := c.Do("INCR", "counter")
			return err == nil && !reply.IsError()
		})
		return c
	}
	var clients []*oracle.Client
	for range 2 * len(g.Nodes) {
		clients = append(clients, dial())
	}

	leader := g.AwaitHealthy(t)
	leader.Pause(t)
	defer leader.Resume(t)
	closed := 0
	for _, c := range clients {
		reply, err := c.Do("INCR", "counter")
		if os.IsTimeout(err) || reply.IsError() {
			t.Fatalf("got %s, %v", reply, err)
		} else if err != nil {
			closed++
		}
	}
	if closed == 0 || closed == len(clients) {
		t.Errorf("%d of %d connections have been closed", closed, len(clients))
	}
	dial()
}

func startHAProxy(t *testing.T, g *grouptest.Group) (address string) {
	page, err := os.ReadFile("../../docs/guides/durability-clients.md")
	if err != nil {
		t.Fatal(err)
	}
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	address = fmt.Sprint("127.0.0.1:", port)
	config := string(regexp.MustCompile("(?s)```\n(listen .*?)```").FindSubmatch(page)[1])
	config = strings.Replace(config, "bind :6379", "bind "+address, 1)
	for i, n := range g.Nodes {
		_, metricsPort, _ := net.SplitHostPort(n.MetricsAddr)
		config = strings.Replace(config, fmt.Sprintf("%c:6380 port 9121", 'a'+i), n.ProxyAddr+" port "+metricsPort, 1)
	}
	if strings.Contains(config, ":6380 ") || strings.Contains(config, ":6379\n") {
		t.Fatalf("the configuration has an address that the test does not know:\n%s", config)
	}
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	startProgram(t, "HAProxy", exec.Command(oracletest.Program(t, "/usr/sbin/haproxy"), "-f", path))
	return address
}
