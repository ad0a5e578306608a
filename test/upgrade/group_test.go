package upgrade

import (
	"strconv"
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

// The two releases cannot relay to each other. Before the switch to the new log format, a node can go back.
func TestProxyPorts(t *testing.T) {
	options := groupOptions(t)
	options.ClientPorts = true
	g := grouptest.Start(t, options)
	leader := g.AwaitHealthy(t)
	dial := func(n *grouptest.Node) *oracle.Client {
		conn, err := g.Dial(n.ProxyAddr)
		if err != nil {
			return nil
		}
		t.Cleanup(func() { conn.Close() })
		c := oracle.NewClient(conn)
		c.Send("AUTH", password)
		return c
	}
	login := func(n *grouptest.Node) (c *oracle.Client) {
		oracle.Eventually(t, "an open proxy port", func() bool {
			c = dial(n)
			return c != nil
		})
		oracle.Want(t, c.Next(), "OK")
		return c
	}
	c, followers := login(leader), g.Others(leader)
	for i, n := range followers {
		n.Upgrade(t, oracle.Ours(t))
		g.AwaitHealthy(t)
		oracle.Eventually(t, "a closed proxy port", func() bool { return dial(n) == nil })
		oracle.AwaitPart(t, n, "raft_ready:1", "INFO", "raft")
		oracle.Want(t, c, strconv.Itoa(i+1), "INCR", "n")
	}
	followers[0].Upgrade(t, previous.Server(t))
	g.AwaitHealthy(t)
	oracle.Want(t, login(followers[0]), "3", "INCR", "n")

	for _, n := range []*grouptest.Node{followers[0], leader} {
		n.Upgrade(t, oracle.Ours(t))
		g.AwaitHealthy(t)
	}
	oracle.AwaitPart(t, g, "raft_log_format:6", "INFO", "raft")
	for i, n := range g.Nodes {
		oracle.Want(t, login(n), strconv.Itoa(i+4), "INCR", "n")
	}
}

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
