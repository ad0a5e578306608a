package sentinel

import (
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/simnet"
	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// A master that stalls for less than down-after-milliseconds comes back, and acknowledges writes again.
func TestPlannedFailoverWaitsForAStalledMaster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config        string
		before, after time.Duration // how long the master stalls before the command, and after it
	}{
		"FAILOVER":   {"", 3 * time.Second, 4 * time.Second},
		"SLAVEOF":    {withoutFailoverRights, 3 * time.Second, 4 * time.Second},
		"early":      {"", 0, replicated.DownAfter - 3*time.Second},
		"late":       {"", replicated.DownAfter - 5*time.Second, 2 * time.Second},
		"late, slow": {withoutFailoverRights, 14 * time.Second, 14 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 1, c.config)
				set.StartSentinels(3)
				old := set.Servers[0]
				underWriters(t, set, func() {
					old.Pause()
					time.Sleep(c.before)
					set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName)
					time.Sleep(c.after)
					old.Resume()
					set.AwaitFailover(old)
					set.AwaitMaster()
				})
			})
		})
	}
}

// Whichever Sentinel first finds the master down, there is one failover, and it comes as soon as without the command.
func TestPlannedFailoverOfALostMaster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		harm   func(set *replicated.Set)
		config string
	}{
		"dead":    {harm: func(s *replicated.Set) { s.Servers[0].PowerOff() }},
		"frozen":  {harm: func(s *replicated.Set) { s.Servers[0].Pause() }},
		"replica": {harm: func(s *replicated.Set) { s.Servers[0].Must("REPLICAOF", s.Servers[0].IP(), "0") }},
		"no majority": {harm: func(s *replicated.Set) {
			s.Servers[0].PowerOff()
			s.Sentinels[1].Kill()
			s.Sentinels[2].Kill()
		}},
		"short failover-timeout": {func(s *replicated.Set) { s.Servers[0].PowerOff() }, "sentinel failover-timeout main 15000"},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 2)
				set.StartSentinels(3, c.config)
				old, sentinel := set.Servers[0], set.Sentinels[0]
				c.harm(set)
				time.Sleep(3 * time.Second)
				sentinel.Must("SENTINEL", "FAILOVER", replicated.MasterName)
				time.Sleep(replicated.DownAfter - 6*time.Second)
				if now := set.MasterOf(sentinel); now != old {
					t.Fatalf("%s has been promoted before the master is down", now)
				}
				time.Sleep(17 * time.Second) // a new role takes up to ten seconds to be noticed
				set.MasterOf(sentinel).Must("SET", "k", "v")
				if n := w.CountLogged("+promoted-slave"); n != 1 {
					t.Errorf("there have been %d promotions", n)
				}
			})
		})
	}
}

// A pod's stop hook asks for a failover just before the master gets SIGTERM, or just after.
func TestPlannedFailoverOfAMasterThatHasExited(t *testing.T) {
	t.Parallel()
	for name, stopsFirst := range map[string]bool{"stop first": true, "failover first": false} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 2)
				set.StartSentinels(3)
				old := set.Servers[0]
				old.Must("SET", "k", "v")
				if stopsFirst {
					old.Stop()
				}
				set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName)
				if !stopsFirst {
					old.Stop()
				}
				stopped := time.Now()
				set.AwaitFailover(old).Want("v", "GET", "k")
				if took := time.Since(stopped); took > 5*time.Second {
					t.Errorf("the failover has taken %v", took)
				}
			})
		})
	}
}

func TestRefusedConnectionsAloneEndNoWait(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 1)
		set.StartSentinels(3)
		master, sentinel := set.Servers[0], set.Sentinels[0]
		w.SetLink(sentinel, master, simnet.Link{Refused: true})
		w.Reset(sentinel, master)
		sentinel.Must("SENTINEL", "FAILOVER", replicated.MasterName)
		time.Sleep(replicated.DownAfter / 2)
		if now := set.MasterOf(sentinel); now != master {
			t.Errorf("%s has replaced a master that still serves", now)
		}
	})
}

func TestWaitingFailoverYieldsToAnElectedOne(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 2)
		set.StartSentinels(3)
		old, sentinel := set.Servers[0], set.Sentinels[0]
		old.PowerOff()
		sentinel.Must("SENTINEL", "FAILOVER", replicated.MasterName)
		time.Sleep(replicated.DownAfter - 2*time.Second)
		sentinel.Must("SENTINEL", "is-master-down-by-addr", old.IP(), "6379", "100", strings.Repeat("a", 40))
		sentinel.AwaitLog("-failover-abort-not-elected")
	})
}

func TestForceEndsTheWaitForAMaster(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 1)
		set.StartSentinels(3)
		sentinel := set.Sentinels[0]
		set.Servers[0].Pause()
		sentinel.Must("SENTINEL", "FAILOVER", replicated.MasterName)
		time.Sleep(time.Second)
		sentinel.Must("SENTINEL", "FAILOVER", replicated.MasterName, "FORCE")
		time.Sleep(2 * time.Second)
		if now := set.MasterOf(sentinel); now != set.Servers[1] {
			t.Fatalf("the master is still %s", now)
		}
	})
}
