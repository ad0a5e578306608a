package discovery

import (
	"crypto/sha1"
	"encoding/hex"

	"vermilion/internal/config"
	"vermilion/internal/layout"
)

// clusterStatus describes the group as a cluster of one shard, whose master is the leader. The nodes have no bus port,
// because there is no cluster bus. The caller must hold the gate.
func (t *Topology) clusterStatus(cfg *config.Config) layout.Status {
	l := &layout.Layout{Down: t.Leader < 0}
	status := layout.Status{Layout: l, Size: 1, CurrentEpoch: t.Term, MyEpoch: t.Term}
	digest := sha1.Sum([]byte(t.Name)) // derived from the name, so that all nodes agree on it
	shard := layout.Shard{ID: hex.EncodeToString(digest[:])}
	tls := cfg.PeerPort() != cfg.Port
	for i, node := range t.Nodes {
		n := l.AddNode(layout.Attributes{
			Endpoint: layout.Endpoint{
				ID: node.ID, IP: node.Host, IPv6: node.Host,
				Port: node.Port, TLSPort: node.Port, HasPort: !tls, HasTLSPort: tls,
			},
			Flags:   layout.Flags{Master: i == t.Leader, Replica: i != t.Leader, Failed: t.health(i) == failed},
			ShardID: shard.ID, Epoch: t.Term,
		})
		if i == t.Self {
			l.Self = n
		}
		if n.Replica {
			shard.Nodes = append(shard.Nodes, n)
		}
		activity := layout.Activity{Offset: node.Offset, Connected: !n.Failed, Loading: t.health(i) == loading}
		status.Activity = append(status.Activity, activity)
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
	return status
}
