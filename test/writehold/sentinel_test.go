package writehold

import (
	"slices"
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
