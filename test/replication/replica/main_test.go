package replica

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// startMaster starts a Redis server that accepts replicas.
func startMaster(t *testing.T, args ...string) *oracle.Server {
	t.Helper()
	args = append([]string{"--repl-diskless-sync-delay", "0", "--repl-diskless-sync", "no"}, args...)
	return oracle.Start(t, oracle.Real(t), oracle.Options{TCP: true, Args: args})
}

// startReplica starts our server as a replica of master.
func startReplica(t *testing.T, master *oracle.Server, args ...string) *oracle.Server {
	t.Helper()
	return oracle.Start(t, oracle.Ours(t), oracle.Options{Args: append([]string{"--replicaof", address(t, master)}, args...)})
}

// address returns a server's host and port in the form that REPLICAOF takes.
func address(t *testing.T, s *oracle.Server) string {
	t.Helper()
	host, port, err := net.SplitHostPort(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	return host + " " + port
}

// writer modifies a master's data with random commands of all kinds.
type writer struct {
	t     *testing.T
	c     *oracle.Client
	g     *differential.Generator
	specs []differential.Spec
	rng   *rand.Rand
}

func newWriter(t *testing.T, master *oracle.Server) *writer {
	t.Helper()
	specs, err := differential.Generable(master)
	if err != nil {
		t.Fatal(err)
	}
	seed := campaign.Seed(t)
	return &writer{t, master.Client(t), differential.NewGenerator(seed, time.Now()), specs, rand.New(rand.NewPCG(seed, 0))}
}

// write runs n commands, some of them in a transaction.
func (w *writer) write(n int) {
	w.t.Helper()
	for i := range n {
		if i%50 == 0 {
			w.c.Must(w.t, "MULTI")
		}
		argv := w.g.Command(w.specs[w.rng.IntN(len(w.specs))])
		if differential.Unreplicated(argv) {
			argv = []string{"PING"}
		}
		if _, err := w.c.Do(argv...); err != nil {
			w.t.Fatal(err)
		}
		if i%50 == 5 || (i == n-1 && i%50 < 5) {
			if _, err := w.c.Do("EXEC"); err != nil {
				w.t.Fatal(err)
			}
		}
	}
}

// same waits until the replica has caught up with the master, and compares their data.
func same(t *testing.T, master, replica *oracle.Server) {
	t.Helper()
	a, b := master.Client(t), replica.Client(t)
	a.Must(t, "SET", "last", fmt.Sprint(rand.Uint64()))
	oracle.Eventually(t, "that the replica has got everything", func() bool {
		x, _ := a.Do("GET", "last")
		y, _ := b.Do("GET", "last")
		return string(x.Raw) == string(y.Raw)
	})
	defer func() {
		if t.Failed() {
			logDifferences(t, a, b)
		}
	}()
	// Keys expire on the master first, so retry.
	oracle.Eventually(t, "that both have the same data", func() bool {
		return a.Digest(t) == b.Digest(t)
	})
}

// logDifferences logs the keys whose values differ.
func logDifferences(t *testing.T, master, replica *oracle.Client) {
	for db := range 16 {
		master.Must(t, "SELECT", strconv.Itoa(db))
		replica.Must(t, "SELECT", strconv.Itoa(db))
		for _, from := range []*oracle.Client{master, replica} {
			for _, key := range from.Must(t, "KEYS", "*").Elems {
				argv := []string{"DEBUG", "DIGEST-VALUE", string(key.Text)}
				if a, b := master.Must(t, argv...), replica.Must(t, argv...); a.String() != b.String() {
					argv = []string{"DUMP", string(key.Text)}
					t.Logf("%q in database %d: %s here, %s there", key.Text, db, master.Must(t, argv...), replica.Must(t, argv...))
				}
			}
		}
	}
}

// linked waits until the replica's link to its master is up.
func linked(t *testing.T, replica *oracle.Server) {
	t.Helper()
	c := replica.Client(t)
	oracle.Eventually(t, "that the link to the master is up", func() bool { return c.Info(t, "master_link_status") == "up" })
}
