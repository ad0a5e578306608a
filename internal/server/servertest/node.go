package servertest

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
)

// StartCluster starts a cluster of masters in this process, each with the given number of event loops, and waits until
// it is up. The masters serve equal ranges of slots, in order. The cluster's timeouts are so long that a slow machine
// does not reach them.
func StartCluster(t testing.TB, masters, loops int, configure ...func(*config.Config)) []*Server {
	t.Helper()
	var nodes []*Server
	for range masters {
		n := StartConfigured(t, loops, func(cfg *config.Config) {
			cfg.ClusterEnabled = true
			cfg.Port, cfg.Bind = FreePort(t), []string{"127.0.0.1"}
			cfg.ClusterNodeTimeout = Timeout.Milliseconds()
			cfg.ClusterManualFailoverTimeout = int(Timeout.Milliseconds())
			cfg.ClusterSlotMigrationWritePauseTimeout = Timeout.Milliseconds()
			for _, f := range configure {
				f(cfg)
			}
		})
		nodes = append(nodes, n)
	}
	formCluster(nodes)
	return nodes
}

// formCluster divides the slots among new cluster nodes, introduces them, and waits until each sees a working cluster.
func formCluster(nodes []*Server) {
	var clients []*Client
	for i, n := range nodes {
		c := n.Dial()
		defer c.Conn.Close()
		clients = append(clients, c)
		first, last := i*layout.Slots/len(nodes), (i+1)*layout.Slots/len(nodes)-1
		c.Want(fmt.Sprint("cluster set-config-epoch ", i+1), "OK")
		c.Want(fmt.Sprint("cluster addslotsrange ", first, last), "OK")
		for _, other := range nodes[:i] {
			c.Want(fmt.Sprint("cluster meet 127.0.0.1 ", other.Cfg.Port), "OK")
		}
	}
	known := fmt.Sprintf("cluster_known_nodes:%d\r", len(nodes))
	for _, c := range clients {
		c.Await("a cluster that works", func() bool {
			info := c.Line("cluster info").Str
			return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, known)
		})
	}
}

// StartNode starts a cluster node that serves all slots.
func StartNode(t testing.TB, loops int, prepare ...func(*server.Server)) *Server {
	t.Helper()
	return StartNodeOf(t, loops, 1, prepare...)
}

// StartNodeOf is like StartNode, but sets the number of databases.
func StartNodeOf(t testing.TB, loops, databases int, prepare ...func(*server.Server)) *Server {
	t.Helper()
	ts := StartConfigured(t, loops, func(cfg *config.Config) {
		cfg.ClusterEnabled = true
		cfg.ClusterPort = FreePort(t)
		cfg.Bind = []string{"127.0.0.1"}
		cfg.ClusterDatabases = databases
	}, prepare...)
	ts.EditSlotMap(func(m *engine.SlotMap) {
		m.Down, m.Self = false, &layout.Endpoint{IP: "10.0.0.1", Hostname: "one", Port: 1, TLSPort: 1}
		for slot := range layout.Slots {
			m.Served[slot], m.Owner[slot] = true, m.Self
		}
	})
	return ts
}

// EditSlotMap changes the event loops' copy of the slot assignment, which they use to route commands. It does not
// change the cluster state from which that copy is normally derived, so the cluster state still shows the node without
// slots.
func (ts *Server) EditSlotMap(change func(m *engine.SlotMap)) {
	w := ts.Space.NewWorker()
	w.CloseGate()
	ts.ChangeSlots(w, change)
	w.OpenAndLeave()
}
