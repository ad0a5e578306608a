package upgrade

import (
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

func groupOptions(t *testing.T) grouptest.Options {
	t.Helper()
	return grouptest.Options{
		Binary: previousServer(t), Password: password, ElectionTimeout: grouptest.SteadyTimeout,
		Args: []string{"--save", defaultSave, "--raft-join-token", "the-join-token-of-the-upgrade-test"},
	}
}

// upgradeGroups upgrades one node at a time under a writer, and the leader of each group last.
func upgradeGroups(t *testing.T, groups ...*grouptest.Group) {
	t.Helper()
	var addresses []string
	for _, g := range groups {
		for _, n := range g.Nodes {
			addresses = append(addresses, n.Addr)
		}
	}
	w := startWriter(t, addresses...)
	for _, g := range groups {
		leader := g.AwaitHealthy(t)
		for _, n := range append(g.Others(leader), leader) {
			n.Upgrade(t, oracle.Ours(t))
			g.AwaitHealthy(t)
			w.awaitProgress(t)
		}
	}
	w.finish(t)
	for _, g := range groups {
		g.AwaitSameDigest(t)
	}
}

func TestGroup(t *testing.T) { upgradeGroups(t, grouptest.Start(t, groupOptions(t))) }

func TestDurableCluster(t *testing.T) {
	cluster := grouptest.StartCluster(t, 2, groupOptions(t))
	upgradeGroups(t, cluster.Shards...)
	cluster.AwaitSettled(t)
}
