package world_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/simnet"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

func TestPowerFailureLosesOnlyUnsyncedWrites(t *testing.T) {
	for policy, wantLoss := range map[string]bool{"always": false, "no": true} {
		t.Run(policy, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				n := w.Start("a", "--appendonly", "yes", "--appendfsync", policy)
				lost := false
				for range 20 {
					for range 10 {
						n.Must("INCR", "n")
					}
					acknowledged := string(n.Must("GET", "n").Text)
					n.PowerOff()
					n.Start()
					lost = lost || string(n.Must("GET", "n").Text) != acknowledged
				}
				if lost != wantLoss {
					t.Errorf("writes were lost: %t, want %t", lost, wantLoss)
				}
			})
		})
	}
}

func TestKillKeepsWrittenFilesAndDoesNotSave(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		logged := w.Start("logged", "--appendonly", "yes", "--appendfsync", "no")
		saved := w.Start("saved", "--journal", "no")
		for _, n := range w.Others() {
			n.Must("SET", "k", "v")
			time.Sleep(time.Second)
			n.Kill()
			n.Start()
		}
		logged.Want("v", "GET", "k")
		saved.Want(oracle.Null, "GET", "k")

		saved.Must("SET", "k", "v")
		saved.Stop()
		saved.Start()
		saved.Want("v", "GET", "k")
	})
}

func TestFullDisk(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		n := w.Start("a")
		n.FillDisk()
		n.Must("BGSAVE")
		n.AwaitInfo("rdb_last_bgsave_status", "err")
		n.FreeDisk()
		n.Must("BGSAVE")
		n.AwaitInfo("rdb_last_bgsave_status", "ok")
	})
}

func TestFatalErrorEndsOnlyItsNode(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		n := w.Start("a", "--appendonly", "yes", "--appendfsync", "always")
		n.Must("SET", "k", "old")
		n.FillDisk()
		if reply, err := n.Do("SET", "k", "new"); err == nil && !reply.IsError() {
			t.Fatalf("a write to a full disk got %s", reply)
		}
		if status := n.AwaitExit(); status != 1 {
			t.Errorf("the exit status is %d", status)
		}
		n.FreeDisk()
		n.Start()
		n.Want("old", "GET", "k")
	})
}

func TestCopiedDisk(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		original := w.Start("original")
		original.Must("SET", "k", "saved")
		original.Must("SAVE")
		original.Must("SET", "k", "later")
		clone := w.NewNode("clone")
		clone.RestoreDisk(original.SnapshotDisk())
		clone.Start()
		clone.Want("saved", "GET", "k")
	})
}

func TestConfigurationFile(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		n := w.NewNode("a", "redis.conf")
		n.WriteFile("redis.conf", "no-such-directive 1\n")
		if err := n.TryStart(); err == nil {
			t.Fatal("the server has started with an invalid file")
		}
		n.WriteFile("redis.conf", "maxmemory 1gb\n")
		n.Start()
		n.Must("CONFIG", "SET", "maxmemory", "2gb")
		n.Must("CONFIG", "REWRITE")
		n.PowerOff()
		n.Start()
		n.AwaitInfo("maxmemory", strconv.Itoa(2<<30))
	})
}

func TestReplicaFollowsItsMasterByName(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master")
		replica := w.Start("replica", "--replicaof", "master", "6379")
		replica.AwaitInfo("master_link_status", "up")

		w.Block(master, replica)
		master.Must("SET", "k", "1")
		time.Sleep(10 * time.Second)
		replica.Want(oracle.Null, "GET", "k")
		replica.AwaitInfo("master_link_status", "down") // after repl-timeout
		w.Heal()

		master.Stop()
		master.ChangeIP()
		master.Start()
		replica.AwaitInfo("master_link_status", "up")
		replica.Want("1", "GET", "k")
	})
}

func TestSentinelReplacesPausedMaster(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master")
		replica := w.Start("replica", "--replicaof", master.IP(), "6379")
		replica.AwaitInfo("master_link_status", "up")
		for _, name := range []string{"s1", "s2", "s3"} {
			w.StartSentinel(name, "sentinel monitor shop "+master.IP()+" 6379 2")
		}
		time.Sleep(20 * time.Second)
		master.Pause()
		replica.AwaitInfo("role", "master")
		master.Resume()
		master.AwaitInfo("master_host", replica.IP())
	})
}

func TestClusterNodeKeepsItsIdentity(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		a, b := w.Start("a", "--cluster-enabled", "yes"), w.Start("b", "--cluster-enabled", "yes")
		a.Must("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
		a.Must("CLUSTER", "MEET", b.IP(), "6379")
		time.Sleep(10 * time.Second)
		id := string(b.Must("CLUSTER", "MYID").Text)
		b.PowerOff()
		b.Start()
		b.Want(id, "CLUSTER", "MYID")
		w.Await("the cluster is up", func() bool {
			return strings.Contains(string(b.Must("CLUSTER", "INFO").Text), "cluster_state:ok")
		})
	})
}

func TestPartitionLastsUntilHeal(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master")
		w.Isolate(master)
		replica := w.Start("replica", "--replicaof", "master", "6379")
		w.SetAllLinks(simnet.Link{Delay: time.Millisecond})
		time.Sleep(time.Minute)
		if status := replica.Info("master_link_status"); status != "down" {
			t.Errorf("the link is %s", status)
		}
		w.Heal()
		replica.AwaitInfo("master_link_status", "up")
	})
}

func TestRealFilesAreLeftAlone(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redis.pid")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	world.Run(t, func(_ *testing.T, w *world.World) { w.Start("a", "--pidfile", file, "--logfile", "log").Stop() })
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

func TestGroupSurvivesPowerFailures(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		for _, name := range []string{"a", "b", "c"} {
			w.Start(name, "--raft-group", "orders", "--raft-nodes", "a:6379 b:6379 c:6379")
		}
		for round := 1; round <= 10; round++ {
			var leader *world.Node
			w.Await("a leader", func() bool {
				for _, n := range w.Others() {
					if reply, err := n.Do("GET", "n"); err == nil && !reply.IsError() {
						leader = n
					}
				}
				return leader != nil
			})
			leader.Want(strconv.Itoa(round), "INCR", "n")
			for _, n := range w.Others() {
				n.PowerOff()
			}
			for _, n := range w.Others() {
				n.Start()
			}
		}
	})
}

// Regression: the deadlines of the handshake stayed in force on links that epoll does not serve.
func TestReplicationLinkStaysUp(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master")
		replica := w.Start("replica", "--replicaof", "master", "6379")
		replica.AwaitInfo("master_link_status", "up")
		time.Sleep(2 * time.Minute)
		w.Reset(master, replica)
		time.Sleep(2 * time.Minute)
		if count := master.Info("sync_partial_ok"); count != "1" {
			t.Errorf("the replica has reconnected %s times, want once", count)
		}
	})
}

// Otherwise, every limit that follows from maxmemory would depend on the stories that have run before.
func TestUsedMemoryLeavesOutTheTestsHeap(t *testing.T) {
	world.Run(t, func(t *testing.T, w *world.World) {
		ballast := make([]byte, 64<<20)
		used, err := strconv.Atoi(w.Start("a").Info("used_memory"))
		if err != nil || used > len(ballast)/16 {
			t.Errorf("an empty server uses %d bytes (%v)", used, err)
		}
		runtime.KeepAlive(ballast)
	})
}
