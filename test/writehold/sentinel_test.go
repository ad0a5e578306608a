package writehold

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

const downAfter = 5 * time.Second

func startSet(t *testing.T, w *world.World, replicas int, config ...string) (*replicated.Set, *writer) {
	set := replicated.Start(t, w, replicas, config...)
	set.StartSentinels(3, "sentinel down-after-milliseconds main 5000", "sentinel failover-timeout main 15000")
	wr := startWriter(t, set.Servers[0])
	time.Sleep(between(w, 2*time.Second, 4*time.Second))
	return set, wr
}

func TestReplacedMasterUnderSentinel(t *testing.T) {
	rounds(t, func(t *testing.T, w *world.World) {
		set, wr := startSet(t, w, 1+w.Rand.IntN(2))
		remedy := harm(w, set.Servers[0], slices.Concat(set.Sentinels, set.Servers[2:])...)
		time.Sleep(faultLength(w, downAfter))
		remedy()
		time.Sleep(5 * time.Second) // a failover may just have begun
		master := set.AwaitMaster()
		wr.wantLossAtMost(t, maxLoss, master)
		for _, n := range set.Servers {
			n.AwaitInfo("repl_write_hold", "none")
		}
	})
}

func TestLossOfPeersHoldsNothing(t *testing.T) {
	rounds(t, func(t *testing.T, w *world.World) {
		set, wr := startSet(t, w, 1+w.Rand.IntN(2))
		peers := w.Others(set.Servers[0])
		for range 2 * len(peers) {
			switch n := peers[w.Rand.IntN(len(peers))]; {
			case !n.IsRunning():
				if w.Rand.IntN(2) == 0 {
					n.Start()
				}
			case w.Rand.IntN(2) == 0:
				n.Kill()
			default:
				n.Stop()
			}
			time.Sleep(time.Duration(w.Rand.IntN(2)) * between(w, 0, 3*time.Second))
		}
		time.Sleep(5 * time.Second)
		wr.stop()
		if n := w.CountLogged(holding); n != 0 || wr.slowest > time.Second {
			t.Errorf("writes were held %d times, and the slowest has taken %v", n, wr.slowest)
		}
	})
}

func TestShortPartitionOnlyDelays(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, wr := startSet(t, w, 1)
		master := set.Servers[0]
		w.Isolate(master)
		time.Sleep(3 * time.Second)
		if reason := master.Info("repl_write_hold"); reason != "silence" {
			t.Errorf("repl_write_hold is %s", reason)
		}
		master.Must("LLEN", replicated.Key)
		c := master.Client()
		c.Send("SET", "k", "v")
		w.Heal()
		healed := time.Now()
		if reply, err := c.Read(); err != nil || reply.IsError() || time.Since(healed) > time.Second {
			t.Errorf("after %v: %s, %v", time.Since(healed), reply, err)
		}
		wr.wantLossAtMost(t, 0, master)
	})
}

func TestForcedFailoverStopsTheMaster(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, wr := startSet(t, w, 1)
		set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName, "FORCE")
		set.AwaitFailover(set.Servers[0])
		wr.wantLossAtMost(t, maxLoss, set.AwaitMaster())
	})
}

func TestOperatorEndsAHold(t *testing.T) {
	t.Parallel()
	for name, command := range map[string][]string{
		"REPLICAOF": {"REPLICAOF", "NO", "ONE"},
		"parameter": {"CONFIG", "SET", "repl-hold-writes", "no"},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set, _ := startSet(t, w, 1)
				master := set.Servers[0]
				for _, n := range w.Others(master) {
					n.PowerOff()
				}
				time.Sleep(3 * time.Minute) // longer than repl-timeout
				if reason := master.Info("repl_write_hold"); reason != "silence" {
					t.Errorf("repl_write_hold is %s", reason)
				}
				master.Must(command...)
				time.Sleep(time.Minute)
				master.Must("SET", "k", "v")
			})
		})
	}
}

func TestNoHoldWithoutSentinels(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		master := replicated.Start(t, w, 2).Servers[0]
		time.Sleep(2 * time.Second)
		w.Isolate(master)
		master.Pause()
		time.Sleep(downAfter)
		master.Resume()
		time.Sleep(downAfter)
		master.Must("SET", "k", "v")
		if n := w.CountLogged(holding); n != 0 {
			t.Errorf("writes were held %d times", n)
		}
	})
}

// Clients that write and close at once must not take the connections that readers, Sentinels and the operator need.
func TestClosedConnectionsLeaveRoom(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		const maxClients = 200
		set, _ := startSet(t, w, 1, fmt.Sprint("maxclients ", maxClients))
		master := set.Servers[0]
		w.Isolate(master)
		master.AwaitInfo("repl_write_hold", "silence")
		for range 2 * maxClients {
			c := master.Client()
			c.Send("INCR", "hits")
			c.Close()
			time.Sleep(100 * time.Millisecond)
		}
		master.Client().Must(t, "LLEN", replicated.Key)
	})
}

// The input of held clients must stay in their sockets, or it would take the memory that their writes need.
func TestHeldPipelinesFitIntoMemory(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		const writes = 2000
		set, _ := startSet(t, w, 1, "maxmemory 8mb")
		master := set.Servers[0]
		w.Isolate(master)
		master.AwaitInfo("repl_write_hold", "silence")
		c, value := master.Client(), strings.Repeat("x", 10_000)
		c.Timeout = time.Hour
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for range writes {
				c.Send("SET", "k", value)
			}
		})
		time.Sleep(5 * time.Minute)
		master.Client().Must(t, "REPLICAOF", "NO", "ONE")
		for i := range writes {
			if reply, err := c.Read(); err != nil || reply.IsError() {
				t.Errorf("write %d: %s, %v", i, reply, err)
				c.Close()
				return
			}
		}
	})
}
