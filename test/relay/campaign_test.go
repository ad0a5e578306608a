package relay

import (
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

const faultsPerWorld = 25

// TestFaults needs no Redis, because a single server of ours is the reference.
func TestFaults(t *testing.T) {
	t.Parallel()
	for seed := range campaign.Seeds(t, 5) {
		world.RunSeed(t, seed, func(t *testing.T, w *world.World) {
			exchanges := playFaults(t, w, seed)
			reference := w.Start("reference")
			for _, client := range exchanges {
				compare(t, reference.Client(), client)
			}
		})
	}
}

func TestRedisIsTheOracle(t *testing.T) {
	t.Parallel()
	redis := oracle.Start(t, oracle.Named(t, oracletest.Redis8), oracle.Options{})
	for seed := range campaign.Seeds(t, 1000/faultsPerWorld) {
		var exchanges [][]exchange
		world.RunSeed(t, seed, func(t *testing.T, w *world.World) { exchanges = playFaults(t, w, seed) })
		redis.Client(t).Must(t, "FLUSHALL")
		for _, client := range exchanges {
			compare(t, redis.Client(t), client)
		}
	}
}

// playFaults runs a workload through faults, and returns its pipelines unless it has failed. With every third seed, the
// clients use the proxy ports, and no node ends. With every fourth, the group has a second site.
func playFaults(t *testing.T, w *world.World, seed uint64) [][]exchange {
	t.Helper()
	options := grouptest.Options{Args: []string{"--io-threads", "4"}}
	if seed%4 == 3 {
		options.Standbys = 3
	}
	s := newStage(t, w, options)
	f := &faults{workload: &workload{stage: s, seed: seed}}
	choices := []fault{
		{"a transfer", f.transfer}, {"a cut of the link", f.cutLink}, {"a cut before the commit", f.cutBeforeCommit},
		{"a pause", f.pause}, {"a partition", f.partition}, {"a snapshot and a transfer", f.snapshotAndTransfer},
	}
	if seed%3 == 1 {
		for _, n := range s.Nodes {
			f.addresses, f.relays = append(f.addresses, n.ProxyAddr), append(f.relays, host(n))
		}
	} else {
		f.addresses, f.relays = []string{s.startRelay("--threads", "4").addr}, []*world.Node{s.app}
		choices = append(choices, fault{"a kill", f.kill}, fault{"a power failure", f.powerOff},
			fault{"a restart", f.restart}, fault{"a kill, and cuts while settling", f.killAndCut})
	}
	if options.Standbys != 0 {
		choices = append(choices, fault{"a switch of sites", f.switchSites})
	}
	f.start()
	for i := 0; i < faultsPerWorld && !t.Failed(); i++ {
		leader, next := s.AwaitHealthy(t), choices[w.Rand.IntN(len(choices))]
		f.isBusy.Store(true)
		time.Sleep(20*time.Millisecond + f.upTo(20*time.Millisecond))
		w.Eventf("fault %d: %s at %s", i, next.name, leader)
		time.AfterFunc(30*time.Millisecond, func() { f.isBusy.Store(false) })
		next.cause(leader)
		s.Heal()
		time.Sleep(200 * time.Millisecond)
	}
	f.finish()
	if t.Failed() {
		return nil
	}
	return f.exchanges
}

type fault struct {
	name  string
	cause func(leader *grouptest.Node)
}

type faults struct {
	*workload
	relays []*world.Node // the machines with a relay
}

func (f *faults) upTo(limit time.Duration) time.Duration {
	return time.Duration(f.world.Rand.Int64N(int64(limit)))
}

func (f *faults) follower(leader *grouptest.Node) *grouptest.Node {
	for {
		if n := f.Voters()[f.world.Rand.IntN(len(f.Voters()))]; n != leader {
			return n
		}
	}
}

// holdReplies lets writes commit for a moment whose replies do not reach one relay, and returns its machine.
func (f *faults) holdReplies(leader *grouptest.Node) *world.Node {
	relay := f.relays[f.world.Rand.IntN(len(f.relays))]
	if relay == host(leader) {
		relay = host(f.follower(leader))
	}
	f.world.Block(host(leader), relay)
	time.Sleep(f.upTo(10 * time.Millisecond))
	return relay
}

func (f *faults) transfer(leader *grouptest.Node) { f.Transfer(f.t, f.follower(leader)) }

func (f *faults) snapshotAndTransfer(leader *grouptest.Node) {
	relay, successor := f.holdReplies(leader), f.follower(leader)
	if relay == host(successor) {
		f.Heal()
	}
	time.Sleep(25 * time.Millisecond) // the successor applies the writes
	oracle.Want(f.t, successor, "OK", "RAFT", "SNAPSHOT")
	f.Transfer(f.t, successor)
	f.world.Reset(host(leader), relay)
}

func (f *faults) cutLink(leader *grouptest.Node) {
	f.world.Reset(host(leader), f.holdReplies(leader))
}

// cutBeforeCommit makes the relay come back while the leader has writes that it has yet to commit.
func (f *faults) cutBeforeCommit(leader *grouptest.Node) {
	for _, n := range f.Others(leader) {
		f.Block(leader, n)
	}
	time.Sleep(f.upTo(10 * time.Millisecond))
	f.world.Reset(host(leader), f.app)
	time.Sleep(f.upTo(50 * time.Millisecond))
}

func (f *faults) pause(leader *grouptest.Node) {
	victim := leader
	if f.world.Rand.IntN(3) == 0 {
		victim = f.follower(leader)
	}
	victim.Pause(f.t)
	time.Sleep(f.upTo(4 * time.Second))
	victim.Resume(f.t)
}

func (f *faults) partition(leader *grouptest.Node) {
	for _, n := range f.Others(leader) {
		f.Block(n, leader)
	}
	time.Sleep(f.upTo(5 * time.Millisecond))
	for _, n := range f.Others(leader) {
		f.Block(leader, n)
	}
	time.Sleep(f.upTo(4 * time.Second))
}

func (f *faults) kill(leader *grouptest.Node) {
	f.cutLink(leader)
	leader.Kill(f.t)
	f.Heal()
	time.Sleep(f.upTo(time.Second))
	leader.Start(f.t)
}

func (f *faults) killAndCut(leader *grouptest.Node) {
	f.cutLink(leader)
	leader.Kill(f.t)
	f.Heal()
	successor := f.AwaitLeader(f.t)
	for range 5 {
		time.Sleep(f.upTo(10 * time.Millisecond))
		f.world.Reset(host(successor), f.app)
	}
	leader.Start(f.t)
}

func (f *faults) powerOff(leader *grouptest.Node) {
	host(leader).PowerOff()
	leader.Kill(f.t)
	time.Sleep(f.upTo(4 * time.Second))
	leader.Start(f.t)
}

func (f *faults) restart(leader *grouptest.Node) {
	leader.Stop(f.t)
	leader.Start(f.t)
}

func (f *faults) switchSites(*grouptest.Node) { f.Switch(f.t, f.Standbys()[0]) }
