package migrate

import (
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// cluster starts Redis masters that divide the slots among themselves. The function ready waits until the cluster is
// up.
func cluster(t *testing.T, masters int) (s site, ready func()) {
	t.Helper()
	return clusterOf(t, oracle.Real(t), masters)
}

// clusterOf is like cluster for a given server.
func clusterOf(t *testing.T, bin oracle.Binary, masters int) (s site, ready func()) {
	t.Helper()
	clients := make([]*oracle.Client, masters)
	for i := range masters {
		bus, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		s = append(s, serve(t, bin, "--cluster-enabled", "yes", "--cluster-port", fmt.Sprint(bus))...)
		clients[i] = s[i].Client(t)
		first, last := i*crc.Slots/masters, (i+1)*crc.Slots/masters-1
		clients[i].Must(t, "CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last))
		clients[i].Must(t, "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(i+1))
		if i > 0 {
			host, port, _ := net.SplitHostPort(s[i].Addr)
			clients[0].Must(t, "CLUSTER", "MEET", host, port, fmt.Sprint(bus))
		}
	}
	return s, func() {
		for _, c := range clients {
			oracle.Eventually(t, "a cluster", func() bool {
				info := string(c.Must(t, "CLUSTER", "INFO").Text)
				return strings.Contains(info, "cluster_state:ok") && strings.Contains(info, fmt.Sprintf("cluster_size:%d", masters))
			})
		}
	}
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
	three, threeReady := cluster(t, 3)
	two, twoReady := cluster(t, 2)
	first, last := serve(t, oracle.Real(t)), serve(t, oracle.Ours(t))
	fill(t, first[0], 3000)
	threeReady()
	twoReady()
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
