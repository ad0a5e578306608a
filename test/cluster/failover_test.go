package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/test/clustertest"
)

// A master that is cut off stops accepting writes about when its replica takes over. It loses the writes since the
// partition, which WAIT does not confirm, and none of its successor's.
func TestIsolatedMasterStepsDown(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		master, replica := c.Masters[0], c.Replicas[0]
		client := master.Client()
		client.Must(t, "SET", "b", "confirmed")
		client.Must(t, "WAIT", "1", "0")

		c.Isolate(master.Node)
		client.Must(t, "SET", "{b}lost", "1")
		if replicas, _ := client.Must(t, "WAIT", "1", "1000").Int(); replicas != 0 {
			t.Errorf("WAIT counts %d replicas across the partition", replicas)
		}
		time.Sleep(failoverLimit)
		if reply, _ := client.Do("SET", "b", "stale"); !strings.HasPrefix(string(reply.Text), "CLUSTERDOWN") {
			t.Errorf("the isolated master replies %s", reply)
		}
		replica.Want("confirmed", "GET", "b")
		replica.Must("SET", "b", "new")

		c.Heal()
		c.Await("the old master redirects", func() bool {
			reply, _ := client.Do("SET", "b", "stale")
			if !reply.IsError() {
				t.Fatalf("the old master replies %s after the partition", reply)
			}
			return strings.HasPrefix(string(reply.Text), "MOVED")
		})
		c.Settle()
		replica.Want("new", "GET", "b")
		master.Want("1", "DBSIZE")
	})
}

// SHUTDOWN FAILOVER promotes the master's replica immediately. The client gets no reply, and its connection is closed.
func TestShutdownFailover(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		old, successor := c.Masters[0], c.Replicas[0]
		old.Must("SET", "{b}", "1")
		time.Sleep(2 * time.Second) // otherwise the shutdown first waits for the replica's periodic acknowledgment
		began := time.Now()
		if reply, err := old.Do("SHUTDOWN", "FAILOVER"); err == nil {
			t.Errorf("SHUTDOWN FAILOVER: %s", reply)
		}
		if code := old.AwaitExit(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		successor.AwaitInfo("role", "master")
		if took := time.Since(began); took > time.Second {
			t.Errorf("the failover has taken %v", took)
		}
		successor.Want("1", "GET", "{b}")
	})
}

// A master that returns with an empty disk is another node at the same address. Its replica must not copy it.
func TestEmptyMasterIsNotCopied(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		master, replica := c.Masters[0], c.Replicas[0]
		master.Run("SET b 1", "WAIT 1 0")
		master.Wipe()
		master.Start()
		replica.AwaitLog("WRONGNODE")
		replica.AwaitInfo("role", "master")
		replica.Want("1", "GET", "b")
	})
}

// A replica that has yet to reach its new master holds another shard's data, so its higher offset must not count.
func TestMovedReplicaIsNotElected(t *testing.T) {
	clustertest.Run(t, 3, 2, func(t *testing.T, c *clustertest.Cluster) {
		failing, busy := c.Masters[0], c.Masters[1]
		replica, moved := c.Replicas[0], c.Replicas[1]
		failing.Run("SET b kept", "WAIT 1 0")
		busy.Run(append(slices.Repeat([]string{"INCR c"}, 1000), "WAIT 1 0")...)
		moved.Run("CONFIG SET cluster-allow-replica-migration no")

		failing.Kill()
		moved.Run("CLUSTER REPLICATE " + failing.ID)
		c.Await("a replica is elected", func() bool {
			return replica.Info("role") == "master" || moved.Info("role") == "master"
		})
		if moved.Info("role") == "master" {
			t.Fatal("the replica with another shard's data was elected")
		}
		replica.Want("kept", "GET", "b")
	})
}

// The replica recognizes its former shard's data when it loads it from a file.
func TestMovedReplicaRestarts(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		former, second, unreachable, moved := c.Masters[0], c.Masters[1], c.Masters[2], c.Replicas[0]
		former.Run("SET b 1", "WAIT 1 0")
		moved.Run("CONFIG SET appendonly no repl-diskless-load swapdb cluster-allow-replica-migration no", "SAVE")
		moved.Run("CLUSTER REPLICATE " + second.ID) // leaves the file as it is
		second.Run("SET c 1", "WAIT 1 0")
		moved.Args = append(moved.Args, "--appendonly", "no")
		unreachable.Kill()
		moved.Run("CLUSTER REPLICATE " + unreachable.ID)
		moved.Kill()
		moved.Start()
		if got := moved.Info("replica_promotion_obstacle"); got != "outdated" {
			t.Errorf("the obstacle to a promotion is %q", got)
		}

		moved.Run("CLUSTER REPLICATE " + former.ID)
		c.Await("nodes.conf no longer marks the data", func() bool {
			return !strings.Contains(moved.ReadFile("nodes.conf"), former.Info("master_replid"))
		})
	})
}

// The target of a migration fails when it has accepted the slots, and only its replica knows that. The source must vote
// for that replica, although the replica claims slots that the source still owns under a higher epoch.
func TestSourceVotesForReplicaOfTarget(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		target, source, replica := c.Masters[0], c.Masters[2], c.Replicas[0]
		source.Run("SET a 1", "DEBUG SLOTMIGRATION PREVENT-FAILOVER 1",
			"CLUSTER MIGRATESLOTS SLOTSRANGE 15495 15495 NODE "+target.ID)
		time.Sleep(time.Second)
		c.Block(target.Node, c.Masters[1].Node)
		c.Block(target.Node, source.Node)
		source.Run("DEBUG SLOTMIGRATION PREVENT-FAILOVER 0")
		c.Await("the replica knows that its master has accepted the slot", func() bool {
			return len(replica.ViewOf(target).Slots) == 2
		})
		target.PowerOff()

		replica.AwaitInfo("role", "master")
		c.Settle()
		replica.Want("1", "GET", "a")
	})
}

// A master fails after it has taken a new epoch of which its replica has not heard. The other masters would deny their
// votes to a claim under the old epoch, so they must tell the replica.
func TestReplicaMissesLastEpoch(t *testing.T) {
	clustertest.Run(t, 3, 1, func(t *testing.T, c *clustertest.Cluster) {
		master, replica := c.Masters[0], c.Replicas[0]
		c.Block(master.Node, replica.Node)
		master.Must("CLUSTER", "BUMPEPOCH")
		for _, voter := range c.Masters {
			c.Await("the masters know the epoch", func() bool {
				return voter.ViewOf(master).Epoch == master.ViewOf(master).Epoch
			})
		}
		master.PowerOff()
		time.Sleep(failoverLimit)
		if replica.Info("role") != "master" {
			t.Error("the replica has not taken over")
		}
	})
}
