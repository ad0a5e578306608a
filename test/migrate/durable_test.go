package migrate

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func durableOptions(t *testing.T) grouptest.Options {
	return tooltest.GroupOptions(t, grouptest.Options{
		Args:            []string{"--repl-diskless-sync-delay", "0", "--repl-backlog-size", "32mb"},
		ElectionTimeout: 500 * time.Millisecond,
	})
}

// copiesOf is like copyOf for each shard.
func copiesOf(t *testing.T, c *grouptest.Cluster) (all site) {
	t.Helper()
	c.AwaitSettled(t)
	for _, g := range c.Shards {
		all = append(all, copyOf(t, g)...)
	}
	return all
}

func failOver(t *testing.T, g *grouptest.Group) {
	leader := g.AwaitHealthy(t)
	leader.Kill(t)
	g.AwaitLeader(t)
	leader.Start(t)
}

func tagOf(slot int) string { return "{" + crc.SlotTag(slot) + "}" }

// addKeys writes 100 keys to a slot.
func addKeys(t *testing.T, c *grouptest.Cluster, slot int, prefix string) {
	argv := []string{"MSET"}
	for i := range 100 {
		argv = append(argv, tagOf(slot)+prefix+strconv.Itoa(i), "value")
	}
	c.Must(t, argv[1], argv...)
}

// A live source moves into a durable cluster. During the copy, a leader fails and a shard joins. Afterwards, the other
// leaders fail, slots move, and the given node goes away. The copy does not start over.
func TestIntoDurableCluster(t *testing.T) {
	t.Parallel()
	t.Run("from a cluster", func(t *testing.T) {
		t.Parallel()
		tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
			testIntoDurableCluster(t, cluster(t, bin, 2), tagOf(4000), tagOf(12000))
		})
	})
	t.Run("from a server", func(t *testing.T) {
		t.Parallel()
		tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
			source := serve(t, bin)
			c := source[0].Client(t)
			c.Must(t, "SELECT", "3")
			c.Must(t, "DEBUG", "POPULATE", "100")
			testIntoDurableCluster(t, source, "")
		})
	})
}

func testIntoDurableCluster(t *testing.T, source site, tags ...string) {
	c := grouptest.StartCluster(t, 2, durableOptions(t))
	added := c.NewGroup(t)
	_, err := added.Launch()
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	for i := range 3000 {
		script.WriteString("SET key:" + strconv.Itoa(i) + " value;")
	}
	source.session(t).run(t, script.String())
	given := c.Shards[0].Nodes[0]
	r := start(t, "--max-keys", strconv.Itoa(1000/len(source)), "--verify", "100", source.address(), given.Addr)
	tooltest.Eventually(t, "copying", func() bool {
		keys, _ := c.Shards[1].Must(t, "DBSIZE").Int()
		return keys > 2
	})
	c.Join(t, added)
	c.Move(t, added, 3000, 5999)
	failOver(t, c.Shards[1])

	r.awaitOutput("replicating changes")
	whileWriting := func(event func()) {
		for i, tag := range tags {
			w := write(t, source[i], tag)
			defer w.end()
			w.more(t, 100)
		}
		event()
	}
	whileWriting(func() { failOver(t, c.Shards[0]) })
	whileWriting(func() { c.Move(t, added, 10000, 12999) })
	whileWriting(func() { given.Kill(t) })
	failOver(t, added)
	wantImportMode := func(value string) {
		for _, shard := range []*grouptest.Group{c.Shards[0], c.Shards[1], added} {
			if got := shard.Must(t, "CONFIG", "GET", "import-mode"); string(got.Elems[1].Text) != value {
				t.Errorf("got %s, want %s", got, value)
			}
		}
	}
	wantImportMode("yes")
	r.cutOver()
	wantImportMode("no")
	if strings.Contains(r.output(), "starting over") {
		t.Error("the copy has started over")
	}
	given.Start(t)
	same(t, source, copiesOf(t, c))
}

// A durable cluster is the source. The tool follows its failovers and pauses all its nodes, but exits if slots move.
func TestOutOfDurableCluster(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, testOutOfDurableCluster)
}

func testOutOfDurableCluster(t *testing.T, bin oracle.Binary) {
	c, target := grouptest.StartCluster(t, 2, durableOptions(t)), serve(t, bin)
	slots := []int{0, crc.Slots - 1}
	for _, slot := range slots {
		addKeys(t, c, slot, "before")
	}
	given := c.Shards[0].AwaitLeader(t)
	c.Shards[0].Must(t, createReader(t, "+raft|status", "+client|pause")...)
	r := start(t, "--close-source=false", "--pause", "1h", "--verify", "100", readerLogin+given.Addr, target.address())
	r.awaitOutput("replicating changes")
	failOver(t, c.Shards[1])
	given.Kill(t)
	for _, slot := range slots {
		addKeys(t, c, slot, "after")
	}
	given.Start(t)
	c.AwaitSettled(t)
	r.cutOver()
	r.awaitOutput("stay paused")
	var copies site
	for _, g := range c.Shards {
		for _, n := range g.Nodes { // any of them may become a leader
			stats := n.Client(t).Must(t, "INFO", "commandstats")
			if !strings.Contains(string(stats.Text), "client|pause") {
				t.Errorf("%s has not been paused", n)
			}
			n.Client(t).Must(t, "CLIENT", "UNPAUSE")
		}
		copies = append(copies, copyOf(t, g)...)
	}
	same(t, copies, target)

	scanned := serve(t, tooltest.Ours(t))
	start(t, "--scan", "--once", given.Addr, scanned.address()).awaitExit(0)
	same(t, copies, scanned)
	r = start(t, "--flush", given.Addr, target.address())
	r.awaitOutput("replicating changes")
	c.Move(t, c.Shards[1], 0, 0)
	r.awaitExit(1)
	r.awaitOutput("slots of the source have moved")
}

// A group becomes a durable cluster during a migration. The tool must not go on as if one leader had all keys.
func TestGroupBecomesCluster(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		c := grouptest.NewCluster(durableOptions(t))
		g := c.NewPlainGroup(t)
		if _, err := g.Launch(); err != nil {
			t.Fatal(err)
		}
		source := serve(t, bin)
		into := start(t, source.address(), g.Nodes[0].Addr)
		into.awaitOutput("replicating changes")
		outOf := start(t, g.Nodes[0].Addr, serve(t, bin).address())
		outOf.awaitOutput("replicating changes")
		for _, n := range g.Nodes {
			n.RestartInCluster(t)
		}
		source[0].Client(t).Must(t, "SET", "k", "v")
		for _, r := range []*tool{into, outOf} {
			r.awaitExit(1)
			r.awaitOutput("has become a durable cluster")
		}
	})
}
