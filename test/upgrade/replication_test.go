package upgrade

import (
	"slices"
	"strings"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
	"vermilion/test/previous"
)

func startPrevious(t *testing.T, config ...string) *deploytest.Node {
	t.Helper()
	config = append([]string{"requirepass " + password, "masterauth " + password}, config...)
	return deploytest.StartNode(t, previous.Server(t), config...)
}

// startShard starts a master and two replicas, of which one has an append-only file.
func startShard(t *testing.T) deploytest.Shard {
	t.Helper()
	master := startPrevious(t)
	follow := "replicaof 127.0.0.1 " + master.Port
	shard := deploytest.Shard{master, startPrevious(t, follow), startPrevious(t, follow, "appendonly yes")}
	shard.AwaitMaster(t)
	return shard
}

func addresses(nodes []*deploytest.Node) (list []string) {
	for _, n := range nodes {
		list = append(list, n.Addr)
	}
	return list
}

// upgradeReplicas restarts the given replicas of a shard with the new version, one at a time.
func upgradeReplicas(t *testing.T, w *writer, shard deploytest.Shard, replicas ...*deploytest.Node) {
	t.Helper()
	for _, n := range replicas {
		n.Upgrade(t, oracle.Ours(t))
		if shard.AwaitMaster(t) == n {
			t.Fatalf("the replica %s has become the master", n.Addr)
		}
		w.awaitProgress(t)
	}
}

// awaitSameData waits until the replicas of a shard have the data of their master.
func awaitSameData(t *testing.T, shard deploytest.Shard) {
	t.Helper()
	want := shard.AwaitMaster(t).Client(t).Must(t, "DEBUG", "DIGEST").String()
	for _, n := range shard {
		c := n.Client(t)
		oracle.Eventually(t, n.Addr+" has the data of its master", func() bool {
			return c.Must(t, "DEBUG", "DIGEST").String() == want
		})
	}
}

func TestReplication(t *testing.T) {
	shard := startShard(t)
	old, successor, other := shard[0], shard[1], shard[2]
	w := startWriter(t, addresses(shard)...)
	upgradeReplicas(t, w, shard, successor, other)

	old.Client(t).Must(t, "FAILOVER", "TO", "127.0.0.1", successor.Port)
	oracle.Eventually(t, "the old master follows its successor", func() bool { return old.Follows(successor) })
	other.Client(t).Must(t, "REPLICAOF", "127.0.0.1", successor.Port)
	for _, n := range shard {
		n.Client(t).Must(t, "CONFIG", "REWRITE")
	}
	w.awaitProgress(t)

	upgradeReplicas(t, w, shard, old)
	w.finish(t)
	awaitSameData(t, shard)
}

func TestSentinel(t *testing.T) {
	shard := startShard(t)
	old := shard[0]
	// A slow machine must not cause a failover, which may lose writes.
	sentinels := shard.StartSentinels(t, previous.Server(t), "requirepass "+password,
		"sentinel auth-pass "+deploytest.MasterName+" "+password,
		"sentinel down-after-milliseconds "+deploytest.MasterName+" 60000",
		"sentinel failover-timeout "+deploytest.MasterName+" 60000")
	w := startWriter(t, addresses(shard)...)
	for _, s := range sentinels {
		s.Upgrade(t, oracle.Ours(t))
		s.ShortenSentinelPeriods(t)
		shard.AwaitSentinels(t, sentinels, old)
	}
	upgradeReplicas(t, w, shard, shard[1:]...)
	shard.AwaitSentinels(t, sentinels, old)

	c := sentinels[0].Client(t)
	c.AwaitAccepted(t, "^NOGOODSLAVE", "SENTINEL", "FAILOVER", deploytest.MasterName, "COORDINATED")
	oracle.Eventually(t, "the old master is a replica", func() bool { return old.Info("role") == "slave" })
	shard.AwaitSentinels(t, sentinels, shard.AwaitMaster(t))
	w.awaitProgress(t)

	upgradeReplicas(t, w, shard, old)
	w.finish(t)
	awaitSameData(t, shard)
}

func TestCluster(t *testing.T) {
	var shards []deploytest.Shard
	config := []string{"cluster-enabled yes", "cluster-node-timeout 60000", "cluster-allow-replica-migration no"}
	create := []string{"-a", password, "--cluster-yes", "--cluster", "create"}
	for range 3 {
		master := startPrevious(t, config...)
		shards, create = append(shards, deploytest.Shard{master}), append(create, master.Addr)
	}
	runTool(t, "redis-cli", create...)
	for i := range shards {
		replica := startPrevious(t, config...)
		replica.JoinAsReplica(t, shards[i][0])
		shards[i] = append(shards[i], replica)
		shards[i].AwaitMaster(t)
	}
	nodes := slices.Concat(shards...)
	awaitAgreement(t, nodes)
	w := startWriter(t, addresses(nodes)...)

	for _, shard := range shards {
		upgradeReplicas(t, w, shard, shard[1])
	}
	for _, shard := range shards {
		old, successor := shard[0], shard[1]
		awaitAgreement(t, nodes)
		successor.Client(t).Must(t, "CLUSTER", "FAILOVER")
		oracle.Eventually(t, "the old master follows its successor", func() bool { return old.Follows(successor) })
		w.awaitProgress(t)
		upgradeReplicas(t, w, shard, old)
	}
	awaitAgreement(t, nodes)
	w.finish(t)
	for _, shard := range shards {
		awaitSameData(t, shard)
	}
}

func awaitAgreement(t *testing.T, nodes []*deploytest.Node) {
	t.Helper()
	var clients []*oracle.Client
	for _, n := range nodes {
		clients = append(clients, n.Client(t))
	}
	oracle.AwaitSameClusterView(t, clients...)
	if view := string(clients[0].Must(t, "CLUSTER", "NODES").Text); strings.Count(view, " connected") != len(nodes) {
		t.Fatalf("not all nodes are connected:\n%s", view)
	}
}
