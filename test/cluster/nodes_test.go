package cluster

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

const slots = 16384

// node is one process of a cluster.
type node struct {
	*oracle.Server
	c    *oracle.Client
	id   string
	dir  string
	args []string
}

// start starts a node that is not yet part of a cluster.
func start(t *testing.T, bin oracle.Binary) *node {
	t.Helper()
	n := newNode(t)
	n.launch(t, bin)
	return n
}

// newNode chooses the ports and the directory for a node.
func newNode(t *testing.T) *node {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	bus, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return &node{dir: t.TempDir(), args: []string{
		"--port", strconv.Itoa(port), "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus), "--cluster-node-timeout", "4000",
		"--repl-diskless-sync-delay", "0", "--appendonly", "yes",
	}}
}

// launch starts the process with the files in the node's directory.
func (n *node) launch(t *testing.T, bin oracle.Binary) {
	t.Helper()
	s, err := oracle.Launch(bin, n.dir, oracle.Options{TCP: true, Args: n.args})
	if err != nil {
		t.Fatal(err)
	}
	s.Addr = net.JoinHostPort("127.0.0.1", n.args[1])
	n.Server, n.c = s, s.Client(t)
	if n.id == "" {
		n.id = string(n.c.Must(t, "CLUSTER", "MYID").Text)
	}
	t.Cleanup(func() {
		if n.Server != s { // the process was killed
			return
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
}

// kill kills the process, simulating a crash.
func (n *node) kill(t *testing.T) {
	t.Helper()
	n.Kill()
	if err := n.Check(); err != nil {
		t.Error(err)
	}
	n.Server = nil
}

// join forms a cluster from the masters and one replica per master, and waits until the cluster is up.
func join(t *testing.T, masters, replicas []*node) {
	t.Helper()
	all := append(append([]*node(nil), masters...), replicas...)
	for i, n := range all {
		n.c.Must(t, "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1))
		if i < len(masters) {
			from, to := i*slots/len(masters), (i+1)*slots/len(masters)-1
			n.c.Must(t, "CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(from), strconv.Itoa(to))
		}
	}
	first := all[0]
	oracle.Eventually(t, "all nodes have met", func() bool {
		met := true
		for _, n := range all[1:] {
			if n.nodesField(t, first, 0) == "" || first.nodesField(t, n, 0) == "" { // a handshake can time out on a busy machine
				n.c.Must(t, "CLUSTER", "MEET", "127.0.0.1", first.args[1], first.args[5])
				met = false
			}
		}
		time.Sleep(50 * time.Millisecond)
		return met
	})
	for i, r := range replicas {
		oracle.Eventually(t, "the replica knows its master", func() bool {
			reply, err := r.c.Do("CLUSTER", "REPLICATE", masters[i].id)
			return err == nil && !reply.IsError()
		})
	}
	for _, n := range all {
		oracle.Eventually(t, n.Name+" sees a cluster that works", func() bool {
			info := string(n.c.Must(t, "CLUSTER", "INFO").Text)
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", len(all)))
		})
	}
	for _, r := range replicas {
		oracle.Eventually(t, r.Name+" follows its master", func() bool { return r.c.Info(t, "master_link_status") == "up" })
	}
}

// nodesField returns a field of the line for the node of in n's CLUSTER NODES output. Field 2 is the flags, and field 6
// is the epoch.
func (n *node) nodesField(t *testing.T, of *node, field int) string {
	t.Helper()
	for line := range strings.Lines(string(n.c.Must(t, "CLUSTER", "NODES").Text)) {
		if words := strings.Fields(line); words[0] == of.id {
			return words[field]
		}
	}
	return ""
}

// client returns a cluster client that uses the given nodes as seeds.
func client(t *testing.T, nodes ...*node) *redis.ClusterClient {
	t.Helper()
	// The client retries a command after a timeout, so on a slow machine the default timeout could apply an INCR twice.
	o := &redis.ClusterOptions{MaxRedirects: 100, ReadTimeout: time.Minute}
	for _, n := range nodes {
		o.Addrs = append(o.Addrs, n.Addr)
	}
	c := redis.NewClusterClient(o)
	t.Cleanup(func() { c.Close() })
	return c
}
