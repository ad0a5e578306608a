package reallife

import (
	"flag"
	"os"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

var lasts = flag.Duration("lasts", 0, "how long the load lasts, at least")

const periods = 12

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// nodeArgs make the nodes compress, compact and compare their data many times in a run.
var nodeArgs = []string{
	"--value-compression", "yes", "--value-compression-idle-seconds", "5",
	"--raft-snapshot-log-size", "4mb", "--raft-verify-interval", "60",
	"--repl-backlog-size", "8mb", "--repl-diskless-sync-delay", "0",
}

func TestRealLife(t *testing.T) {
	if *lasts == 0 {
		t.Skip("needs -lasts; included in the full test run")
	}
	period := *lasts / periods
	c := grouptest.StartCluster(t, 2, grouptest.Options{Args: nodeArgs, ElectionTimeout: time.Second})
	b := startBackup(t, c, period)
	app := startApplication(t, c)

	for _, change := range []func(*testing.T, *grouptest.Cluster){addShard, restartNodes} {
		end := time.Now().Add(period)
		app.awaitService(t)
		change(t, c)
		time.Sleep(time.Until(end))
		b.checkContinuous(t)
	}
	fillBuffers(t, c)
	usage := watchUsage(t, c, b)
	defer usage.log(t)
	for number := firstMeasured; number <= periods && !t.Failed(); number++ {
		end := time.Now().Add(period)
		for _, g := range c.Shards {
			killLeader(t, g, app)
		}
		moveQueue(t, c, app, queueNames[number%len(queueNames)])
		usage.measureUntil(end)
		b.checkContinuous(t)
		t.Logf("period %d: %s", number, app)
	}
	app.stop()
	if t.Failed() {
		return
	}

	usage.checkLevel(t)
	app.jobs.checkProcessed(t)
	time.Sleep(maxShortTTL) // no key may expire during the comparisons
	c.AwaitSettled(t)
	checkCompressed(t, c)
	app.checkCaches(t)
	app.catalog.checkIndex(t, c.Shards[0].AwaitLeader(t).Client(t))
	c.Verify(t)
	restored := b.checkRestore(t, c)
	app.catalog.checkIndex(t, restored)
}

func addShard(t *testing.T, c *grouptest.Cluster) {
	c.Join(t, c.NewGroup(t))
	c.AwaitSettled(t)
	runTool(t, "redis-cli", "--cluster", "rebalance", c.Shards[0].Nodes[0].Addr, "--cluster-use-empty-masters")
	c.AwaitSettled(t)
}

// restartNodes performs a rolling restart, with each shard's leader last.
func restartNodes(t *testing.T, c *grouptest.Cluster) {
	for _, g := range c.Shards {
		leader := g.AwaitHealthy(t)
		for _, n := range append(g.Others(leader), leader) {
			n.Stop(t)
			n.Start(t)
			g.AwaitHealthy(t)
		}
	}
}

// longLived returns the nodes that killLeader spares.
func longLived(g *grouptest.Group) []*grouptest.Node { return g.Nodes[:2] }

// killLeader kills a leader that is serving the application. Afterwards, the first node leads, so that each node is
// always measured in the same role.
func killLeader(t *testing.T, g *grouptest.Group, app *application) {
	victim := g.Others(longLived(g)...)[0]
	g.Transfer(t, victim)
	app.awaitService(t)
	victim.Kill(t)
	g.AwaitLeader(t)
	app.awaitService(t)
	victim.Start(t)
	g.AwaitHealthy(t)
	g.Transfer(t, g.Nodes[0])
}

// moveQueue moves the slot of a job queue to each shard in turn. It ends where it began, so that each shard is always
// measured with the same load.
func moveQueue(t *testing.T, c *grouptest.Cluster, app *application, queue string) {
	slot := crc.Slot([]byte(queue))
	owner := c.Owner(t, slot)
	for _, g := range c.Shards {
		c.Move(t, g, slot, slot)
		app.awaitService(t)
	}
	c.Move(t, owner, slot, slot)
	c.AwaitSettled(t)
}

// checkCompressed expects that nearly all values of an idle cluster are compressed to less than half their size.
func checkCompressed(t *testing.T, c *grouptest.Cluster) {
	for _, g := range c.Shards {
		keys, _ := g.Must(t, "DBSIZE").Int()
		for _, n := range g.Nodes {
			client := n.Client(t)
			oracle.Eventually(t, "that "+n.Addr+" has compressed its values", func() bool {
				return client.InfoInt(t, "compressed_values") > keys*9/10
			})
			plain := client.InfoInt(t, "compressed_values_plain_bytes")
			compressed := client.InfoInt(t, "compressed_values_bytes")
			t.Logf("%s, %s: %d keys, compressed from %d to %d KiB", g.Name(), n, keys, plain>>10, compressed>>10)
			if compressed > plain/2 {
				t.Errorf("compression has saved less than half on %s", n)
			}
		}
	}
}

// runTool returns the standard output of a program that must succeed.
func runTool(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	cmd := oracle.ToolCommand(t, program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
