package rollback

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/protocol/gossip"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// The tests in this file are about how a cluster or the Sentinels replace a master that yields.

// lastKey is the write that loseWrite makes the master lose.
const lastKey = hashTag + "last"

// loseWrite kills the first server when its file lacks lastKey, which the given number of replicas have.
func loseWrite(t *testing.T, set *replicated.Set, replicas int) (master *world.Node) {
	t.Helper()
	master = set.Servers[0]
	master.Want("OK", "SAVE")
	write(t, master, lastKey, replicas)
	time.Sleep(recordDelay)
	master.Kill()
	return master
}

// makeYield restarts the first server without lastKey, and returns it once it yields.
func makeYield(t *testing.T, w *world.World, set *replicated.Set) (master *world.Node) {
	t.Helper()
	master = loseWrite(t, set, len(set.Servers)-1)
	master.Start()
	awaitYielding(w, master)
	return master
}

func awaitYielding(w *world.World, master *world.Node) {
	w.Await("the master yields", func() bool { return master.Info("repl_rollback_state") == "yielding" })
}

// awaitWrites returns the first of the servers that accepts a write, which must happen within a limit.
func awaitWrites(t *testing.T, limit time.Duration, servers ...*world.Node) *world.Node {
	t.Helper()
	for began := time.Now(); time.Since(began) < limit; time.Sleep(100 * time.Millisecond) {
		for _, n := range servers {
			if reply, _ := n.Do("SET", hashTag+"probe", "1"); reply.Is("OK") {
				return n
			}
		}
	}
	t.Fatalf("none of %s has accepted a write within %v", servers, limit)
	return nil
}

// wantTakeover expects a replica to accept writes within a limit, and all servers to end up with lastKey.
func wantTakeover(t *testing.T, set *replicated.Set, limit time.Duration) (successor *world.Node) {
	t.Helper()
	successor = awaitWrites(t, limit, set.Servers[1:]...)
	if set.AwaitEqualData() != successor {
		t.Fatalf("%s has not remained the master", successor)
	}
	successor.Want("1", "EXISTS", lastKey)
	return successor
}

// withTwoReplicas is like deployments, with one more replica.
var withTwoReplicas = map[string]func(*testing.T, *world.World) *replicated.Set{
	"sentinel": func(t *testing.T, w *world.World) *replicated.Set { return startMonitored(t, w, 2) },
	"cluster":  func(t *testing.T, w *world.World) *replicated.Set { return startCluster(t, w, 2).shard },
}

// startMonitored starts a master with replicas, and three Sentinels with the given lines in their files.
func startMonitored(t *testing.T, w *world.World, replicas int, sentinelConfig ...string) *replicated.Set {
	t.Helper()
	set := start(t, w, replicas)
	set.StartSentinels(3, sentinelConfig...)
	return set
}

func downAfter(d time.Duration) string {
	return fmt.Sprintf("sentinel down-after-milliseconds %s %d", replicated.MasterName, d.Milliseconds())
}

// The replica with the most data takes over, and long before a silent master would count as failed.
func TestYieldToBestReplica(t *testing.T) {
	t.Parallel()
	for name, deploy := range withTwoReplicas {
		for best := 1; best <= 2; best++ {
			t.Run(fmt.Sprint(name, ", replica ", best), func(t *testing.T) {
				play(t, func(t *testing.T, w *world.World) {
					set := deploy(t, w)
					master, lagging := set.Servers[0], set.Servers[3-best]
					write(t, master, hashTag+"first", 2)
					w.Block(master, lagging)
					loseWrite(t, set, 1)
					w.Reset(master, lagging)
					w.Heal()
					master.Start()
					if wantTakeover(t, set, replication.FailoverTime) == lagging {
						t.Error("the replica that lacks a write has taken over")
					}
				})
			})
		}
	}
}

// With one or two shards, a majority needs the vote of the master that yields.
func TestYieldInSmallCluster(t *testing.T) {
	t.Parallel()
	for _, size := range []struct{ shards, replicas int }{{1, 1}, {1, 2}, {2, 1}, {2, 2}} {
		t.Run(fmt.Sprintf("%+v", size), func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := startShards(t, w, size.shards, size.replicas).shard
				makeYield(t, w, set)
				wantTakeover(t, set, 7*time.Second)
			})
		})
	}
}

