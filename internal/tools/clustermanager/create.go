package clustermanager

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// create is the command: it makes a cluster of empty nodes.
func (m *Manager) create() error {
	for _, addr := range m.Args {
		host, port, _, ok := plan.ParseAddr(addr)
		if !ok {
			return asidef("Invalid address format: %s", addr)
		}
		n, err := m.enterEmpty(host, port)
		if err != nil {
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
	m.say(plan.Info, ">>> Performing hash slots allocation on %d nodes...\n", len(m.nodes))
	placed := plan.Place(m.nodes, replicas)
	m.showPlacement(placed)
	if !m.Yes && !m.confirm("Can I set the above configuration?") {
		return nil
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
	m.check(true) // it tells what it finds; the cluster was created
	return nil
}

// enterEmpty is enter for a node that is to join a cluster. It must not know other nodes nor have keys.
func (m *Manager) enterEmpty(host string, port int) (*plan.Node, error) {
	n, view, err := m.enter(host, port)
	if err != nil {
		return nil, err
	}
	keys, err := m.do(n, "DBSIZE")
	if err != nil {
		return nil, err
	}
	if len(view) > 1 || keys.Int > 0 {
		return nil, failf("[ERR] Node %s is not empty. It knows other nodes (CLUSTER NODES lists them) or has keys in database 0.", n.Addr())
	}
	return n, nil
}

func (m *Manager) showPlacement(p plan.Placement) {
	first := 0
	for i, n := range p.Masters {
		next := first + n.Slots.Len()
		fmt.Fprintf(m.Out, "Master[%d] -> Slots %d - %d\n", i, first, next-1)
		first = next
	}
	for i, f := range p.Follows {
		if i == len(p.Follows)-p.Extra {
			m.Out.WriteString("Adding extra replicas...\n")
		}
		fmt.Fprintf(m.Out, "Adding replica %s to %s\n", f.Replica.Addr(), f.Master.Addr())
	}
	before, after := plan.Separate(m.nodes)
	if before != plan.Apart {
		m.say(plan.Info, ">>> Trying to optimize slaves allocation for anti-affinity\n")
		switch after {
		case plan.Apart:
			m.say(plan.Success, "[OK] Perfect anti-affinity obtained!\n")
		case plan.WithReplica:
			m.say(plan.Warning, "[WARNING] Some slaves of the same master are in the same host\n")
		case plan.WithMaster:
			m.say(plan.Warning, "[WARNING] Some slaves are in the same host as their master\n")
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

// configure gives the masters their slots, and each node an epoch of its own, so that none has to win one later.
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
	m.say(plan.Info, ">>> Nodes configuration updated\n")
	m.say(plan.Info, ">>> Assign a different config epoch to each node\n")
	for i, n := range m.nodes {
		// Refused if the node has an epoch already, and then it has one.
		if _, err := m.do(n, "CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(i+1)); err != nil && refusal(err) == "" {
			return err
		}
	}
	return nil
}

// join makes all nodes meet the first one, and waits until they all know each other.
func (m *Manager) join() error {
	m.say(plan.Info, ">>> Sending CLUSTER MEET messages to join the cluster\n")
	for _, n := range m.nodes[1:] {
		if err := m.meet(n, m.nodes[0]); err != nil {
			return err
		}
	}
	return m.awaitJoin(nil)
}

// meet introduces a node to a member of the cluster.
func (m *Manager) meet(n, member *plan.Node) error {
	// CLUSTER MEET takes no names.
	ip, err := m.Resolve(member.Host)
	if err != nil {
		return asidef("Invalid IP address or hostname specified: %s", member.Host)
	}
	args := []string{"CLUSTER", "MEET", ip.String(), strconv.Itoa(member.Port)}
	if member.BusPort != 0 && member.BusPort != member.Port+10000 { // servers before 4.0 know no other one
		args = append(args, strconv.Itoa(member.BusPort))
	}
	m.introduced = time.Now()
	_, err = m.do(n, args...)
	return err
}

// awaitJoin waits until all nodes know each other and agree on the slots. They have all the time that it takes to open
// their bus ports, but for a single newcomer, which may be nil.
func (m *Manager) awaitJoin(newcomer *plan.Node) error {
	const (
		limit   = 2 * time.Minute // a node that was just removed is refused for a minute
		pause   = 100 * time.Millisecond
		perDot  = 10
		perHint = 200
	)
	m.Out.WriteString("Waiting for the cluster to join\n")
	start := time.Now()
	for tries := 1; ; tries++ {
		if err := m.next(); err != nil {
			return err
		}
		joined, err := m.joined()
		if err == nil && !joined && newcomer != nil {
			err = m.introduce(newcomer)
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
		if tries%perDot == 0 {
			m.Out.WriteByte('.')
		}
		if tries%perHint == 0 {
			m.showMissing()
		}
		m.Out.Flush()
		time.Sleep(pause)
	}
}

// showMissing tells which nodes others have no connection to.
func (m *Manager) showMissing() {
	from := make(map[string][]string) // by address: the nodes that cannot reach it
	var missing []string
	for _, n := range m.nodes {
		view, myself, err := m.view(n)
		if err != nil {
			continue
		}
		for _, seen := range view {
			if seen == myself || seen.Linked && !seen.Is("handshake") {
				continue
			}
			at := fmt.Sprintf("The port %d of node %s", seen.BusPort, seen.Host)
			if !slices.Contains(missing, at) {
				missing = append(missing, at)
			}
			from[at] = append(from[at], n.Addr())
		}
	}
	if len(missing) == 0 {
		return
	}
	m.say(plan.Error, "\nWarning: %d node(s) may be unreachable\n", len(missing))
	for _, at := range missing {
		m.say(plan.Error, " - %s may be unreachable from:\n", at)
		for _, addr := range from[at] {
			m.say(plan.Error, "   %s\n", addr)
		}
	}
	m.say(plan.Error, "Nodes talk to each other on their bus ports, by default 10000 above the ports for clients.\n")
}
