package cluster

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/net/relay"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// network passes the connections between nodes through proxies, so that a test can partition it without privileges.
// Node i connects from the address 127.0.0.(10+i).
type network struct {
	mu  sync.Mutex
	cut map[[2]int]bool

	unbound atomic.Int64 // connections that did not come from the address of a node
}

const firstSource = 10

// partition holds back all traffic between two nodes, simulating a network that drops their packets.
func (nw *network) partition(a, b int) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	if nw.cut == nil {
		nw.cut = map[[2]int]bool{}
	}
	nw.cut[[2]int{a, b}], nw.cut[[2]int{b, a}] = true, true
}

func (nw *network) heal() {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	nw.cut = nil
}

// awaitOpen waits until two nodes can reach each other.
func (nw *network) awaitOpen(a, b int) {
	for {
		nw.mu.Lock()
		cut := nw.cut[[2]int{a, b}]
		nw.mu.Unlock()
		if !cut {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// attach routes the connections of n, which has index i, through the network.
func (nw *network) attach(t *testing.T, n *node, i int) {
	t.Helper()
	port, bus := n.args[1], n.args[5]
	n.args = append(n.args,
		"--bind-source-addr", fmt.Sprint("127.0.0.", firstSource+i), "--cluster-announce-ip", "127.0.0.1",
		"--cluster-announce-port", nw.listen(t, i, port), "--cluster-announce-bus-port", nw.listen(t, i, bus),
		"--cluster-announce-client-port", port)
}

// listen starts a proxy for a port of node i, and returns the proxy's port.
func (nw *network) listen(t *testing.T, i int, port string) string {
	t.Helper()
	own, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", own))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		listener.Close()
		nw.heal()
	})
	hold := func(from netip.Addr, _ bool) { nw.awaitOpen(int(from.As4()[3])-firstSource, i) }
	dial := func(from netip.Addr) (net.Conn, error) {
		if from.As4()[3] < firstSource {
			nw.unbound.Add(1)
		}
		hold(from, true)
		return net.Dial("tcp", "127.0.0.1:"+port)
	}
	go relay.Relay{Dial: dial, Hold: hold}.Serve(listener)
	return strconv.Itoa(own)
}

// The connections for a cluster-wide query come from bind-source-addr, as those of the cluster bus do.
func TestQueryUsesSourceAddress(t *testing.T) {
	t.Parallel()
	var nw network
	nodes := []*node{newNode(t), newNode(t)}
	for i, n := range nodes {
		nw.attach(t, n, i)
		n.launch(t, oracle.Ours(t))
	}
	join(t, nodes, nil)
	asked, other := nodes[0], nodes[1]
	oracle.Eventually(t, "the announced address is known", func() bool {
		return asked.nodesField(t, other, 1) == other.nodesField(t, other, 1)
	})
	asked.c.Must(t, "TS.QUERYINDEX", "kind=cpu")
	if n := nw.unbound.Load(); n != 0 {
		t.Errorf("%d connections did not come from bind-source-addr", n)
	}
}
