package smoke

import (
	"strings"
	"testing"
	"time"

	"vermilion/test/deploytest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// replicate writes a batch to a master, and waits until its only replica has it.
func (d *dataset) replicate(t *testing.T, master *deploytest.Node) {
	t.Helper()
	c := master.Client(t)
	d.write(t, c)
	c.Must(t, "WAIT", "1", "0")
}

func TestReplication(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Ours(t))
	var data dataset
	data.write(t, master.Client(t))
	replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port)
	deploytest.Shard{master, replica}.AwaitMaster(t)
	data.replicate(t, master)
	data.check(t, replica.Client(t))

	// A replica that restarts from its snapshot receives the rest from the backlog.
	replica.Client(t).Must(t, "SAVE")
	replica.Kill(t)
	data.write(t, master.Client(t))
	replica.Start(t)
	data.replicate(t, master)
	data.check(t, replica.Client(t))
	if full, partial := master.Info("sync_full"), master.Info("sync_partial_ok"); full != "1" || partial != "1" {
		t.Errorf("%s full and %s partial synchronizations, want one of each", full, partial)
	}
}

func TestSentinelFailover(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1)
	sentinel := shard.StartSentinels(t, oracle.Ours(t))[0]
	var data dataset
	data.replicate(t, shard[0])
	shard[0].Kill(t)
	oracle.Eventually(t, "Sentinel names the replica as the master", func() bool {
		return strings.Contains(sentinel.Info("master0"), "address="+shard[1].Addr)
	})
	c := shard[1].Client(t)
	data.check(t, c)
	data.write(t, c)
}

func TestClusterFailover(t *testing.T) {
	t.Parallel()
	shards := deploytest.StartCluster(t, 1)
	old, successor := shards[0][0], shards[0][1]
	var data dataset
	data.replicate(t, old)
	old.Kill(t)
	for _, n := range []*deploytest.Node{successor, shards[1][0], shards[2][0]} {
		oracle.Eventually(t, n.Addr+" knows that the replica serves the slots", func() bool {
			reply, err := n.Do("GET", deploytest.HashTag)
			return err == nil && (reply.Null || strings.HasSuffix(string(reply.Text), successor.Addr))
		})
	}
	data.check(t, successor.Client(t))
	old.Start(t)
	data.replicate(t, successor)
}

func TestGroupFailover(t *testing.T) {
	t.Parallel()
	// The timeout is long enough that a busy machine causes no further elections.
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: 2 * time.Second})
	old := g.AwaitHealthy(t)
	var data dataset
	data.write(t, old.Client(t))
	old.Kill(t)
	c := g.AwaitLeader(t).Client(t)
	data.check(t, c)
	data.write(t, c)

	// The old leader lacks the second batch, which must survive a crash of all nodes.
	for _, n := range g.Others(old) {
		n.Kill(t)
	}
	for _, n := range g.Nodes {
		n.Start(t)
	}
	data.check(t, g.AwaitHealthy(t).Client(t))
	g.AwaitSameDigest(t)
}
