package upgrade

import (
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/previous"
)

func groupOptions(t *testing.T) grouptest.Options {
	t.Helper()
	return grouptest.Options{
		Binary: previous.Server(t), Password: password, ElectionTimeout: grouptest.SteadyTimeout,
		Args: []string{"--raft-join-token", "the-join-token-of-the-upgrade-test"},
	}
}

// upgradeGroup upgrades one node at a time, and the leader last. It calls check after each.
func upgradeGroup(t *testing.T, g *grouptest.Group, check func()) {
	t.Helper()
	leader := g.AwaitHealthy(t)
	for _, n := range append(g.Others(leader), leader) {
		n.Upgrade(t, oracle.Ours(t))
		g.AwaitHealthy(t)
		check()
	}
}

// upgradeGroups upgrades one group after the other under a writer.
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
		upgradeGroup(t, g, func() { w.awaitProgress(t) })
	}
	w.finish(t)
	for _, g := range groups {
		g.AwaitSameDigest(t)
	}
}

func TestGroup(t *testing.T) { upgradeGroups(t, grouptest.Start(t, groupOptions(t))) }

// The previous release can keep a group in a format that this one does not write.
func TestGroupInLogFormat4(t *testing.T) {
	options := groupOptions(t)
	options.Args = append(options.Args, "--raft-max-log-format", "4")
	g := grouptest.Start(t, options)
	oracle.WantPart(t, g, "raft_log_format:4", "INFO", "raft")
	upgradeGroups(t, g)
	for _, n := range g.Nodes {
		oracle.WantPart(t, n, "raft_log_format:5", "INFO", "raft")
	}
}

// A shard reports another one that could misread the users that it passes on.
func TestDurableClusterInLogFormat4(t *testing.T) {
	options := groupOptions(t)
	options.Args = append(options.Args, "--raft-max-log-format", "4")
	cluster := grouptest.StartCluster(t, 2, options)
	first, second := cluster.Shards[0], cluster.Shards[1]
	upgradeGroup(t, first, func() {})
	oracle.AwaitPart(t, first, "'"+second.Name()+"' lacks log format 5", "RAFT", "STATUS")
	upgradeGroup(t, second, func() {})
	cluster.AwaitSettled(t)
	first.Must(t, "ACL", "SETUSER", "limited", "max-connections=2")
	oracle.AwaitPart(t, second, "max-connections=2", "ACL", "LIST")
}

func TestDurableCluster(t *testing.T) {
	cluster := grouptest.StartCluster(t, 2, groupOptions(t))
	upgradeGroups(t, cluster.Shards...)
	cluster.AwaitSettled(t)
}
