package sentinel

import (
	"testing"
	"time"

	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// expectWritableMaster waits for a little more than down-after-milliseconds. The master that a Sentinel then names must
// accept writes.
func expectWritableMaster(set *replicated.Set, sentinel *world.Node) (master *world.Node) {
	time.Sleep(replicated.DownAfter + 5*time.Second)
	master = set.MasterOf(sentinel)
	master.Must("SET", "k", "v")
	return master
}

func TestSwitchoverOutlivesItsSentinel(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config    string
		options   []string
		catchesUp bool
	}{
		"FAILOVER":        {catchesUp: true},
		"COORDINATED":     {options: []string{"COORDINATED"}, catchesUp: true},
		"SLAVEOF":         {config: withoutFailoverRights, catchesUp: true},
		"lagging replica": {},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 2, c.config)
				set.StartSentinels(3)
				old, leader := set.Servers[0], set.Sentinels[0]
				underWriters(t, set, func() {
					w.Block(old, set.Servers[1])
					w.Block(old, set.Servers[2])
					time.Sleep(time.Second)
					leader.Must(append([]string{"SENTINEL", "FAILOVER", replicated.MasterName}, c.options...)...)
					time.Sleep(time.Second)
					leader.Kill()
					if c.catchesUp {
						w.Heal()
					}
					master := expectWritableMaster(set, set.Sentinels[1])
					if (master != old) != c.catchesUp {
						t.Fatalf("the master is %s", master)
					}
					w.Heal()
					time.Sleep(5 * time.Second)
					if master != old && !replicated.Follows(old, master) {
						t.Fatalf("the old master follows port %s", old.Info("master_port"))
					}
				})
			})
		})
	}
}

func TestFailedSwitchoverDelaysNoFailover(t *testing.T) {
	t.Parallel()
	for name, leaderDies := range map[string]bool{"other Sentinels": true, "only Sentinel": false} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, func(t *testing.T, w *world.World) {
				set := replicated.Start(t, w, 1, withoutFailoverRights)
				set.StartSentinels(map[bool]int{true: 3, false: 1}[leaderDies])
				master, leader := set.Servers[0], set.Sentinels[0]
				w.Block(master, set.Servers[1])
				master.Must("SET", "k", "unreplicated")
				leader.Must("SENTINEL", "FAILOVER", replicated.MasterName)
				leader.AwaitLog("-failover-abort-")
				w.Heal()
				time.Sleep(5 * time.Second)
				master.PowerOff()
				if leaderDies {
					leader.PowerOff()
				}
				expectWritableMaster(set, set.Sentinels[len(set.Sentinels)-1])
			})
		})
	}
}

// The pause also holds up the other Sentinels' commands. They must not take the master for dead, and promote the
// replica that lags. One that has restarted remembers nothing that could hold it back.
func TestSlowSwitchoverStartsNoOtherFailover(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 1)
		set.StartSentinels(3, "sentinel down-after-milliseconds main 5000")
		underWriters(t, set, func() {
			w.Block(set.Servers[0], set.Servers[1])
			time.Sleep(time.Second)
			set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName)
			time.Sleep(time.Second)
			set.Sentinels[1].Kill()
			set.Sentinels[1].Start()
			time.Sleep(20 * time.Second)
			w.Heal()
		})
		if w.CountLogged("+sdown master") != 0 {
			t.Error("a Sentinel has marked the master down")
		}
	})
}

// FAILOVER fails if the master cannot log in at its replica.
func TestSwitchoverWithoutMasterauth(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := startProtected(t, w)
		old := set.Servers[0]
		old.Must("CONFIG", "SET", "masterauth", "")
		underWriters(t, set, func() {
			set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName)
			time.Sleep(10 * time.Second)
			if set.MasterOf(set.Sentinels[0]) == old {
				t.Fatal("the master has not handed over")
			}
			old.Must("CONFIG", "SET", "masterauth", serverPassword)
		})
	})
}
