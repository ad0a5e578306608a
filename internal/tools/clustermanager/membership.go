package clustermanager

import (
	"fmt"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// addNode implements the add-node subcommand. An empty node joins as a master without slots, or as a replica.
func (m *Manager) addNode() error {
	host, port, err := parseAddress(m.Args[:1])
	if err != nil {
		return err
	}
	member, memberPort, err := parseAddress(m.Args[1:])
	if err != nil {
		return err
	}
	m.logf(plan.Info, ">>> Adding node %s:%d to cluster %s:%d\n", host, port, member, memberPort)
	if err := m.loadFrom(member, memberPort); err != nil {
		return err
	}
	if m.durable {
		return m.addShard()
	}
	if err := m.check(true); err != nil {
		return err
	}
	master, err := m.masterForNew()
	if err != nil {
		return err
	}
	n, err := m.openEmptyNode(host, port)
	if err != nil {
		return err
	}
	joining := Change{Text: "joins as a master without slots", From: n.Addr()}
	if master != nil {
		joining = Change{Text: "joins as a replica of", From: n.Addr(), To: master.Addr()}
	}
	if err := m.reviewChanges(joining); err != nil {
		return err
	}
	if master == nil { // only a new master needs a copy of the function libraries; a replica gets them from its master
		if err := m.copyFunctions(n); err != nil {
			return err
		}
	}
	m.logf(plan.Info, ">>> Send CLUSTER MEET to node %s to make it join the cluster.\n", n.Addr())
	if err := m.meet(n, m.nodes[0]); err != nil {
		return err
	}
	m.nodes = append(m.nodes, n)
	if master == nil && m.Watcher == nil {
		// Wait briefly until all nodes know the new master, because a master refuses to migrate slots to an unknown
		// node. A run with a Watcher uses awaitJoin instead, which also reports unreachable nodes and can be canceled.
		m.poll(20*time.Second, func() bool {
			joined, err := m.allJoined()
			return joined || err != nil || m.introduce(m.nodes, n) != nil
		})
	} else if err := m.awaitJoin(n); err != nil {
		return err
	}
	if master != nil {
		m.logf(plan.Info, ">>> Configure node as replica of %s.\n", master.Addr())
		if _, err := m.do(n, "CLUSTER", "REPLICATE", master.ID); err != nil {
			return err
		}
	}
	m.logf(plan.Success, "[OK] New node added correctly.\n")
	return nil
}

// introduce sends CLUSTER MEET with a newcomer's address to each member that does not know it yet. A member with a
// password refuses a newcomer that cannot prove it, such as a Redis node. Nodes also ignore gossip about a node that
// has been removed from their cluster recently.
func (m *Manager) introduce(members []*plan.Node, newcomers ...*plan.Node) error {
	const meetInterval = 2 * time.Second
	if time.Since(m.lastMeet) < meetInterval {
		return nil
	}
	m.lastMeet = time.Now()
	for _, n := range members {
		view, _, err := m.view(n)
		if err != nil {
			return err
		}
		for _, newcomer := range newcomers {
			if plan.ByID(view, newcomer.ID) != nil {
				continue
			}
			if err := m.meet(n, newcomer); err != nil {
				return err
			}
		}
	}
	return nil
}

var errNoMaster = failf("[ERR] The cluster has no other master that can be reached.")

// masterForNew returns the master for the new node, or nil if the new node will be a master.
func (m *Manager) masterForNew() (*plan.Node, error) {
	if !m.AsReplica {
		return nil, nil
	}
	if m.MasterID != "" {
		master := plan.ByID(m.nodes, m.MasterID)
		if master == nil {
			return nil, failf("[ERR] No such master ID %s", m.MasterID)
		}
		return master, nil
	}
	master := plan.FewestReplicas(m.nodes)
	if master == nil {
		return nil, errNoMaster
	}
	fmt.Fprintf(m.Out, "Automatically selected master %s\n", master.Addr())
	return master, nil
}

// copyFunctions copies the cluster's function libraries to a new master.
func (m *Manager) copyFunctions(n *plan.Node) error {
	m.logf(plan.Info, ">>> Getting functions from cluster\n")
	dump, err := m.do(m.nodes[0], "FUNCTION", "DUMP")
	if errorReply(err) != "" { // servers before Redis 7.0 have no functions
		m.logf(plan.Info, ">>> Failed retrieving Functions from the cluster, skip this step (error = '%s')\n",
			errorReply(err))
		return nil
	} else if err != nil {
		return err
	}
	m.logf(plan.Info, ">>> Send FUNCTION LIST to %s to verify there is no functions in it\n", n.Addr())
	list, err := m.do(n, "FUNCTION", "LIST")
	if err != nil {
		return err
	}
	if len(list.Elems) > 0 {
		return failf(">>> New node already contains functions and can not be added to the cluster. Use FUNCTION " +
			"FLUSH and try again.")
	}
	m.logf(plan.Info, ">>> Send FUNCTION RESTORE to %s\n", n.Addr())
	_, err = m.do(n, "FUNCTION", "RESTORE", dump.Str)
	return err
}

// delNode implements the del-node subcommand. It removes a node without slots from the cluster and resets the node.
func (m *Manager) delNode() error {
	host, port, err := parseAddress(m.Args[:1])
	if err != nil {
		return err
	}
	id := m.Args[1]
	m.logf(plan.Info, ">>> Removing node %s from cluster %s:%d\n", id, host, port)
	if err := m.loadFrom(host, port); err != nil {
		return err
	}
	removed := plan.ByID(m.nodes, id)
	if down := plan.ByID(m.unreachable, id); down != nil && m.durable {
		return m.explainDownShard(down)
	}
	if removed == nil {
		removed = m.leaderByShardID(id)
	}
	if removed == nil {
		return failf("[ERR] No such node ID %s", id)
	}
	if removed.Slots.Len() > 0 {
		return failf("[ERR] Node %s is not empty! Reshard data away and try again.", removed.Addr())
	}
	if m.durable {
		return m.removeShard(removed)
	}
	if err := m.reviewChanges(Change{Text: "leaves the cluster and is emptied", From: removed.Addr()}); err != nil {
		return err
	}
	m.logf(plan.Info, ">>> Sending CLUSTER FORGET messages to the cluster...\n")
	var others []*plan.Node
	for _, n := range m.nodes {
		if n != removed {
			others = append(others, n)
		}
	}
	for _, n := range others {
		if n.Master == removed.ID {
			if err := m.reassignReplica(n, others); err != nil {
				return err
			}
		}
		if _, err := m.do(n, "CLUSTER", "FORGET", removed.ID); err != nil {
			return err
		}
	}
	m.logf(plan.Info, ">>> Sending CLUSTER RESET SOFT to the deleted node.\n")
	_, err = m.do(removed, "CLUSTER", "RESET", "SOFT")
	return err
}

// reassignReplica attaches a replica of the removed master to another master.
func (m *Manager) reassignReplica(replica *plan.Node, nodes []*plan.Node) error {
	master := plan.FewestReplicas(nodes)
	if master == nil {
		return errNoMaster
	}
	m.logf(plan.Info, ">>> %s as replica of %s\n", replica.Addr(), master.Addr())
	replica.Master = master.ID
	_, err := m.do(replica, "CLUSTER", "REPLICATE", master.ID)
	return err
}
