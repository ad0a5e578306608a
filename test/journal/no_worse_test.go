package journal

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/faulty"
	"vermilion/test/world"
)

// The journal finds the disk full and removes itself, while the save that it has left no room is still failing.
func TestSaveIsRepeatedAfterTheJournalHasGone(t *testing.T) {
	play(t, "--rdbcompression no", func(s server, _ *world.World) {
		s.Must("SET", "a", strings.Repeat("x", 32<<10))
		s.do("SAVE")
		s.LimitDisk(80 << 10)
		s.OnDisk(func(op faulty.Op, name string) error {
			if strings.Contains(name, "temp-") && (op == faulty.Write || op == faulty.Remove) {
				time.Sleep(2 * time.Second)
			}
			return nil
		})
		s.do("BGSAVE")
		s.fill(20 << 10)
		time.Sleep(3 * time.Second)
		s.fill(1 << 10)
		for range 50 {
			s.do("PING")
			time.Sleep(100 * time.Millisecond)
		}
		s.AwaitLog("Trying again without the journal")
	})
}

func TestKilledReplicaContinuesFromTheBacklog(t *testing.T) {
	t.Parallel()
	for seed := range campaign.Seeds(t, 10) {
		world.RunSeed(t, seed, func(t *testing.T, w *world.World) {
			master := w.Start("master", "--repl-backlog-size", "64mb")
			replica := w.Start("replica", "--replicaof", "master", "6379")
			replica.AwaitInfo("master_link_status", "up")
			c, stop, stopped := master.Client(), make(chan struct{}), make(chan struct{})
			go func() {
				defer close(stopped)
				defer c.Close()
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					case <-time.After(10 * time.Millisecond):
					}
					c.Must(t, "SELECT", fmt.Sprint(i/5%2))
					c.Must(t, "INCR", "count")
					c.Must(t, "SET", "long", strings.Repeat("x", i%2*5000)) // committed before the end of its batch
				}
			}()
			for range 10 {
				if w.Rand.IntN(3) == 0 {
					replica.Must("BGSAVE")
				}
				crashes := []func(*world.Node){(*world.Node).Kill, (*world.Node).PowerOff}
				crashAt(replica, 1+w.Rand.Int64N(60), crashes[w.Rand.IntN(2)], func() {})
				replica.Start()
				replica.AwaitInfo("master_link_status", "up")
			}
			close(stop)
			<-stopped
			server{master, t}.do("SET last 1", "WAIT 1 0")
			replica.Want(string(master.Must("DEBUG", "DIGEST").Text), "DEBUG", "DIGEST")
			server{master, t}.wantInfo("sync_full", "1")
		})
	}
}

func TestReplicaKeepsTheWritesOfItsOwnClients(t *testing.T) {
	play(t, "--replica-read-only no --replicaof master 6379", func(s server, w *world.World) {
		master := server{w.Start("master"), s.t}
		s.AwaitInfo("master_link_status", "up")
		master.do("SET a 1", "WAIT 1 0")
		s.set("own")
		master.Kill()
		s.crash()
		s.wantKeys("a", "own")
	})
}

func TestCostlyCommandsCauseASnapshot(t *testing.T) {
	play(t, "", func(s server, _ *world.World) {
		s.do("SADD set a")
		for range 2000 {
			s.Must("INCR", "n")
		}
		s.wantInfo("rdb_saves", "0")
		for i := 0; s.Info("rdb_saves") == "0"; i++ { // the pauses of the simulation count as their time
			if i == 250 {
				s.t.Fatal("there is no snapshot")
			}
			for range 100 {
				s.Must("SUNIONSTORE", "union", "set")
			}
		}
		s.awaitSnapshots()
		s.wantFiles("dump.rdb", 0)
	})
}

func TestNoSnapshotIsCutInsideAUnit(t *testing.T) {
	for name, size := range map[string]int{"small": 10, "large": 5 << 20} {
		t.Run(name, func(t *testing.T) {
			play(t, "", func(s server, _ *world.World) {
				s.do("SET old 1", "SAVE")
				s.Must("EVAL", `redis.call('RENAME', 'old', 'older') redis.call('FLUSHALL')
					redis.call('SET', 'new', string.rep('x', ARGV[1]))`, "0", fmt.Sprint(size))
				s.crash()
				s.wantKeys("new")
				if strings.Contains(s.Log(), "CRITICAL") {
					s.t.Error("the replay has repeated commands that the snapshot includes")
				}
				s.shutdown("NOSAVE")
				s.Start()
				s.wantKeys("new")
			})
		})
	}
}
