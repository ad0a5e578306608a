package migrate

import (
	"os/exec"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// cluster starts masters that divide the slots among themselves, and waits until the cluster is up.
func cluster(t *testing.T, bin oracle.Binary, masters int) (s site) {
	t.Helper()
	var addresses []string
	for i := range masters {
		s = append(s, serve(t, bin, "--cluster-enabled", "yes", "--cluster-port", tooltest.FreePort(t))...)
		addresses = append(addresses, s[i].Addr)
	}
	tooltest.FormCluster(t, addresses, nil)
	return s
}

// reshard moves slots from the first master to the second.
func reshard(t *testing.T, s site) {
	t.Helper()
	id := func(i int) string { return string(s[i].Client(t).Must(t, "CLUSTER", "MYID").Text) }
	if s[0].IsOurs { // redis-cli cannot reach a simulated server
		tooltest.AwaitClusterAgreement(t, s...)
		s[0].Client(t).Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "299", "NODE", id(1))
		oracle.AwaitError(t, s[0].Client(t), "MOVED", "EXISTS", tagOf(0))
		return
	}
	cli := oracletest.Program(t, "redis-cli")
	out, err := exec.Command(cli, "--cluster", "reshard", s.address(), "--cluster-from", id(0), "--cluster-to", id(1),
		"--cluster-slots", "300", "--cluster-yes").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// Migrate from a standalone server to a cluster, including commands that a cluster rejects, then to a smaller cluster,
// and then to Vermilion.
func TestClusters(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, testClusters)
}

func testClusters(t *testing.T, bin oracle.Binary) {
	three, two := cluster(t, bin, 3), cluster(t, bin, 2)
	first, last := serve(t, bin), serve(t, tooltest.Ours(t))
	fill(t, first[0], 3000)
	w := write(t, first[0], "")
	w.more(t, 1000)
	for range 2 {
		r := start(t, first.address(), three.address())
		r.awaitOutput("replicating changes")
		w.more(t, 1000)
		r.Kill()
		w.more(t, 300)
	}
	r := start(t, first.address(), three.address())
	r.awaitOutput("resuming from the last checkpoint")
	w.more(t, 1000)
	reshard(t, three)
	w.more(t, 1000)
	w.end()
	r.cutOver()
	same(t, first, three)

	sources := []site{three, two}
	for i, target := range []site{two, last} {
		source := sources[i]
		r := start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		var writers []*writer
		for i, master := range source {
			writers = append(writers, write(t, master, "{"+crc.SlotTag(i*crc.Slots/len(source)+4000)+"}"))
		}
		for _, w := range writers {
			w.more(t, 500)
		}
		r.Kill()
		r = start(t, source.address(), target.address())
		r.awaitOutput("resuming from the last checkpoint")
		for _, w := range writers {
			w.more(t, 500)
			w.end()
		}
		r.cutOver()
		same(t, source, target)
	}
	start(t, "--reopen", two.address()).awaitExit(0)
	r = start(t, "--flush", two.address(), last.address())
	r.awaitOutput("replicating changes")
	reshard(t, two)
	r.awaitExit(1)
	r.awaitOutput("slots of the source have moved")
}
