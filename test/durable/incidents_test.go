package durable

import (
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/grouptest/simulated"
	"vermilion/test/world"
)

// The tests in this file strike machines, disks and firewalls, which only a simulated world has.

// After a power failure, copies of the disks come up on other machines, in another order. This follows "Move a group to
// new addresses" in docs/operations/durability-operations.md.
func TestCopiedDisksOnNewMachines(t *testing.T) {
	simulate(t, func(t *testing.T, w *world.World) {
		old := simulated.Start(t, w, withPassword)
		old.Must(t, "SET", "payment", "acknowledged")
		powerOff(t, old.Nodes)

		moved := grouptest.New(t, simulated.In(w, withPassword))
		for i, j := range w.Rand.Perm(len(old.Nodes)) {
			simulated.Host(moved.Nodes[i]).RestoreDisk(simulated.Host(old.Nodes[j]).SnapshotDisk())
			moved.Nodes[i].Moved = true
		}
		first, second, last := moved.Nodes[0], moved.Nodes[1], moved.Nodes[2]
		first.Start(t)
		second.Start(t)
		wantValue(t, moved, "payment", "acknowledged") // a majority is enough
		last.Start(t)
		moved.AwaitSameDigest(t)
	})
}

// All machines of a cluster get new addresses at once, so that no shard knows where the others are. This follows "A
// shard is down" in docs/operations/durable-cluster.md.
func TestAllShardsMoveAtOnce(t *testing.T) {
	withCluster(t, 2, grouptest.Options{}, func(t *testing.T, c *grouptest.Cluster) {
		fill(t, c)
		first, second := c.Shards[0], c.Shards[1]
		powerOff(t, allNodes(c))
		for _, n := range allNodes(c) {
			n.ChangeAddress(t)
		}
		startAll(t, first)
		startAll(t, second)
		awaitLeaderProblem(t, first, "the shard 's2' is down")
		awaitLeaderProblem(t, second, "the shard 's1' is down")

		second.Must(t, first.Nodes[0].MeetCommand()...)
		c.AwaitSettled(t)
		wantFilled(t, c)
		awaitCheck(t, "", first.Nodes[0])
	})
}

// A firewall keeps a new group from the bus. Adding it fails and names the port, and works once that is open.
func TestNewShardBehindAFirewall(t *testing.T) {
	withCluster(t, 1, grouptest.Options{}, func(t *testing.T, c *grouptest.Cluster) {
		fill(t, c)
		member, added := c.Shards[0].Nodes[0], c.NewGroup(t)
		startAll(t, added)
		added.AwaitHealthy(t)
		cli := clusterCLI{dial: added.Dial}
		addNode := []string{"add-node", added.Nodes[0].Addr, member.Addr}

		c.Block(added, c.Shards[0])
		cli.wantAdvice(t, "dial tcp "+busAddress(member), addNode...)
		if shards := member.Info("raft_shards"); shards != "1" {
			t.Errorf("the cluster has %s shards", shards)
		}

		c.Heal()
		cli.must(t, addNode...)
		c.Shards = append(c.Shards, added)
		c.Move(t, added, 0, 1000)
		wantFilled(t, c)
	})
}
