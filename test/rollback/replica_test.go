package rollback

import (
	"fmt"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/oracle"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// wantCopies expects one kept copy or none, on disk and in INFO, and returns the names.
func wantCopies(t *testing.T, n *world.Node, count int) []string {
	t.Helper()
	copies := n.Glob("dump.rdb.kept-*")
	if len(copies) != count {
		t.Fatalf("%s keeps %q, want %d copies", n, copies, count)
	}
	n.AwaitInfo("repl_kept_copies", strconv.Itoa(count))
	return copies
}

// openCopy starts a server on a kept copy of n.
func openCopy(w *world.World, n *world.Node, file string) *world.Node {
	viewer := w.NewNode("viewer of " + file)
	viewer.WriteFile("dump.rdb", n.ReadFile(file))
	viewer.Start()
	return viewer
}

func TestEveryLoadingPathKeepsACopy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ load, dualChannel string }{
		{"disabled", "no"}, {"on-empty-db", "yes"}, {"swapdb", "no"}, {"flushdb", "yes"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				master := startServer(w, "master")
				replica := startServer(w, "replica", replicated.ReplicaOf(master),
					"repl-diskless-load "+c.load, "repl-rdb-channel "+c.dualChannel)
				replicated.Of(t, w, master, replica).AwaitMaster()
				write(t, master, "old", 1)
				oracle.Want(t, master, "OK", "SAVE")
				write(t, master, "new", 1)
				master.Kill()
				master.Start()
				write(t, master, "later", 1)
				file := wantCopies(t, replica, 1)[0]
				oracle.Want(t, master, "2", "EXISTS", "old", "later")
				oracle.Want(t, openCopy(w, replica, file), "2", "EXISTS", "old", "new")
				replica.Remove(file)
				wantCopies(t, replica, 0)
			})
		})
	}
}

func TestCopyIsNotReplacedByOneThatLacksItsWrites(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		for _, key := range []string{"first", "last"} {
			write(t, master, key, 1)
			master.Kill()
			master.Start()
			master.AwaitInfo("sync_full", "1")
			set.AwaitMaster()
		}
		files := wantCopies(t, replica, 2)
		oracle.Want(t, openCopy(w, replica, files[0]), "1", "EXISTS", "first")
		oracle.Want(t, openCopy(w, replica, files[1]), "1", "EXISTS", "last")
	})
}

func TestReplicaWithoutDataIsNoCandidate(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master := startServer(w, "master", "repl-diskless-sync-delay 5")
		replica := startServer(w, "replica", replicated.ReplicaOf(master))
		time.Sleep(time.Second) // the master waits for repl-diskless-sync-delay
		wantInfo(t, replica, "slave_priority", "0")
		wantInfo(t, replica, "replica_promotion_obstacle", "no-data")
		replica.AwaitInfo("slave_priority", "100")
	})
}

// After a power failure that the master does not survive, the replica is promoted as soon as in Redis.
func TestSurvivorIsPromoted(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{0, time.Hour} {
		t.Run(outage.String(), func(t *testing.T) {
			play(t, func(t *testing.T, w *world.World) {
				set := start(t, w, 1, "appendonly yes", "appendfsync always")
				master, replica := set.Servers[0], set.Servers[1]
				set.StartSentinels(3)
				write(t, master, "k", 1)
				time.Sleep(time.Second)
				for _, n := range w.Others() {
					n.PowerOff()
				}
				time.Sleep(outage)
				for _, n := range w.Others(master) {
					n.Start()
				}
				time.Sleep(replicated.DownAfter + 2*margin)
				wantInfo(t, replica, "role", "master")
				oracle.Want(t, replica, "1", "EXISTS", "k")
			})
		})
	}
}

func TestEmptyReplicaIsPromotedOnlyByForce(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		master, replica := set.Servers[0], set.Servers[1]
		set.StartSentinels(3)
		master.Kill()
		replica.Kill()
		emptyDisk(replica)
		replica.Start()
		sentinel := set.Sentinels[0]
		sentinel.AwaitLog("it reports replica_promotion_obstacle:no-data")
		wantInfo(t, replica, "role", "slave")
		oracle.Want(t, sentinel, "OK", "SENTINEL", "FAILOVER", replicated.MasterName)
		set.AwaitFailover(master)
	})
}

