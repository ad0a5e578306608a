package migrate

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// onGroups runs a test on a group, and on one that answers as a cluster. bin is the server on the other side.
func onGroups(t *testing.T, servers []string, test func(t *testing.T, g *grouptest.Group, bin oracle.Binary)) {
	t.Parallel()
	for _, enabled := range []string{"no", "yes"} {
		t.Run("cluster-enabled "+enabled, func(t *testing.T) {
			t.Parallel()
			args := []string{"--repl-diskless-sync-delay", "0", "--cluster-enabled", enabled}
			tooltest.OnEach(t, servers, func(t *testing.T, bin oracle.Binary) {
				test(t, grouptest.Start(t, tooltest.GroupOptions(t, grouptest.Options{Args: args})), bin)
			})
		})
	}
}

// The tool is pointed at a follower. The leader changes during the copy and during streaming, and the given node goes
// away for good. No write is lost or duplicated, and the copy does not start over.
func TestIntoRaftGroup(t *testing.T) { onGroups(t, oursAndRedis, testIntoRaftGroup) }

func testIntoRaftGroup(t *testing.T, g *grouptest.Group, bin oracle.Binary) {
	source := serve(t, bin)
	source[0].Client(t).Must(t, "DEBUG", "POPULATE", "3000")
	given := g.Others(g.AwaitLeader(t))[0]
	r := start(t, "--max-keys", "2000", source.address(), given.Addr)
	tooltest.Eventually(t, "copying", func() bool {
		keys, _ := g.Must(t, "DBSIZE").Int()
		return keys > 1
	})
	leader := g.AwaitLeader(t)
	leader.Kill(t)
	leader.Start(t)

	r.awaitOutput("replicating changes")
	leader = g.AwaitHealthy(t)
	w := write(t, source[0], "")
	awaitChange := func() {
		checkpoint := func() string { return string(g.Must(t, "GET", "redis-migrate:"+source.address()).Text) }
		last := checkpoint()
		tooltest.Eventually(t, "a change in the target", func() bool { return checkpoint() != last })
	}
	awaitChange()
	leader.Do("RAFT", "TRANSFER", given.Addr) // fails if that node leads already
	awaitChange()
	given.Kill(t)
	w.end()
	r.cutOver()
	if strings.Contains(r.output(), "starting over") {
		t.Error("the copy has started over")
	}
	same(t, source, copyOf(t, g))
}

// The group is the source, and its leader is killed. The tool continues from the next leader without a new copy.
func TestOutOfRaftGroup(t *testing.T) { onGroups(t, oursAndRedis, testOutOfRaftGroup) }

func testOutOfRaftGroup(t *testing.T, g *grouptest.Group, bin oracle.Binary) {
	target := serve(t, bin)
	addKeys := func(prefix string) {
		argv := []string{"MSET"}
		for i := range 100 {
			argv = append(argv, "{"+prefix+"}"+strconv.Itoa(i), "value")
		}
		g.Must(t, argv...)
	}
	addKeys("before")
	g.Must(t, createReader(t, "+raft|status", "+client|pause")...)
	leader := g.AwaitHealthy(t)
	r := start(t, "--close-source=false", "--pause", "1h", readerLogin+leader.Addr, target.address())
	r.awaitOutput("replicating changes")
	leader.Kill(t)
	addKeys("after")
	r.cutOver()
	out := r.output()
	if !strings.Contains(out, "WARN cannot pause "+leader.Addr) || strings.Contains(out, "stay paused") {
		t.Error("the output does not warn of the node that is down")
	}
	for _, n := range g.Others(leader) { // any of them may become the leader
		if stats := n.Client(t).Must(t, "INFO", "commandstats"); !strings.Contains(string(stats.Text), "client|pause") {
			t.Errorf("%s has not been paused", n)
		}
	}
	same(t, copyOf(t, g), target)
}

// copyOf returns a single server with the data of a group. Unlike the leader, it cannot be deposed while the test reads
// from it.
func copyOf(t *testing.T, g *grouptest.Group) site {
	t.Helper()
	s := serve(t, tooltest.Ours(t), "--replicaof", tooltest.InGroup(t, g.AwaitLeader(t)).HostPort())
	c := s[0].Client(t)
	tooltest.Eventually(t, "the replica has the data", func() bool { return c.Info(t, "master_link_status") == "up" })
	c.Must(t, "REPLICAOF", "NO", "ONE")
	return s
}
