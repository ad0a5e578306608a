package sentinel

import (
	"slices"
	"testing"
	"time"

	"vermilion/test/world"
	"vermilion/test/world/replicated"
)

// startMonitored starts a master, two replicas, three Sentinels and an application.
func startMonitored(t *testing.T, w *world.World, config ...string) (*replicated.Set, *replicated.Application) {
	t.Helper()
	set := replicated.Start(t, w, 2, config...)
	set.StartSentinels(3)
	return set, set.StartApplication(set.AskSentinel)
}

func TestApplicationFindsTheNewMaster(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, app := startMonitored(t, w)
		old := set.Servers[0]
		old.Kill()
		time.Sleep(replicated.DownAfter - 2*time.Second)
		for _, replica := range set.Servers[1:] {
			if role := replica.Info("role"); role != "slave" {
				t.Fatalf("%s is a %s before down-after-milliseconds has passed", replica, role)
			}
		}
		time.Sleep(7 * time.Second)
		successor := set.MasterOf(set.Sentinels[0])
		if writes := app.Writes(); successor == old || writes[len(writes)-1].Server != successor {
			t.Fatalf("the master is %s, and the last write is %+v", successor, writes[len(writes)-1])
		}

		old.Start()
		lost := app.Verify()
		if slices.ContainsFunc(lost, func(w replicated.Write) bool { return w.Server == successor }) {
			t.Errorf("the return of the old master has cost writes of the new one: %+v", lost)
		}
	})
}

// The application still reaches the old master, whose writes are lost when the partition ends.
func TestMinReplicasLimitsTheLossInAPartition(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, app := startMonitored(t, w, "min-replicas-to-write 1")
		old := set.Servers[0]
		w.Isolate(old, set.Sentinels[0])
		time.Sleep(12 * time.Second) // min-replicas-max-lag is 10 seconds
		accepted := len(app.Writes())
		set.AwaitFailover(old)
		time.Sleep(5 * time.Second)
		for _, write := range app.Writes()[accepted:] {
			if write.Server == old {
				t.Fatalf("%s has accepted a write without a replica", old)
			}
		}
		w.Heal()
		if lost := app.Verify(); len(lost) == 0 {
			t.Error("the writes that only the old master had have survived")
		}
	})
}

func TestNoFailoverWithoutAMajority(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, app := startMonitored(t, w)
		old, survivor := set.Servers[0], set.Sentinels[0]
		survivor.Must("SENTINEL", "SET", replicated.MasterName, "quorum", "1")
		for _, n := range []*world.Node{set.Sentinels[1], set.Sentinels[2], old} {
			n.PowerOff()
		}
		survivor.AwaitLog("-failover-abort-not-elected")
		if master := set.MasterOf(survivor); master != old {
			t.Fatalf("one of three Sentinels has promoted %s", master)
		}

		set.Sentinels[1].Start()
		set.AwaitFailover(old)
		old.Start()
		app.Verify()
	})
}

func TestVoteSurvivesPowerFailure(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set := replicated.Start(t, w, 0)
		set.StartSentinels(1)
		sentinel := set.Sentinels[0]
		votesFor := func(candidate, epoch string) bool {
			reply := sentinel.Must("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", set.Servers[0].IP(), "6379", epoch, candidate)
			return string(reply.Elems[1].Text) == candidate
		}
		for _, epoch := range []string{"1", "2", "3", "4", "5"} {
			if !votesFor("first", epoch) {
				t.Fatalf("the first candidate of epoch %s gets no vote", epoch)
			}
			sentinel.PowerOff()
			sentinel.Start()
			if votesFor("second", epoch) {
				t.Fatalf("the Sentinel has voted twice in epoch %s", epoch)
			}
		}
	})
}

func TestCoordinatedFailoverLosesNoWrite(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		set, app := startMonitored(t, w)
		set.Sentinels[0].Must("SENTINEL", "FAILOVER", replicated.MasterName, "COORDINATED")
		set.AwaitFailover(set.Servers[0])
		if lost := app.Verify(); len(lost) > 0 {
			t.Errorf("these writes are lost: %+v", lost)
		}
	})
}

// A Sentinel starts with the settings that the sample files of Redis and Valkey leave active, apart from their paths.
func TestSettingsOfStockFiles(t *testing.T) {
	t.Parallel()
	world.Run(t, func(t *testing.T, w *world.World) {
		master := w.Start("master")
		for _, role := range []string{"master", "primary"} {
			w.StartSentinel("sentinel-"+role, "protected-mode no", "loglevel notice", "acllog-max-len 128",
				"sentinel monitor m "+master.IP()+" 6379 2", "sentinel down-after-milliseconds m 30000",
				"sentinel parallel-syncs m 1", "sentinel failover-timeout m 180000", "sentinel deny-scripts-reconfig yes",
				"SENTINEL resolve-hostnames no", "SENTINEL announce-hostnames no",
				"SENTINEL "+role+"-reboot-down-after-period m 0").Must("SENTINEL", "MASTER", "m")
		}
	})
}