func TestEmptyCacheIsPromoted(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		servers := startCluster(t, w, 1, noSaving, "cluster-replica-validity-factor 0").shard.Servers
		master, replica := servers[0], servers[1]
		master.Kill()
		replica.Stop()
		remove(replica, "dump.rdb")
		replica.Start()
		replica.AwaitInfo("role", "master")
	})
}

func TestOutdatedReplicaDoesNotDeposeMaster(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1, "appendonly yes", "appendfsync always")
		master, replica := set.Servers[0], set.Servers[1]
		imitateSentinel(t, replica)
		write(t, master, "old", 1)
		oracle.Want(t, replica, "OK", "CONFIG", "SET", "masterauth", "wrong")
		for i := range 3 {
			master.Kill()
			master.Start()
			write(t, master, fmt.Sprint("new", i), 0)
		}
		replica.Must("CONFIG", "SET", "masterauth", "")
		write(t, master, "last", 1)
		oracle.Want(t, replica, "5", "DBSIZE")
		wantCopies(t, replica, 0)
	})
}

// After a failover, a restart with the original arguments can make two servers replicas of each other.
func TestReplicasOfEachOtherCanBePromoted(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		write(t, set.Servers[0], "k", 1)
		for _, n := range set.Servers {
			oracle.Want(t, n, "OK", "SAVE")
			n.Kill()
		}
		startWith(set.Servers[0], "--replicaof", set.Servers[1].IP(), "6379")
		set.Servers[1].Start()
		time.Sleep(margin)
		wantInfo(t, set.Servers[0], "slave_priority", "100")
	})
}

func TestPlannedFailover(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		set := start(t, w, 1)
		old, successor := set.Servers[0], set.Servers[1]
		write(t, old, "k", 1)
		write(t, old, "deleted", 1)
		time.Sleep(recordDelay)
		oracle.Want(t, successor, "OK", "REPLICAOF", "NO", "ONE")
		oracle.Want(t, old, "1", "PEXPIREAT", "deleted", "1")
		oracle.Want(t, old, "OK", strings.Fields(replicated.ReplicaOf(successor))...)
		set.AwaitMaster()
		wantCopies(t, old, 0)
	})
}

func TestFailedCopyDoesNotStopTheSynchronization(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master := startServer(w, "master")
		replica := startServer(w, "replica")
		write(t, replica, "k", 0)
		temporary := path.Join(world.Dir, "temp-bg-"+replica.Info("process_id")+".rdb")
		check(t, replica.Disk().Mkdir(temporary, 0o700)) // makes the save fail
		oracle.Want(t, replica, "OK", strings.Fields(replicated.ReplicaOf(master))...)
		replica.AwaitInfo("master_link_status", "up")
		replica.AwaitLog("no copy could be kept")
		wantInfo(t, master, "sync_full", "1")
	})
}

// With appendfsync no, only the base of the AOF is synced. The lineage that follows it must not hold up WAITAOF.
func TestWaitAOFIgnoresTheLineage(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		master := startServer(w, "master", "appendonly yes")
		c := master.Client()
		c.Must(t, "SET", "k", "v")
		startServer(w, "replica", "appendonly yes", "appendfsync no", replicated.ReplicaOf(master))
		c.Must(t, "WAITAOF", "0", "1", "0")
	})
}

// Replicas that have restarted since their master was lost still find out which of them has the most data.
func TestBestOfRestartedReplicas(t *testing.T) {
	play(t, func(t *testing.T, w *world.World) {
		servers := startCluster(t, w, 2).shard.Servers
		master, stale, current := servers[0], servers[1], servers[2]
		for i, n := range []*world.Node{stale, current} {
			write(t, master, fmt.Sprint(hashTag, i), 2-i)
			oracle.Want(t, n, "OK", "SAVE")
			oracle.Want(t, n, "OK", "CLUSTER", "SAVECONFIG")
			n.Kill()
		}
		master.Kill()
		stale.Start()
		current.Start()
		restarted := time.Now()
		takesOver := func(n *world.Node) bool {
			reply, err := n.Do("CLUSTER", "FAILOVER", "TAKEOVER", "IFBEST")
			check(t, err)
			return !reply.IsError()
		}
		w.Await("the replica with all writes takes over", func() bool {
			if takesOver(stale) {
				t.Fatal("the replica that lacks a write has taken over")
			}
			return takesOver(current)
		})
		if waited := time.Since(restarted); waited > time.Minute {
			t.Errorf("the replicas have needed %v to compare their data", waited)
		}
	})
}
