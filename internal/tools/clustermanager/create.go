package clustermanager

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// create implements the create subcommand, which forms a cluster from empty nodes.
func (m *Manager) create() error {
	for _, addr := range m.Args {
		host, port, _, ok := remote.ParseNodeAddr(addr)
		if !ok {
			return stderrf("Invalid address format: %s", addr)
		}
		n, err := m.openEmptyNode(host, port)
		if errors.Is(err, errDurable) {
			return m.createDurable()
		} else if err != nil {
			return err
		}
		if plan.ByID(m.nodes, n.ID) != nil {
			return failf("[ERR] Node %s is given twice.", n.Addr())
		}
		m.nodes = append(m.nodes, n)
	}
	replicas := max(0, m.Replicas)
	if len(m.nodes)/(replicas+1) < 3 {
		return failf("*** ERROR: Invalid configuration for cluster creation.\n"+
			"*** Redis Cluster requires at least 3 master nodes.\n"+
			"*** This is not possible with %d nodes and %d replicas per node.\n"+
			"*** At least %d nodes are required.", len(m.nodes), replicas, 3*(replicas+1))
	}
	m.logf(plan.Info, ">>> Performing hash slots allocation on %d nodes...\n", len(m.nodes))
	placed := plan.Place(m.nodes, replicas)
	m.showPlacement(placed)
	if accepted, err := m.confirmLayout(); !accepted {
		return err
	}
	if err := m.configure(placed.Masters); err != nil {
		return err
	}
	if err := m.join(); err != nil {
		return err
	}
	for _, n := range m.nodes {
		if n.IsReplica() {
			if _, err := m.do(n, "CLUSTER", "REPLICATE", n.Master); err != nil {
				return err
			}
		}
	}
	if err := m.loadFrom(m.nodes[0].Host, m.nodes[0].Port); err != nil {
		return err
	}
	_ = m.check(true) // problems are printed, but do not make the command fail
	return nil
}

var errDurable = failf("[ERR] A node with raft-cluster can join only a cluster of Raft groups.")

// openEmptyNode connects to a node that will join a cluster. The node must have no keys and know no other nodes.
func (m *Manager) openEmptyNode(host string, port int) (*plan.Node, error) {
	n, view, err := m.openNode(host, port)
	if err != nil {
		return nil, err
	}
	if m.durable {
		return nil, errDurable
	}
	keys, err := m.do(n, "DBSIZE")
	if err != nil {
		return nil, err
	}
	if len(view) > 1 || keys.Int > 0 {
		notEmpty := failf("[ERR] Node %s is not empty. It knows other nodes (CLUSTER NODES lists them) or has keys "+
			"in database 0.", n.Addr())
		return nil, m.explainRefusal(n, notEmpty)
	}
	return n, nil
}

// showPlacement optimizes the replica assignment for anti-affinity and prints the planned layout.
func (m *Manager) showPlacement(p plan.Placement) {
	first := 0
	for i, n := range p.Masters {
		next := first + n.Slots.Len()
		fmt.Fprintf(m.Out, "Master[%d] -> Slots %d - %d\n", i, first, next-1)
		first = next
	}
	for i, f := range p.Assignments {
		if i == len(p.Assignments)-p.Extra {
			m.Out.WriteString("Adding extra replicas...\n")
		}
		fmt.Fprintf(m.Out, "Adding replica %s to %s\n", f.Replica.Addr(), f.Master.Addr())
	}
	before, after := plan.OptimizeAntiAffinity(m.nodes)
	if before != plan.NotColocated {
		m.logf(plan.Info, ">>> Trying to optimize slaves allocation for anti-affinity\n")
		switch after {
		case plan.NotColocated:
			m.logf(plan.Success, "[OK] Perfect anti-affinity obtained!\n")
		case plan.WithReplica:
			m.logf(plan.Warning, "[WARNING] Some slaves of the same master are in the same host\n")
		case plan.WithMaster:
			m.logf(plan.Warning, "[WARNING] Some slaves are in the same host as their master\n")
		}
	}
	for _, n := range m.nodes {
		if n.IsReplica() {
			fmt.Fprintf(m.Out, "S: %s %s\n   replicates %s\n", n.ID, n.Addr(), n.Master)
		} else {
			fmt.Fprintf(m.Out, "%s\n", describe(n, 0, ""))
		}
	}
}

