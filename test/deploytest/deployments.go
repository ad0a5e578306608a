package deploytest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// failureTimeout is the time in milliseconds after which Sentinels and cluster nodes consider a silent node failed.
const failureTimeout = "2000"

// MasterName is the name under which the Sentinels know their master.
const MasterName = "main"

// A Shard is a master and its replicas. The first node is the original master.
type Shard []*Node

// StartShard starts a master with replicas, all with the given configuration, and waits until they have synchronized.
func StartShard(t testing.TB, replicas int, config ...string) Shard {
	t.Helper()
	s := Shard{StartNode(t, oracle.Ours(t), config...)}
	config = append(slices.Clone(config), "replicaof 127.0.0.1 "+s[0].Port)
	for range replicas {
		s = append(s, StartNode(t, oracle.Ours(t), config...))
	}
	s.AwaitMaster(t)
	return s
}

// AwaitMaster waits until one node is a master that all other running nodes follow, and returns it.
func (s Shard) AwaitMaster(t testing.TB) *Node {
	t.Helper()
	var master int
	oracle.Eventually(t, "one node is the master of all others", func() bool {
		master = slices.IndexFunc(s, func(n *Node) bool { return n.Info("role") == "master" })
		return master >= 0 && !slices.ContainsFunc(s, func(n *Node) bool {
			return n != s[master] && n.process != nil && !n.Follows(s[master])
		})
	})
	return s[master]
}

// StartSentinels starts three Sentinels that monitor the shard, and waits until they know all nodes and each other.
// config has further lines for their configuration files.
func (s Shard) StartSentinels(t testing.TB, bin oracle.Binary, config ...string) []*Node {
	t.Helper()
	bin.Args = []string{"--sentinel"}
	sentinels := make([]*Node, 3)
	config = append([]string{
		"sentinel monitor " + MasterName + " 127.0.0.1 " + s[0].Port + " 2",
		"sentinel down-after-milliseconds " + MasterName + " " + failureTimeout,
		"sentinel failover-timeout " + MasterName + " 5000",
	}, config...)
	for i := range sentinels {
		sentinels[i] = StartNode(t, bin, config...)
		sentinels[i].ShortenSentinelPeriods(t)
	}
	s.AwaitSentinels(t, sentinels, s[0])
	return sentinels
}

// ShortenSentinelPeriods saves time until the Sentinel restarts, and keeps a busy machine from putting it in TILT mode
// for half a minute.
func (n *Node) ShortenSentinelPeriods(t testing.TB) {
	t.Helper()
	n.Client(t).Must(t, strings.Fields("SENTINEL DEBUG info-period 1000 publish-period 500 tilt-period 1000")...)
}

// AwaitSentinels waits until the Sentinels know each other, and see that all other nodes follow master.
func (s Shard) AwaitSentinels(t testing.TB, sentinels []*Node, master *Node) {
	t.Helper()
	known := fmt.Sprintf("status=ok,address=%s,slaves=%d,sentinels=%d", master.Addr, len(s)-1, len(sentinels))
	for _, n := range sentinels {
		c := n.Client(t)
		oracle.Eventually(t, n.Addr+" reports "+known, func() bool {
			replicas := string(c.Must(t, "SENTINEL", "REPLICAS", MasterName).Raw)
			return strings.Contains(n.Info("master0"), known) && strings.Count(replicas, "\r\nok\r\n") == len(s)-1
		})
	}
}

// HashTag is a hash tag that belongs to the first shard of a cluster.
const HashTag = "{b}"

// StartCluster starts a cluster with three masters, all with the given configuration. Only the first has replicas.
func StartCluster(t testing.TB, replicas int, config ...string) []Shard {
	t.Helper()
	config = append([]string{"cluster-enabled yes", "cluster-node-timeout " + failureTimeout,
		"cluster-allow-replica-migration no"}, config...)
	var shards []Shard
	var masters []string
	for range 3 {
		n := StartNode(t, oracle.Ours(t), config...)
		shards = append(shards, Shard{n})
		masters = append(masters, n.Addr)
	}
	oracletest.FormCluster(t, masters, nil)
	first := shards[0][0]
	for range replicas {
		n := StartNode(t, oracle.Ours(t), config...)
		n.JoinAsReplica(t, first)
		shards[0] = append(shards[0], n)
	}
	AwaitGossip(t, shards, shards[0].AwaitMaster(t))
	return shards
}

// JoinAsReplica makes a new cluster node a replica of master.
func (n *Node) JoinAsReplica(t testing.TB, master *Node) {
	t.Helper()
	c := n.Client(t)
	c.Must(t, "CLUSTER", "MEET", "127.0.0.1", master.Port)
	awaitInClusterNodes(t, n, master.clusterID(t), 1)
	c.Must(t, "CLUSTER", "REPLICATE", master.clusterID(t))
}

// AwaitGossip waits until all nodes know each other, and that the other nodes of the first shard follow master.
func AwaitGossip(t testing.TB, shards []Shard, master *Node) {
	t.Helper()
	for _, n := range slices.Concat(shards...) {
		awaitInClusterNodes(t, n, "slave "+master.clusterID(t), len(shards[0])-1)
		awaitInClusterNodes(t, n, "master - ", len(shards))
	}
}

func (n *Node) clusterID(t testing.TB) string {
	t.Helper()
	return string(n.Client(t).Must(t, "CLUSTER", "MYID").Text)
}

// awaitInClusterNodes waits until text occurs at least count times in the node's reply to CLUSTER NODES.
func awaitInClusterNodes(t testing.TB, n *Node, text string, count int) {
	t.Helper()
	c := n.Client(t)
	oracle.Eventually(t, n.Addr+" knows of "+text, func() bool {
		return strings.Count(string(c.Must(t, "CLUSTER", "NODES").Text), text) >= count
	})
}
