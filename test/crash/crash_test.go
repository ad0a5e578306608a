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

// writer is one client and what it knows of its writes, numbered from 1.
type writer struct {
	name  string
	sent  int // number of the last write that may have reached the server
	acked int // number of the last write that was acknowledged
}

func (w *writer) key(n int) string { return fmt.Sprintf("%s:%d", w.name, n) }

// commands are what makes the next write: the key of its number, a counter beside it, now and then in a transaction.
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
		var replies []int // of each write in the batch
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

// check compares what is there after a restart with what the writer knows, and goes on from what is there.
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
	// The counter follows the key in a command of its own, unless both stand in a transaction.
	if n := int(count); n != have && (n != have-1 || have%3 == 0) {
		t.Errorf("%s: the counter is %d beside %d keys", w.name, n, have)
	}
	c.Must(t, "SET", w.name, strconv.Itoa(have))
	w.sent, w.acked = have, have
}

// TestKill kills a server under load, again and again, on the same files.
func TestKill(t *testing.T) {
	for _, policy := range []string{"always", "everysec", "no"} {
		t.Run(policy, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(campaign.Seed(t), uint64(len(policy))))
			k := &killing{dir: t.TempDir(), bin: oracle.Ours(t), policy: policy}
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

// killing is a server that is killed and started again.
type killing struct {
	dir     string
	bin     oracle.Binary
	policy  string
	writers []*writer
}

func (k *killing) start(t *testing.T) *oracle.Server {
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

// round checks what the last round has left, writes on, and kills the server at some write.
func (k *killing) round(t *testing.T, rng *rand.Rand, round int) {
	s := k.start(t)
	defer s.Kill() // again, unless the test ends before its time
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
	// What else is going on when the end comes. An error says that something is going on already.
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

// restart looks at the files for the last time; then the real server loads them, writes, rewrites, and leaves them to
// ours.
func (k *killing) restart(t *testing.T) {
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
		_, _ = c.Do("BGREWRITEAOF") // one may run by itself
		for n := range 100 {
			c.Must(t, "RPUSH", "list", strconv.Itoa(n))
			c.Must(t, "ZADD", "zset", strconv.Itoa(n), strconv.Itoa(n%7))
		}
	})
	if got := k.digest(t, k.bin, func(*oracle.Client) {}); got != theirs {
		t.Errorf("ours loads %s, the real server had %s", got, theirs)
	}
}

// digest starts a server on the files, has something done to it, kills it and returns a digest of what it had.
func (k *killing) digest(t *testing.T, bin oracle.Binary, do func(c *oracle.Client)) string {
	t.Helper()
	of := *k
	of.bin = bin
	s := of.start(t)
	defer s.Kill() // again, unless the test ends before its time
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
