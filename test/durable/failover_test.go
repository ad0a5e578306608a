package durable

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

var (
	failoversFlag = flag.Int("failovers", 0, "run each test of failovers until there were `n`, whatever the scale")
	faultsFlag    = flag.String("faults", "", "inject only the faults whose names match this `regexp`")
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// failoversPerWorld lets a group go through all faults, and keeps the log of a failure readable.
const failoversPerWorld = 25

// Histories are linearizable across failovers, no abandoned write overwrites a later one, and the nodes end up with
// the same data.
func TestFailovers(t *testing.T) {
	t.Parallel()
	wanted := cmp.Or(*failoversFlag, campaign.Size(t, 250))
	inWorlds(t, wanted, failoversPerWorld, func(s stage, wanted int) { runFailovers(s, faults, wanted) })
}

// runFailovers injects the faults in random order, and repeats that until there were enough failovers.
func runFailovers(s stage, faults []fault, wanted int) {
	t := s.t
	g := grouptest.New(t, s.place(grouptest.Options{
		ClientPorts: true,
		Args:        []string{"--raft-snapshot-log-size", "16kb", "--io-threads", "3", "--metrics-bind", "0.0.0.0"},
	}))
	// A group may mix the two ways to confirm a read. The nodes that are added later use leases.
	g.Nodes[0].Args = []string{"--raft-lease-reads", "no"}
	for _, n := range g.Nodes {
		n.Start(t)
	}

	var rounds, failovers int
	var total totals
	for pass := 0; pass == 0 || failovers < wanted; pass++ {
		for _, f := range shuffledFaults(s, faults) {
			if pass > 0 && failovers >= wanted {
				break
			}
			r := &round{stage: s, group: g, number: rounds, workload: newWorkload(t, g, rounds)}
			if r.run(f) {
				failovers++
			}
			rounds++
			total.add(r.workload)
		}
		if failovers == 0 {
			break // the selected faults cause none
		}
	}
	t.Logf("%d rounds, %d with a failover; %s", rounds, failovers, total)
}

// shuffledFaults returns the selected faults that are possible on a stage, in random order.
func shuffledFaults(s stage, faults []fault) []fault {
	list := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool {
		return !s.offers(f.needs) || !isSelected(s.t, f.name)
	})
	if len(list) == 0 {
		s.t.Skipf("no fault matches %q", *faultsFlag)
	}
	shuffle(s.rng, list)
	return list
}

func isSelected(t *testing.T, fault string) bool {
	matches, err := regexp.MatchString(*faultsFlag, fault)
	if err != nil {
		t.Fatal(err)
	}
	return matches
}

func shuffle[T any](rng *rand.Rand, list []T) {
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

// A round is one fault under load, and the checks that follow.
type round struct {
	stage
	group    *grouptest.Group
	number   int
	workload *workload
	leader   *grouptest.Node // the leader just before the fault
}

// run plays the round, and reports whether a leader was elected during it.
func (r *round) run(f fault) (failedOver bool) {
	t, g := r.t, r.group
	defer func() {
		if t.Failed() {
			t.Logf("round %d has failed: %s; the leader was %s", r.number, f.name, r.leader)
			t.Log("killing all nodes; crashes: ", g.Close()) // clients may be waiting for a paused node
		}
		r.workload.stop()
	}()
	for _, n := range g.Nodes {
		r.workload.attach(n, r.rng)
	}
	r.workload.startImpatientWriters(g.Nodes, impatientPorts, r.rng)
	r.awaitWrites(g.Nodes)
	r.leader = g.AwaitLeader(t)
	term := status(t, r.leader).Term

	r.eventf("round %d: %s", r.number, f.name)
	damaged := r.damageReports()
	f.inject(r)

	g.AwaitHealthy(t)
	awaitTruthfulHealth(t, g)
	r.awaitWrites(g.Nodes)
	r.check()
	failedOver = status(t, g.AwaitLeader(t)).Term > term
	if failedOver && f.isHarmless && r.world != nil { // with processes, a busy machine can cause an election
		t.Error("the fault has caused an election")
	}
	if r.damageReports() != damaged {
		t.Error("a node has taken its files for damaged") // and the group has hidden that by replacing them
	}
	if t.Failed() {
		t.FailNow()
	}
	return failedOver
}

// damageReports returns how often simulated nodes have given up their files.
func (r *round) damageReports() int {
	if r.world == nil {
		return 0
	}
	return r.world.CountLogged("The files of this Raft node are damaged")
}

// check stops the clients, and checks their history and the data of all nodes.
func (r *round) check() {
	t, g := r.t, r.group
	r.workload.stop()
	r.workload.readAll(g)
	if err := checkHistory(r.workload.history); err != nil {
		t.Fatal(err)
	}
	// Each round has its own keys, so a separate key shows that the data of the earlier rounds is still there.
	g.Must(t, "SADD", "rounds", strconv.Itoa(r.number))
	if n, _ := g.Must(t, "SCARD", "rounds").Int(); n != int64(r.number+1) {
		t.Fatalf("the group has the writes of %d rounds, want %d", n, r.number+1)
	}
	g.AwaitSameDigest(t)
}

// awaitWrites waits until the given nodes have acknowledged enough further writes to have changed most keys.
func (r *round) awaitWrites(nodes []*grouptest.Node) {
	r.t.Helper()
	r.workload.pace.hurry()
	target := r.workload.acknowledgedWrites(nodes) + 4*keysPerRound + r.rng.IntN(30)
	oracle.Eventually(r.t, "the group accepts writes", func() bool {
		if err := r.group.Crashed(); err != nil {
			r.t.Fatal(err)
		}
		return r.workload.acknowledgedWrites(nodes) >= target
	})
}

// awaitFailover waits until another node than r.leader accepts writes.
func (r *round) awaitFailover() {
	r.t.Helper()
	r.awaitWrites(r.group.Others(r.leader))
}

func (r *round) randomFollower() *grouptest.Node {
	followers := r.group.Others(r.leader)
	return followers[r.rng.IntN(len(followers))]
}

func status(t *testing.T, n *grouptest.Node) (s grouptest.Status) {
	t.Helper()
	oracle.Eventually(t, "RAFT STATUS succeeds", func() bool {
		var err error
		s, err = n.Status() // a leader that steps down closes new connections too
		return err == nil
	})
	return s
}

func awaitStepDown(t *testing.T, n *grouptest.Node) {
	t.Helper()
	oracle.Eventually(t, "the leader steps down", func() bool { return status(t, n).Role != "leader" })
}
