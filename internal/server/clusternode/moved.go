package clusternode

import "vermilion/internal/replication"

// A replica that has moved to another shard must not be elected with its former shard's data. Its files may hold that
// data even after it has synchronized, so nodes.conf records the lineage by which the data is recognized at startup.
//
// The callers of these methods must hold the gate and m.mu.

// recordShardChange marks the current dataset as that of another shard.
func (m *Node) recordShardChange() {
	ms := m.membership
	ms.replicaRole.MarkShardChanged()
	if lineage := ms.changes.Lineage(); lineage.Known() {
		m.state.SetFormerLineage(lineage.String())
	}
}

// hasFormerData reports whether the dataset has a common history with the one that recordShardChange has marked.
func (m *Node) hasFormerData() bool {
	former := m.state.FormerLineage()
	if former == "" {
		return false
	}
	return replication.ParseLineage(former).Compare(m.membership.changes.Lineage()) != replication.Unrelated
}

// clearAcceptedLineage removes the mark if the data has turned out to be this shard's, because the master has the same
// history or a command has promoted this node.
func (m *Node) clearAcceptedLineage() {
	ms := m.membership
	if m.hasFormerData() && (!ms.engine.IsReplica() || !ms.replicaRole.IsOutdated()) {
		m.state.SetFormerLineage("")
	}
}
