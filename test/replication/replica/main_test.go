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

// startMaster starts a real server that replicas can follow.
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

// address is host and port of a server, as REPLICAOF takes them.
func address(t *testing.T, s *oracle.Server) string {
	t.Helper()
	host, port, err := net.SplitHostPort(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	return host + " " + port
}

// writer changes a master's data at random, with all commands that there are.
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
		if i%50 == 5 || i == n-1 && i%50 < 5 {
			if _, err := w.c.Do("EXEC"); err != nil {
				w.t.Fatal(err)
			}
		}
	}
}

// same waits until the replica has everything that master has, and compares the two.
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
	// Keys that expire go on the master first.
	oracle.Eventually(t, "that both have the same data", func() bool {
		return a.Digest(t) == b.Digest(t)
	})
}

// logDifferences names the keys whose values are not the same.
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

// linked waits until the replica follows a master.
func linked(t *testing.T, replica *oracle.Server) {
	t.Helper()
	c := replica.Client(t)
	oracle.Eventually(t, "that the link to the master is up", func() bool { return c.Info(t, "master_link_status") == "up" })
}
