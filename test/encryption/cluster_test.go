package encryption

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/certtest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// node is a server in a cluster whose bus is encrypted.
type node struct {
	*server
	c          *oracle.Client // plaintext connection
	plain, bus int            // ports
	id         string
}

func startNode(t *testing.T, bin oracle.Binary, a *certtest.Authority) *node {
	t.Helper()
	n := &node{plain: freePort(t), bus: freePort(t)}
	n.server = start(t, bin, a, "--port", fmt.Sprint(n.plain), "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(n.bus),
		"--tls-cluster", "yes", "--tls-replication", "yes", "--repl-diskless-sync-delay", "0")
	n.c = n.Client(t)
	n.id = string(n.c.Must(t, "CLUSTER", "MYID").Text)
	return n
}

func freePort(t *testing.T) int {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// tlsClient returns a client that is connected over TLS.
func (n *node) tlsClient(t *testing.T) *oracle.Client {
	t.Helper()
	conn, err := tls.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", n.port), n.client(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return oracle.NewClient(conn)
}

// TestCluster runs a mixed cluster of Vermilion and Redis. Redirections name the TLS port for TLS clients and the
// plaintext port for other clients. Replicas choose the port according to tls-replication.
func TestCluster(t *testing.T) {
	a := certtest.NewAuthority(t)
	ours, real, replica := startNode(t, oracle.Ours(t), a), startNode(t, oracle.Real(t), a), startNode(t, oracle.Ours(t), a)
	// This connection never completes its handshake, which must not delay other nodes.
	silent, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", ours.bus))
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	join(t, ours, real, replica)

	for _, link := range []struct {
		encrypted string
		port      int
	}{{"no", real.plain}, {"yes", real.port}} {
		replica.c.Must(t, "CONFIG", "SET", "tls-replication", link.encrypted)
		oracle.Eventually(t, "the replica follows with tls-replication "+link.encrypted, func() bool {
			return replica.c.Info(t, "master_port") == fmt.Sprint(link.port) && replica.c.Info(t, "master_link_status") == "up"
		})
	}
	real.c.Must(t, "SET", "{a}1", "so that the replica has an offset")

	for _, way := range []struct {
		name       string
		ours, real *oracle.Client
		portOf     func(*node) int
	}{
		{"without TLS", ours.c, real.c, func(n *node) int { return n.plain }},
		{"with TLS", ours.tlsClient(t), real.tlsClient(t), func(n *node) int { return n.port }},
	} {
		oracle.Eventually(t, "both show the same ports "+way.name, func() bool {
			return way.ours.Must(t, "CLUSTER", "SLOTS").String() == way.real.Must(t, "CLUSTER", "SLOTS").String() &&
				slices.Equal(shardNodes(t, way.ours), shardNodes(t, way.real))
		})
		for _, c := range []struct {
			client       *oracle.Client
			from, to     *node
			own, foreign string // keys on this node and on another node
			slot, other  int    // the slots of these keys
		}{{way.ours, ours, real, "b", "a", 3300, 15495}, {way.real, real, ours, "a", "b", 15495, 3300}} {
			c.from.c.Must(t, "CLUSTER", "SETSLOT", fmt.Sprint(c.slot), "MIGRATING", c.to.id)
			address := fmt.Sprintf("127.0.0.1:%d", way.portOf(c.to))
			for key, want := range map[string]string{
				c.own:     fmt.Sprintf("-ASK %d %s", c.slot, address),
				c.foreign: fmt.Sprintf("-MOVED %d %s", c.other, address),
			} {
				if r, err := c.client.Do("GET", key); err != nil || r.String() != want {
					t.Errorf("%s, %s: %s, %v, want %s", c.from.Name, way.name, r, err, want)
				}
			}
			if list := string(c.client.Must(t, "CLUSTER", "NODES").Text); !strings.Contains(list, address+"@") {
				t.Errorf("%s, %s: CLUSTER NODES lacks %s:\n%s", c.from.Name, way.name, address, list)
			}
			c.from.c.Must(t, "CLUSTER", "SETSLOT", fmt.Sprint(c.slot), "STABLE")
		}
	}
}

// Distributed search works over the encrypted cluster bus.
func TestClusterSearch(t *testing.T) {
	t.Parallel()
	a, ours := certtest.NewAuthority(t), oracle.Ours(t)
	first, second, replica := startNode(t, ours, a), startNode(t, ours, a), startNode(t, ours, a)
	join(t, first, second, replica)
	first.c.Must(t, "FT.CREATE", "i", "SCHEMA", "t", "TEXT")
	first.c.Must(t, "HSET", "b", "t", "oak")
	second.c.Must(t, "HSET", "a", "t", "oak")
	if got := first.c.Must(t, "FT.SEARCH", "i", "oak", "NOCONTENT").String(); got != `*[:2 $"b" $"a"]` {
		t.Errorf("found %s", got)
	}
}

// join forms a cluster of two masters and a replica of the second master.
func join(t *testing.T, first, second, replica *node) {
	t.Helper()
	address := func(n *node) string { return fmt.Sprint("127.0.0.1:", n.plain) }
	oracletest.FormCluster(t, []string{address(first), address(second)}, []string{"", address(replica)})
}

// shardNodes returns each node's ID, ports and address from CLUSTER SHARDS.
func shardNodes(t *testing.T, c *oracle.Client) (list []string) {
	t.Helper()
	for _, shard := range c.Must(t, "CLUSTER", "SHARDS").Elems {
		for _, n := range shard.Elems[3].Elems {
			list = append(list, fmt.Sprint(n.Elems[:10]))
		}
	}
	slices.Sort(list)
	return list
}
