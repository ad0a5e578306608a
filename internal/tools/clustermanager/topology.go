package clustermanager

import (
	"bufio"
	"fmt"
	"io"
	"maps"

	"vermilion/internal/tools/clustermanager/plan"
)

// A topology is a fingerprint of the state that a plan depends on. It maps the ID of each node that has answered to
// what the node says about itself. What it believes about others is left out, because that changes with gossip.
type topology map[string]string

func (t topology) add(n *plan.Node) {
	t[n.ID] = fmt.Sprintln(n.Master, n.Slots.String(), n.Migrating, n.Importing)
}

// awaitApproval asks the user to accept a plan. It fails if the user declines, or if the plan has become stale.
func (m *Manager) awaitApproval(ask func() (accepted bool, err error)) error {
	accepted, err := ask()
	if err != nil {
		return err
	}
	if !accepted {
		return errReported
	}
	return m.checkTopology()
}

// checkTopology fails if the topology has changed since m.nodes was loaded, which may be minutes ago if the user has
// been prompted. For example, a slot that had no owner may have been assigned to a master. Giving that slot to another
// master, as planned, would make the first master delete the slot's keys.
func (m *Manager) checkTopology() error {
	current, err := m.loadCurrent()
	if err != nil {
		return err
	}
	defer current.closeConns()
	if !maps.Equal(current.topology, m.topology) {
		return failf("The cluster has changed since the plan was made, so the plan was not applied. Create a new plan.")
	}
	// Continue on the new connections, because a node may have closed the idle one.
	for _, n := range m.nodes {
		if same := plan.ByID(current.nodes, n.ID); same != nil {
			m.conns[n], current.conns[same] = current.conns[same], m.conns[n]
		}
	}
	return nil
}

// reload replaces m.nodes with the current nodes, which invalidates all plans. Each kind of repair starts with it,
// because the previous one may have changed the cluster, failed halfway, or waited for the user.
func (m *Manager) reload() error {
	current, err := m.loadCurrent()
	if err != nil {
		return err
	}
	m.closeConns()
	m.nodes = current.nodes
	m.conns = current.conns
	m.topology = current.topology
	m.unreachable = current.unreachable
	m.replicas = current.replicas
	return nil
}

// loadCurrent loads the cluster into a new Manager, without output. It also dials the nodes that were unreachable.
func (m *Manager) loadCurrent() (*Manager, error) {
	current := &Manager{
		Out: bufio.NewWriter(io.Discard), Err: io.Discard,
		User: m.User, Pass: m.Pass, Dial: m.Dial,
		conns: make(map[*plan.Node]Conn),
	}
	if err := current.loadFrom(m.nodes[0].Host, m.nodes[0].Port); err != nil {
		current.closeConns()
		return nil, err
	}
	return current, nil
}

func (m *Manager) closeConns() {
	for _, c := range m.conns {
		c.Close()
	}
}
