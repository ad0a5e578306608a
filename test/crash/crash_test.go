package crash

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

const writers = 4

// writer is a client that tracks its writes, which are numbered from 1.
type writer struct {
	name  string
	sent  int // number of the last write that may have reached the server
	acked int // number of the last write that was acknowledged
}

func (w *writer) key(n int) string { return fmt.Sprintf("%s:%d", w.name, n) }

// commands returns the commands for write n: they set a numbered key and update a counter, sometimes in a transaction.
func (w *writer) commands(n int) [][]string {
	set := []string{"SET", w.key(n), strconv.Itoa(n)}
	count := []string{"INCR", w.name}
	if n%3 == 0 {
		return [][]string{{"MULTI"}, set, count, {"EXEC"}}
	}
	return [][]string{set, count}
}

// run writes until the connection breaks.
func (w *writer) run(c *oracle.Client, depth int, ackedOne func()) error {
	for {
		var out []byte
		var replies []int // number of replies for each write in the batch
		for range depth {
			w.sent++
			cmds := w.commands(w.sent)
			for _, argv := range cmds {
				out = oracle.AppendCommand(out, argv...)
			}
			replies = append(replies, len(cmds))
		}
		if c.Write(out) != nil {
			return nil
		}
		for _, n := range replies {
			for range n {
				r, err := c.Read()
				if err != nil {
					return nil
				}
				if r.IsError() {
					return fmt.Errorf("%s: %s", w.name, r)
				}
			}
			w.acked++
			ackedOne()
		}
	}
}

// check verifies the recovered data against the writer's records, and resumes from the last recovered write.
func (w *writer) check(t *testing.T, c *oracle.Client, always bool) {
	t.Helper()
	have := 0
	for !c.Must(t, "GET", w.key(have+1)).Null {
		have++
	}
	if have > w.sent {
		t.Errorf("%s: %d writes are there, %d were sent", w.name, have, w.sent)
	}
	if always && have < w.acked {
		t.Errorf("%s: %d writes are there, %d were acknowledged", w.name, have, w.acked)
	}
	count, _ := c.Must(t, "GET", w.name).Int()
	// Outside a transaction, the counter is updated after the key and may lag by one.
	if n := int(count); n != have && (n != have-1 || have%3 == 0) {
		t.Errorf("%s: the counter is %d, but there are %d keys", w.name, n, have)
	}
	c.Must(t, "SET", w.name, strconv.Itoa(have))
	w.sent, w.acked = have, have
}

// TestKill repeatedly kills a server under load and restarts it with the same files.
func TestKill(t *testing.T) {
	for _, policy := range []string{"always", "everysec", "no"} {
		t.Run(policy, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(campaign.Seed(t), uint64(len(policy))))
			k := &crashTest{dir: t.TempDir(), bin: oracle.Ours(t), policy: policy}
			for i := range writers {
				k.writers = append(k.writers, &writer{name: fmt.Sprintf("w%d", i)})
			}
			const kindsOfRounds = 4
			for round := range max(kindsOfRounds, campaign.Size(t, 20)) {
				k.round(t, rng, round)
				if t.Failed() {
					t.Fatalf("in round %d", round)
				}
			}
			k.restart(t)
		})
	}
}

// crashTest holds the state of a server that is repeatedly killed and restarted.
type crashTest struct {
	dir     string
	bin     oracle.Binary
	policy  string
	writers []*writer
}

func (k *crashTest) start(t *testing.T) *oracle.Server {
	t.Helper()
	args := []string{
		"--appendonly", "yes", "--appendfsync", k.policy, "--io-threads", "2", "--auto-aof-rewrite-min-size", "64kb",
	}
	s, err := oracle.Launch(k.bin, k.dir, oracle.Options{Args: args})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// round verifies the data from the previous round, continues writing, and kills the server at a random write.
func (k *crashTest) round(t *testing.T, rng *rand.Rand, round int) {
	s := k.start(t)
	defer s.Kill() // in case the test ends early
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, w := range k.writers {
		w.check(t, c, k.policy == "always")
	}
	c.Must(t, "CONFIG", "SET", "aof-use-rdb-preamble", []string{"yes", "no"}[round/2%2])

	var mu sync.Mutex
	enough, left := make(chan struct{}), 100+rng.IntN(900)
	ackedOne := func() {
		mu.Lock()
		defer mu.Unlock()
		left--
		if left == 0 {
			close(enough)
		}
	}
	var running sync.WaitGroup
	for i, w := range k.writers {
		c, err := s.Dial()
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			defer c.Close()
			if err := w.run(c, 1+9*(i%2), ackedOne); err != nil {
				t.Error(err)
				ackedOne()
			}
		})
	}
	// Start a background operation for the kill to interrupt. An error means that one is already running.
	_, _ = c.Do([]string{"PING", "BGREWRITEAOF", "BGSAVE", "BGREWRITEAOF"}[round%4])
	<-enough
	if round%4 == 3 {
		_, _ = c.Do("BGREWRITEAOF")
	}
	if err := s.Abort(); err != nil {
		t.Error(err)
	}
	running.Wait()
}

// restart verifies the files a final time. Redis then loads, extends and rewrites them, and Vermilion loads the result.
func (k *crashTest) restart(t *testing.T) {
	ours := k.digest(t, k.bin, func(c *oracle.Client) {
		for _, w := range k.writers {
			w.check(t, c, k.policy == "always")
		}
	})
	real := oracle.Real(t)
	if got := k.digest(t, real, func(*oracle.Client) {}); got != ours {
		t.Errorf("the real server loads %s, ours had %s", got, ours)
	}
	theirs := k.digest(t, real, func(c *oracle.Client) {
		_, _ = c.Do("BGREWRITEAOF") // an automatic rewrite may already be running
		for n := range 100 {
			c.Must(t, "RPUSH", "list", strconv.Itoa(n))
			c.Must(t, "ZADD", "zset", strconv.Itoa(n), strconv.Itoa(n%7))
		}
	})
	if got := k.digest(t, k.bin, func(*oracle.Client) {}); got != theirs {
		t.Errorf("ours loads %s, the real server had %s", got, theirs)
	}
}

// digest starts a server on the files, calls do, kills the server and returns a digest of its data.
func (k *crashTest) digest(t *testing.T, bin oracle.Binary, do func(c *oracle.Client)) string {
	t.Helper()
	of := *k
	of.bin = bin
	s := of.start(t)
	defer s.Kill() // in case the test ends early
	c, err := s.Dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	do(c)
	text := c.Digest(t)
	if err := s.Abort(); err != nil {
		t.Error(err)
	}
	return text
}
