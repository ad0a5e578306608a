package plan

import (
	"slices"
	"strings"

	"vermilion/internal/base/crc"
)

// Signature returns a canonical string of the slot owners in one node's view. Nodes agree if their signatures are
// equal.
func Signature(view []*Node) string {
	var owners []string
	for _, n := range view {
		if slots := n.Slots.String(); slots != "" {
			owners = append(owners, n.ID+":"+slots)
		}
	}
	slices.Sort(owners)
	return strings.Join(owners, "|")
}

// Knows reports whether a node's view of the cluster contains all the given nodes, with their handshakes completed.
func Knows(view, nodes []*Node) bool {
	met := make(map[string]bool)
	for _, n := range view {
		met[n.ID] = !n.HasFlag("handshake")
	}
	return !slices.ContainsFunc(nodes, func(n *Node) bool { return !met[n.ID] })
}

// Open returns the slots that are in migrating or importing state on any node, in ascending order.
func Open(nodes []*Node) (slots []int) {
	for _, n := range nodes {
		for _, open := range slices.Concat(n.Migrating, n.Importing) {
			slots = append(slots, open.Slot)
		}
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// Uncovered returns the slots that belong to no node.
func Uncovered(nodes []*Node) (slots Slots) {
	for slot := range crc.Slots {
		if !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Slots.Has(slot) }) {
			slots.Add(slot)
		}
	}
	return slots
}

// Masters returns the nodes that are not replicas.
func Masters(nodes []*Node) (masters []*Node) {
	for _, n := range nodes {
		if !n.IsReplica() {
			masters = append(masters, n)
		}
	}
	return masters
}

// Replicas counts the replicas of master.
func Replicas(nodes []*Node, master *Node) (count int) {
	for _, n := range nodes {
		if n.Master == master.ID {
			count++
		}
	}
	return count
}

// FewestReplicas returns the first master with the fewest replicas, or nil if there is no master.
func FewestReplicas(nodes []*Node) (fewest *Node) {
	minCount := 0
	for _, n := range Masters(nodes) {
		if count := Replicas(nodes, n); fewest == nil || count < minCount {
			fewest, minCount = n, count
		}
	}
	return fewest
}

// ByID returns the node with the given ID, ignoring case, or nil.
func ByID(nodes []*Node, id string) *Node {
	return find(nodes, func(n *Node) bool { return strings.EqualFold(n.ID, id) })
}

// ByPrefix returns the first node whose ID starts with prefix, ignoring case, or nil.
func ByPrefix(nodes []*Node, prefix string) *Node {
	prefix = strings.ToLower(prefix)
	return find(nodes, func(n *Node) bool { return strings.HasPrefix(n.ID, prefix) })
}

func find(nodes []*Node, pred func(*Node) bool) *Node {
	if i := slices.IndexFunc(nodes, pred); i >= 0 {
		return nodes[i]
	}
	return nil
}
