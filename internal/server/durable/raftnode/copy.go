package raftnode

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"vermilion/internal/config"
	"vermilion/internal/persist/wal"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/durable/raftdir"
)

// With raft-copy, a node belongs to a copy of its group, for example for staging. The name is a part of each login on
// the bus, the original's addresses are disregarded (see package raftgroup), and the dataset has a history of its own.

// confirmsMove reports whether raft-move-to has the addresses of raft-nodes. The confirmation of an earlier move thus
// does not pass to a copy of the machine, which needs other addresses.
func confirmsMove(cfg *config.Config) bool {
	return sameAddresses(cfg.RaftMoveTo, cfg.RaftNodes)
}

func (g *Group) configuredAddresses() []string { return slices.Concat(g.seeds, g.standbySeeds) }

// checkPlace makes sure that a disk at new addresses has been declared either a copy or moved. It must be called before
// the node uses its log. An error leaves the files unchanged.
func (g *Group) checkPlace(self *raftdir.Identity, log *wal.Log) error {
	last, err := raftgroup.LastMembership(log)
	switch {
	case err != nil:
		return fmt.Errorf("reading the Raft log in %s: %w", g.dir.Path, err)
	case self.Copy != g.cfg.RaftCopy:
		return g.recordCopy(self, slices.Concat(last.Addresses, last.Standbys))
	case g.cfg.RaftCluster != "" && len(last.Standbys) != 0 && last.Copy == self.Copy:
		return fmt.Errorf("%w. Start without raft-cluster, and use RAFT REMOVE first", config.ErrStandbyOfShard)
	case g.mayMove:
		return nil
	}
	return last.CheckMove(self.ID, self.Copy, g.configuredAddresses())
}

// recordCopy makes a node's identity agree with a new raft-copy. The addresses are those in its log.
func (g *Group) recordCopy(self *raftdir.Identity, addresses []string) error {
	name := g.cfg.RaftCopy
	if name == "" && len(addresses) != 0 {
		return fmt.Errorf("%s belongs to a copy of the group; start it with 'raft-copy %s'. To make this node a "+
			"member of the original instead, move that directory away", g.dir.Path, self.Copy)
	}
	for _, address := range addresses {
		if slices.Contains(g.configuredAddresses(), address) {
			return fmt.Errorf("'raft-copy %s' would make a new copy of the group in %s, but raft-nodes or "+
				"raft-standby-nodes has %s, which is an address of that group. Give the copy addresses of its own. "+
				"If this node is not meant to be a new copy, undo the change of raft-copy; its files are unchanged",
				name, g.dir.Path, address)
		}
	}
	self.Copy = name
	return g.dir.WriteIdentity(*self)
}

// historyOfCopy returns the history of the dataset, given that of the log and raft-copy. Replicas and backups thus take
// a copy for another dataset, and a copied shard counts as recovered. All nodes of a copy derive the same history.
func historyOfCopy(history, name string) string {
	if name == "" {
		return history
	}
	sum := sha256.Sum256([]byte(history + " copy " + name))
	return hex.EncodeToString(sum[:])[:replication.IDLen]
}
