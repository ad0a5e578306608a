package oracle

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// AwaitClusterAgreement waits until the nodes of a cluster are connected, and agree on all roles, epochs and slots.
// Before that, a node may reject a slot migration or deny its vote.
func AwaitClusterAgreement(t testing.TB, nodes ...*Server) {
	t.Helper()
	var clients []*Client
	for _, s := range nodes {
		c := s.Client(t)
		defer c.Close()
		clients = append(clients, c)
	}
	AwaitSameClusterView(t, clients...)
}

// AwaitSameClusterView is like AwaitClusterAgreement, for open connections to the nodes.
func AwaitSameClusterView(t testing.TB, clients ...*Client) {
	t.Helper()
	Eventually(t, "the nodes of the cluster agree", func() bool {
		first := clusterView(t, clients[0])
		differs := func(c *Client) bool { return !slices.Equal(clusterView(t, c), first) }
		return !slices.ContainsFunc(clients[1:], differs)
	})
}

// clusterView returns the parts of CLUSTER NODES and CLUSTER INFO that become the same on all nodes.
func clusterView(t testing.TB, c *Client) (view []string) {
	t.Helper()
	for line := range strings.Lines(string(c.Must(t, "CLUSTER", "NODES").Text)) {
		f := strings.Fields(line)
		id, flags := f[0], strings.TrimPrefix(f[2], "myself,")
		master, epoch := f[3], f[6]
		linkAndSlots := f[7:]
		view = append(view, fmt.Sprintln(id, flags, master, epoch, linkAndSlots))
	}
	for line := range strings.Lines(string(c.Must(t, "CLUSTER", "INFO").Text)) {
		if strings.HasPrefix(line, "cluster_current_epoch:") || strings.HasPrefix(line, "cluster_state:") {
			view = append(view, line)
		}
	}
	slices.Sort(view)
	return view
}

// FailOver promotes a replica in the cluster of the given nodes with one CLUSTER FAILOVER.
func FailOver(t testing.TB, replica *Server, nodes ...*Server) {
	t.Helper()
	c := replica.Client(t)
	defer c.Close()
	Eventually(t, "the replica is in sync", func() bool { return c.Info(t, "master_link_status") == "up" })
	AwaitClusterAgreement(t, nodes...)
	c.Must(t, "CLUSTER", "FAILOVER")
	Eventually(t, "the replica takes over", func() bool { return c.Info(t, "role") == "master" })
}