// Replicas with the same data must not split the vote, because the master does not yield for long.
func TestYieldToEqualReplicas(t *testing.T) {
	t.Parallel()
	for seed := range campaign.Seeds(t, 20) {
		world.RunSeed(t, seed, func(t *testing.T, w *world.World) {
			set := startShards(t, w, 2, 3).shard
			makeYield(t, w, set)
			time.Sleep(3 * time.Second)
			if !slices.ContainsFunc(set.Servers[1:], func(n *world.Node) bool { return n.Info("role") == "master" }) {
				t.Error("no replica has been elected")
			}
		})
	}
}

func dropVotes(n *world.Node) {
	n.Want("OK", "DEBUG", "DROP-CLUSTER-PACKET-FILTER", strconv.Itoa(int(gossip.AuthAck)))
}

// The usual pause between two elections is longer than the master yields.
func TestYieldSurvivesLostElection(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := startCluster(t, w, 1).shard
		successor := set.Servers[1]
		dropVotes(successor)
		makeYield(t, w, set)
		time.Sleep(2 * time.Second)
		wantInfo(t, successor, "role", "slave")
		successor.Want("OK", "DEBUG", "DROP-CLUSTER-PACKET-FILTER", "-1")
		wantTakeover(t, set, 5*time.Second)
	})
}

// If no replica takes over, the master is marked as failed for as long as it yields, and hardly longer.
func TestYieldWithoutSuccessorInCluster(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		c := startCluster(t, w, 1)
		dropVotes(c.shard.Servers[1])
		master := makeYield(t, w, c.shard)
		time.Sleep(time.Second)
		for ; master.Info("repl_rollback_state") == "yielding"; time.Sleep(100 * time.Millisecond) {
			oracle.WantPart(t, c.others[0], "master,fail", "CLUSTER", "NODES")
		}
		time.Sleep(margin)
		for _, n := range w.Others() {
			oracle.WantPart(t, n, "cluster_state:ok", "CLUSTER", "INFO")
		}
		master.Want("0", "EXISTS", lastKey)
	})
}

// If no replica may be promoted, no attempt is used up, and the master resumes with its older data.
func TestYieldWithoutSuccessorUnderSentinel(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := startMonitored(t, w, 1)
		for _, n := range set.Sentinels { // the master would not yield to a replica that had priority 0 already
			w.Block(n, set.Servers[0])
		}
		master := makeYield(t, w, set)
		set.Servers[1].Want("OK", "CONFIG", "SET", "replica-priority", "0")
		w.Heal()
		set.Sentinels[0].AwaitLog("+yielding")
		awaitWrites(t, replication.FailoverTime+margin, master)
		if set.AwaitEqualData() != master || w.CountLogged("+elected-leader") != 0 {
			t.Error("the Sentinels have begun a failover")
		}
	})
}

// A replica that hangs is marked down only after down-after-milliseconds, which may be longer than the master yields.
func TestYieldWithHangingReplica(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := startMonitored(t, w, 2, downAfter(3*time.Minute))
		master := loseWrite(t, set, 2)
		set.Servers[2].Pause()
		master.Start()
		awaitYielding(w, master)
		awaitWrites(t, 10*time.Second, set.Servers[1]).Want("1", "EXISTS", lastKey)
	})
}

// awaitSelection returns when a Sentinel has selected a replica, and before it has promoted it.
func awaitSelection(t *testing.T, set *replicated.Set) (leader, selected *world.Node) {
	t.Helper()
	for began := time.Now(); time.Since(began) < world.Patience; time.Sleep(10 * time.Millisecond) {
		for _, leader := range set.Sentinels {
			for _, n := range set.Servers {
				if strings.Contains(leader.Log(), "+selected-slave slave "+n.Addr()) {
					wantInfo(t, n, "role", "slave")
					return leader, n
				}
			}
		}
	}
	t.Fatal("no replica has been selected")
	return nil, nil
}

// Once the master has given up and accepts writes, a leader that was delayed must not promote its replica.
func TestNoPromotionAfterMasterResumes(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := startMonitored(t, w, 1)
		master := loseWrite(t, set, 1)
		master.Start()
		leader, selected := awaitSelection(t, set)
		w.Block(leader, selected)
		w.Reset(leader, selected)
		awaitWrites(t, 2*replication.FailoverTime, master)
		time.Sleep(2 * time.Second)
		w.Heal()
		time.Sleep(time.Minute)
		if set.AwaitMaster() != master {
			t.Error("the replica has been promoted")
		}
	})
}
