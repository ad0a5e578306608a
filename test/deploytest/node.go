// Package deploytest starts the deployments that use asynchronous replication, as real processes: a master with
// replicas, Sentinels that monitor it, and a cluster. A node keeps its port, its directory and its configuration file
// when it is restarted. Package grouptest does the same for Raft groups.
package deploytest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// A Node is a server or a Sentinel that can be killed and started again.
type Node struct {
	Addr string // host:port
	Port string
	Dir  string

	bin      oracle.Binary
	password string         // the value of requirepass in the configuration file
	process  *oracle.Server // nil while the node is down
	logs     []*oracle.Log  // one for each start
}

// StartNode starts a server whose configuration file has the given lines. It is killed at the end of the test.
func StartNode(t testing.TB, bin oracle.Binary, config ...string) *Node {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{Addr: fmt.Sprint("127.0.0.1:", port), Port: strconv.Itoa(port), Dir: t.TempDir(), bin: bin}
	for _, line := range config {
		if password, ok := strings.CutPrefix(line, "requirepass "); ok {
			n.password = password
		}
	}
	file := filepath.Join(t.TempDir(), "redis.conf")
	text := "bind 127.0.0.1\nrepl-diskless-sync-delay 0\n" + strings.Join(config, "\n") + "\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.bin.Args = slices.Concat([]string{file}, bin.Args)
	t.Cleanup(func() {
		n.Kill(t)
		if t.Failed() {
			for _, log := range n.logs {
				t.Logf("log of %s:\n%s", n.Addr, log.Tail())
			}
		}
	})
	n.Start(t)
	return n
}

// Start starts a node that is down. The arguments apply only to this start.
func (n *Node) Start(t testing.TB, args ...string) {
	t.Helper()
	process, err := oracle.Launch(n.bin, n.Dir, oracle.Options{Args: append([]string{"--port", n.Port}, args...)})
	if err != nil {
		t.Fatal(err)
	}
	n.process = process
	n.logs = append(n.logs, process.Log)
}

// Upgrade ends the node with SIGTERM, and starts another program on its files, as Start does.
func (n *Node) Upgrade(t testing.TB, to oracle.Binary) {
	t.Helper()
	err := n.process.Stop()
	n.process = nil
	if err != nil {
		t.Fatal(err)
	}
	to.Args = n.bin.Args
	n.bin = to
	n.Start(t)
}

// Kill ends the node with SIGKILL, unless it is down. The test fails if the node had crashed.
func (n *Node) Kill(t testing.TB) {
	t.Helper()
	if n.process == nil {
		return
	}
	if err := n.process.Abort(); err != nil {
		t.Error(err)
	}
	n.process = nil
}

// Dial opens a connection to the node, and logs in if it has a password. It may be called from any goroutine.
func (n *Node) Dial() (*oracle.Client, error) {
	conn, err := net.Dial("tcp", n.Addr)
	if err != nil {
		return nil, err
	}
	c := oracle.NewClient(conn)
	if n.password != "" {
		if _, err := c.Do("AUTH", n.password); err != nil { // after a refusal, the caller's first command fails
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Client opens a connection that is closed at the end of the test.
func (n *Node) Client(t testing.TB) *oracle.Client {
	t.Helper()
	c, err := n.Dial()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// Do runs one command on a new connection.
func (n *Node) Do(argv ...string) (oracle.Reply, error) {
	c, err := n.Dial()
	if err != nil {
		return oracle.Reply{}, err
	}
	defer c.Close()
	return c.Do(argv...)
}

// Info returns the value of an INFO field. It returns "" if the node does not reply, which is expected during a
// failover, when Sentinel closes the connections of all clients.
func (n *Node) Info(field string) string {
	reply, err := n.Do("INFO")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(reply.Text)) {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Follows reports whether the node is a replica of master, and its link is up.
func (n *Node) Follows(master *Node) bool {
	return n.Info("master_port") == master.Port && n.Info("master_link_status") == "up"
}