// configure assigns the slots to the masters, and gives each node a distinct config epoch to avoid epoch collisions.
func (m *Manager) configure(masters []*plan.Node) error {
	for _, n := range masters {
		args := []string{"CLUSTER", "ADDSLOTS"}
		for slot := range n.Slots.All() {
			args = append(args, strconv.Itoa(slot))
		}
		if _, err := m.do(n, args...); err != nil {
			return err
		}
	}
	m.logf(plan.Info, ">>> Nodes configuration updated\n")
	m.logf(plan.Info, ">>> Assign a different config epoch to each node\n")
	for i, n := range m.nodes {
		// A node that already has an epoch rejects this command. That is harmless, so ignore error replies.
		if _, err := m.do(n, "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)); err != nil && errorReply(err) == "" {
			return err
		}
	}
	return nil
}

// join sends CLUSTER MEET with the first node's address to all other nodes, and waits until all nodes know each other.
func (m *Manager) join() error {
	m.logf(plan.Info, ">>> Sending CLUSTER MEET messages to join the cluster\n")
	for _, n := range m.nodes[1:] {
		if err := m.meet(n, m.nodes[0]); err != nil {
			return err
		}
	}
	return m.awaitJoin(nil)
}

// meet tells node n to join the given cluster member, using CLUSTER MEET.
func (m *Manager) meet(n, member *plan.Node) error {
	// CLUSTER MEET does not accept host names.
	ip, err := m.Resolve(member.Host)
	if err != nil {
		return stderrf("Invalid IP address or hostname specified: %s", member.Host)
	}
	args := []string{"CLUSTER", "MEET", ip.String(), strconv.Itoa(member.Port)}
	// Servers before Redis 4.0 do not accept a bus port argument, so send it only if it is not the default.
	if member.BusPort != 0 && member.BusPort != member.Port+10000 {
		args = append(args, strconv.Itoa(member.BusPort))
	}
	m.lastMeet = time.Now()
	_, err = m.do(n, args...)
	return err
}

// awaitJoin waits until all nodes know each other and agree on the slots. newcomer is the node being added to an
// existing cluster, and the wait for it is limited to two minutes. When a cluster is being created, newcomer is nil and
// there is no time limit, so that the user has time to open blocked bus ports.
func (m *Manager) awaitJoin(newcomer *plan.Node) error {
	const (
		// exceeds the minute for which nodes refuse to re-add a node that was just removed
		limit        = 2 * time.Minute
		pause        = 100 * time.Millisecond
		pollsPerDot  = 10
		pollsPerHint = 200
	)
	m.Out.WriteString("Waiting for the cluster to join\n")
	start := time.Now()
	for tries := 1; ; tries++ {
		if err := m.checkCanceled(); err != nil {
			return err
		}
		joined, err := m.allJoined()
		switch {
		case err != nil || joined:
		case newcomer != nil:
			err = m.introduce(m.nodes, newcomer)
		default:
			err = m.introduce(m.nodes[:1], m.nodes[1:]...)
		}
		if err != nil {
			return err
		}
		if joined {
			m.Out.WriteByte('\n')
			return nil
		}
		if newcomer != nil && time.Since(start) > limit {
			return failf("\n[ERR] Node %s is not known to all others after %v.", newcomer.Addr(), limit)
		}
		if tries%pollsPerDot == 0 {
			m.Out.WriteByte('.')
		}
		if tries%pollsPerHint == 0 {
			m.showMissing()
		}
		m.Out.Flush()
		time.Sleep(pause)
	}
}

// showMissing prints the nodes that other nodes cannot reach over the cluster bus.
func (m *Manager) showMissing() {
	reporters := make(map[string][]string) // maps each unreachable node to the nodes that cannot reach it
	var missing []string
	for _, n := range m.nodes {
		view, myself, err := m.view(n)
		if err != nil {
			continue
		}
		for _, listed := range view {
			if listed == myself || (listed.Linked && !listed.HasFlag("handshake")) {
				continue
			}
			port := fmt.Sprintf("The port %d of node %s", listed.BusPort, listed.Host)
			if !slices.Contains(missing, port) {
				missing = append(missing, port)
			}
			reporters[port] = append(reporters[port], n.Addr())
		}
	}
	if len(missing) == 0 {
		return
	}
	m.logf(plan.Error, "\nWarning: %d node(s) may be unreachable\n", len(missing))
	for _, port := range missing {
		m.logf(plan.Error, " - %s may be unreachable from:\n", port)
		for _, addr := range reporters[port] {
			m.logf(plan.Error, "   %s\n", addr)
		}
	}
	m.logf(plan.Error, "Check that the cluster bus ports are open (by default, the client port plus 10000).\n")
}
