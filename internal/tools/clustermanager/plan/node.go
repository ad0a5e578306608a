package plan

import (
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/tools/remote"
)

// Node is a node of a cluster.
type Node struct {
	ID            string
	Host          string // "" if unknown
	AnnouncedHost string // the host at which other nodes reach this node, if it is not Host
	Port          int
	BusPort       int      // cluster bus port; 0 if unknown
	Flags         []string // flags from CLUSTER NODES, without "myself"
	Master        string   // a replica's master ID, or "-" if it has none; "" for a master
	Epoch         uint64   // config epoch
	Linked        bool     // the node that sent CLUSTER NODES has a bus connection to this node
	Slots         Slots

	// Migrating and Importing list the open slots in ascending order.
	Migrating, Importing []OpenSlot
}

// OpenSlot is a slot that is being migrated between two nodes.
type OpenSlot struct {
	Slot  int
	Other string // the ID of the other node
}

// Addr returns host:port.
func (n *Node) Addr() string { return fmt.Sprintf("%s:%d", n.Host, n.Port) }

// IsReplica reports whether the node is a replica.
func (n *Node) IsReplica() bool { return n.Master != "" }

// HasFlag reports whether the node has a flag.
func (n *Node) HasFlag(flag string) bool { return slices.Contains(n.Flags, flag) }

// openPeer looks up a slot in a list of open slots, and returns the ID of the other node in its migration.
func openPeer(open []OpenSlot, slot int) (other string, found bool) {
	i := slices.IndexFunc(open, func(o OpenSlot) bool { return o.Slot == slot })
	if i < 0 {
		return "", false
	}
	return open[i].Other, true
}

// ErrReply is returned for a malformed CLUSTER NODES reply.
var ErrReply = errors.New("invalid CLUSTER NODES reply")

// Parse parses a CLUSTER NODES reply. It returns all nodes, and separately the node that sent the reply.
func Parse(reply string) (nodes []*Node, myself *Node, err error) {
	lines, own, err := remote.ParseNodes(reply)
	if err != nil {
		return nil, nil, ErrReply
	}
	for _, line := range lines {
		nodes = append(nodes, newNode(line))
	}
	return nodes, nodes[slices.Index(lines, own)], nil
}

func newNode(line *remote.Node) *Node {
	n := &Node{ID: line.ID, Host: line.IP, Port: line.Port, BusPort: line.BusPort, Epoch: line.Epoch,
		Linked: line.Linked}
	if line.Is("slave") {
		n.Master = line.Master
	}
	n.Flags = slices.DeleteFunc(line.Flags, func(flag string) bool { return flag == "myself" })
	for _, r := range line.Slots {
		for slot := r[0]; slot <= r[1]; slot++ {
			n.Slots.Add(slot)
		}
	}
	for _, open := range line.Open {
		list := &n.Migrating
		if open.Importing {
			list = &n.Importing
		}
		*list = append(*list, OpenSlot{open.Slot, open.Other})
	}
	return n
}
