package oracletest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

// Eventually polls cond until it returns true. The condition must be certain to occur: the timeout exists only to end a
// failing test. The description appears in the failure message.
func Eventually(tb testing.TB, description string, cond func() bool) {
	tb.Helper()
	limit := HangTimeout()
	for start := time.Now(); time.Since(start) < limit; time.Sleep(5 * time.Millisecond) {
		if cond() {
			return
		}
	}
	tb.Fatalf("timed out after %v waiting for: %s", limit, description)
}

// FormCluster makes one cluster of new cluster nodes, given by their plaintext TCP addresses. The nodes may be any mix
// of Vermilion, Redis and Valkey. The masters get equal ranges of slots and ascending epochs, in order. replicas[i]
// follows masters[i], unless it is empty. FormCluster returns when every node knows all others and reports that the
// cluster is up, and every replica has synchronized.
func FormCluster(tb testing.TB, masters, replicas []string) {
	tb.Helper()
	FormClusterWith(tb, func(address string) (net.Conn, error) { return net.Dial("tcp", address) }, masters, replicas)
}

// FormClusterWith is like FormCluster, for nodes that dial connects to.
func FormClusterWith(tb testing.TB, dial func(address string) (net.Conn, error), masters, replicas []string) {
	tb.Helper()
	const slots = 16384
	nodes := map[string]*Server{}
	for i, address := range slices.Concat(masters, replicas) {
		if address == "" {
			continue
		}
		conn, err := dial(address)
		if err != nil {
			tb.Fatal(err)
		}
		n := newServer(tb, conn)
		defer n.conn.Close()
		nodes[address] = n
		n.must("CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(i+1))
		if i < len(masters) {
			first, last := i*slots/len(masters), (i+1)*slots/len(masters)-1
			n.must("CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last))
		}
	}
	meet(tb, nodes, masters[0])
	for i, address := range replicas {
		if address != "" {
			Eventually(tb, address+" knows its master", func() bool {
				return nodes[address].Do("CLUSTER", "REPLICATE", nodes[masters[i]].nodeID()).Text == "OK"
			})
		}
	}
	for address, n := range nodes {
		Eventually(tb, address+" sees a cluster that works", func() bool {
			info := n.must("CLUSTER", "INFO").Text
			return strings.Contains(info, "cluster_state:ok") &&
				strings.Contains(info, fmt.Sprintf("cluster_known_nodes:%d\r", len(nodes)))
		})
		if slices.Contains(replicas, address) {
			Eventually(tb, address+" follows its master", func() bool {
				return strings.Contains(n.must("INFO", "replication").Text, "master_link_status:up")
			})
		}
	}
}

// meet introduces all nodes to the one at the address seed. It repeats CLUSTER MEET until both sides know each other,
// because a handshake can time out on a busy machine.
func meet(tb testing.TB, nodes map[string]*Server, seed string) {
	tb.Helper()
	host, port, _ := net.SplitHostPort(seed)
	command := []string{"CLUSTER", "MEET", host, port}
	if bus := nodes[seed].must("CONFIG", "GET", "cluster-port").Elems[1].Text; bus != "0" {
		command = append(command, bus)
	}
	Eventually(tb, "all nodes have met", func() bool {
		met := true
		for _, n := range nodes {
			if !n.knows(nodes[seed]) || !nodes[seed].knows(n) {
				n.must(command...)
				met = false
			}
		}
		time.Sleep(50 * time.Millisecond) // each CLUSTER MEET may start another handshake
		return met
	})
}

func (s *Server) nodeID() string { return s.must("CLUSTER", "MYID").Text }

func (s *Server) knows(other *Server) bool {
	return strings.Contains(s.must("CLUSTER", "NODES").Text, other.nodeID())
}

// must is like Do, but ends the test if the reply is an error.
func (s *Server) must(args ...string) Reply {
	s.tb.Helper()
	reply := s.Do(args...)
	if reply.Kind == '-' {
		s.tb.Fatalf("%q on %s: %s", args, s.conn.RemoteAddr(), reply.Text)
	}
	return reply
}
