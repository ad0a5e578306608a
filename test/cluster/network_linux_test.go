package cluster

import (
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
)

// network passes the connections between nodes through proxies, so that a test can partition it without privileges.
// Node i connects from the address 127.0.0.(10+i).
type network struct {
	mu  sync.Mutex
	cut map[[2]int]bool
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
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go nw.serve(conn, i, port)
		}
	}()
	return strconv.Itoa(own)
}

func (nw *network) serve(in net.Conn, to int, port string) {
	from := int(in.RemoteAddr().(*net.TCPAddr).IP.To4()[3]) - firstSource
	nw.awaitOpen(from, to)
	out, err := net.Dial("tcp", "127.0.0.1:"+port)
	if err != nil {
		in.Close()
		return
	}
	go nw.forward(in, out, from, to)
	nw.forward(out, in, from, to)
}

// forward copies one direction of a connection between the nodes a and b.
func (nw *network) forward(src, dst net.Conn, a, b int) {
	defer dst.Close()
	buf := make([]byte, 16<<10)
	for {
		n, readErr := src.Read(buf)
		nw.awaitOpen(a, b)
		if _, err := dst.Write(buf[:n]); err != nil || readErr != nil {
			return
		}
	}
}
