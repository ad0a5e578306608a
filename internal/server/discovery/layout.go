package discovery

import (
	"crypto/sha1"
	"encoding/hex"

	"vermilion/internal/config"
	"vermilion/internal/layout"
)

// Layout describes the group as a cluster of one shard, whose master is the leader. The nodes have no bus port, because
// there is no cluster bus.
func (t *Topology) Layout() *layout.Layout {
	l := &layout.Layout{Down: t.Leader < 0}
	digest := sha1.Sum([]byte(t.Name)) // derived from the name, so that all nodes agree on it
	shard := layout.Shard{ID: hex.EncodeToString(digest[:])}
	for i, node := range t.Nodes {
		n := l.AddNode(layout.Attributes{
			Endpoint: layout.Endpoint{ID: node.ID, IP: node.Host, IPv6: node.Host, Port: node.Port, TLSPort: node.Port},
			Flags:    layout.Flags{Master: i == t.Leader, Replica: i != t.Leader, Failed: t.health(i) == failed},
			ShardID:  shard.ID, Epoch: t.Term,
		})
		if i == t.Self {
			l.Self = n
		}
		if n.Replica {
			shard.Nodes = append(shard.Nodes, n)
		}
	}
	var leader *layout.Node
	if t.Leader >= 0 {
		leader = l.Nodes[t.Leader]
		leader.Replicas = shard.Nodes
		for _, n := range leader.Replicas {
			n.MasterID = leader.ID
		}
		shard.Nodes = append([]*layout.Node{leader}, shard.Nodes...) // some clients take the first node for the master
	}
	l.Shards = []layout.Shard{shard}
	l.Assign(layout.Range{From: 0, To: layout.Slots - 1}, leader)
	return l
}

// clusterStatus adds to a new layout what only the CLUSTER replies show. The caller must hold the gate.
func (t *Topology) clusterStatus(cfg *config.Config) layout.Status {
	status := layout.Status{Layout: t.Layout(), Size: 1, CurrentEpoch: t.Term, MyEpoch: t.Term}
	tls := cfg.PeerPort() != cfg.Port
	for i, n := range status.Nodes {
		n.HasPort, n.HasTLSPort = !tls, tls
		activity := layout.Activity{Offset: t.Nodes[i].Offset, Connected: !n.Failed, Loading: t.health(i) == loading}
		status.Activity = append(status.Activity, activity)
	}
	return status
}
