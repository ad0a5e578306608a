package migrate

import (
	"fmt"
	"os/exec"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// cluster starts masters that divide the slots among themselves, and waits until the cluster is up.
func cluster(t *testing.T, bin oracle.Binary, masters int) (s site) {
	t.Helper()
	var addresses []string
	for i := range masters {
		bus, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		s = append(s, serve(t, bin, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus))...)
		addresses = append(addresses, s[i].Addr)
	}
	oracletest.FormCluster(t, addresses, nil)
	return s
}

// reshard moves slots from the first master to the second.
func reshard(t *testing.T, s site) {
	t.Helper()
	id := func(i int) string { return string(s[i].Client(t).Must(t, "CLUSTER", "MYID").Text) }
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
	three, two := cluster(t, oracle.Real(t), 3), cluster(t, oracle.Real(t), 2)
	first, last := serve(t, oracle.Real(t)), serve(t, oracle.Ours(t))
	fill(t, first[0], 3000)
	w := write(t, first[0], "")
	w.more(t, 1000)
	for range 2 {
		r := start(t, first.address(), three.address())
		r.awaitOutput("replicating changes")
		w.more(t, 1000)
		r.kill()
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
		r.kill()
		r = start(t, source.address(), target.address())
		r.awaitOutput("resuming from the last checkpoint")
		for _, w := range writers {
			w.more(t, 500)
			w.end()
		}
		r.cutOver()
		same(t, source, target)
	}
	r = start(t, "--flush", two.address(), last.address())
	r.awaitOutput("replicating changes")
	reshard(t, two)
	r.awaitExit(1)
	r.awaitOutput("slots of the source have moved")
}
