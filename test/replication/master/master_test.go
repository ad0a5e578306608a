package master

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/race"
	"vermilion/internal/testutil/campaign"
	"vermilion/test/differential"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// start starts a server with additional command-line arguments.
func start(t *testing.T, bin oracle.Binary, args ...string) *oracle.Server {
	t.Helper()
	return oracle.Start(t, bin, oracle.Options{TCP: true, Args: args})
}

// replicaOf starts a Redis replica of a server.
func replicaOf(t *testing.T, master *oracle.Server) *oracle.Server {
	t.Helper()
	host, port, _ := net.SplitHostPort(master.Addr)
	return start(t, oracle.Real(t), "--replicaof", host, port, "--repl-diskless-sync-delay", "0")
}

// sameData waits until both servers have the same data.
func sameData(t *testing.T, a, b *oracle.Client) {
	t.Helper()
	// Wait first, because a value whose type changes while it is being read cannot be compared.
	oracle.Eventually(t, "that a replica has everything", func() bool {
		return b.Info(t, "role") == "master" || (b.Info(t, "master_link_status") == "up" &&
			b.Info(t, "slave_repl_offset") == a.Info(t, "master_repl_offset"))
	})
	// Reading the data can evict keys, so one comparison proves nothing, however long it takes.
	const limit, minAttempts = time.Minute, 5
	for start, attempts := time.Now(), 1; a.Digest(t) != b.Digest(t); attempts++ {
		time.Sleep(20 * time.Millisecond)
		if attempts >= minAttempts && time.Since(start) > limit {
			t.Errorf("the data still differs:\n%s", strings.Join(differences(t, a, b), "\n"))
			return
		}
	}
}

// differences lists the keys that differ, with each server's description of them.
func differences(t *testing.T, a, b *oracle.Client) (list []string) {
	t.Helper()
	for db := range 16 {
		names := map[string]bool{}
		for _, c := range []*oracle.Client{a, b} {
			c.Must(t, "SELECT", strconv.Itoa(db))
			for _, k := range c.Must(t, "KEYS", "*").Elems {
				names[string(k.Text)] = true
			}
		}
		for name := range names {
			var said [2]string
			for i, c := range []*oracle.Client{a, b} {
				said[i] = fmt.Sprintf("%s %s %s", c.Must(t, "TYPE", name).Text, c.Must(t, "PEXPIRETIME", name).Text,
					c.Must(t, "DEBUG", "DIGEST-VALUE", name))
			}
			if said[0] != said[1] {
				list = append(list, fmt.Sprintf("%s in %d: %s | %s", name, db, said[0], said[1]))
			}
		}
	}
	return list
}

// skippedCommands are commands that load does not send. MIGRATE would wait for nonexistent hosts. SORT on an empty
// string, RESTORE of all zeros and LSET at index 1<<32 succeed on some versions of Redis and Valkey and fail on others.
var skippedCommands = []string{"migrate", "sort", "restore", "restore-asking", "lset", "swapdb", "flushdb", "flushall"}

// load sends random write commands for every data type on several connections, until the test calls stop. It sends only
// commands that all the other servers support, with the options of the last of those servers.
func load(t *testing.T, server *oracle.Server, connections int, others ...*oracle.Server) (stop func()) {
	t.Helper()
	specs, err := differential.ReadSpecs(server)
	if err != nil {
		t.Fatal(err)
	}
	specs = slices.DeleteFunc(specs, func(s differential.Spec) bool {
		return !s.Flags["write"] || s.Flags["blocking"] || slices.Contains(skippedCommands, s.Name)
	})
	for _, other := range others {
		theirs, err := differential.ReadSpecs(other)
		if err != nil {
			t.Fatal(err)
		}
		knows := func(list []differential.Spec, name string) bool {
			return slices.ContainsFunc(list, func(s differential.Spec) bool { return s.Name == name })
		}
		specs = slices.DeleteFunc(slices.Clone(theirs), func(o differential.Spec) bool { return !knows(specs, o.Name) })
	}
	seed := campaign.Seed(t)
	keys := strings.Fields("a b c d e f g h i j")
	var done sync.WaitGroup
	end := make(chan struct{})
	for n := range connections {
		c := server.Client(t)
		gen := differential.NewGenerator(seed+uint64(n), time.Now(), keys...)
		rng := rand.New(rand.NewPCG(seed, uint64(n)))
		done.Go(func() {
			for {
				select {
				case <-end:
					return
				default:
				}
				var batch [][]string
				for range 1 + rng.IntN(20) {
					argv := gen.Command(specs[rng.IntN(len(specs))])
					if server.Name != "ours" && differential.Unreplicated(argv) {
						argv = []string{"PING"}
					}
					batch = append(batch, argv)
				}
				if rng.IntN(3) == 0 {
					batch = append(append([][]string{{"MULTI"}}, batch...), []string{"EXEC"})
				}
				began := time.Now()
				if err := send(c, batch); err != nil {
					t.Errorf("%v", err)
					return
				}
				if race.Enabled { // otherwise the server is never idle, and its snapshots take minutes
					time.Sleep(time.Duration(connections) * time.Since(began))
				}
			}
		})
	}
	return func() {
		close(end)
		done.Wait()
	}
}

// send pipelines the commands, and reads and discards their replies.
func send(c *oracle.Client, batch [][]string) error {
	var out []byte
	for _, argv := range batch {
		out = oracle.AppendCommand(out, argv...)
	}
	if err := c.Write(out); err != nil {
		return err
	}
	for range batch {
		if _, err := c.Read(); err != nil {
			return err
		}
	}
	return nil
}

// TestFullSync attaches two replicas while clients write on all event loops, and periodically cuts the replication
// links.
func TestFullSync(t *testing.T) {
	for name, args := range map[string][]string{
		"disk":     {"--repl-diskless-sync", "no"},
		"diskless": {"--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			// Limit strings, because random offsets would create values of hundreds of megabytes. Make the backlog
			// large enough for all writes during a disconnection, even on a busy machine.
			master := start(t, oracle.Ours(t), append(args, "--io-threads", "2", "--proto-max-bulk-len", "1mb",
				"--repl-backlog-size", "100mb")...)
			m := master.Client(t)
			// Under the race detector, where campaigns are smaller, the load leaves little time for a snapshot.
			keys := min(20_000, campaign.Size(t, 100_000))
			m.Must(t, "DEBUG", "POPULATE", strconv.Itoa(keys), "many", "100")
			stop := load(t, master, 4, start(t, oracle.Real(t)))
			var replicas []*oracle.Client
			for range 2 {
				replicas = append(replicas, replicaOf(t, master).Client(t))
			}
			online := func() bool {
				return strings.Contains(m.Info(t, "slave0"), "state=online") && strings.Contains(m.Info(t, "slave1"), "state=online")
			}
			oracle.Eventually(t, "both replicas are online", online)
			for range 3 {
				m.Must(t, "CLIENT", "KILL", "TYPE", "replica")
				oracle.Eventually(t, "both replicas are back", online)
			}
			stop()
			if n, _ := m.Must(t, "WAIT", "2", "0").Int(); n != 2 {
				t.Errorf("WAIT returned %d", n)
			}
			for _, r := range replicas {
				sameData(t, m, r)
			}
			if full := m.Info(t, "sync_full"); full != "2" {
				t.Errorf("%s full synchronizations, want 2: %s partial ones", full, m.Info(t, "sync_partial_ok"))
			}
		})
	}
}
