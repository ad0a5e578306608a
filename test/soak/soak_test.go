package soak

import (
	"flag"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/oracle"
)

var (
	lasts = flag.Duration("lasts", 20*time.Second, "how long the load lasts")
	limit = flag.Int("megabytes", 100, "how much memory the data may take")
	of    = flag.String("of", "ours", "whose servers live: ours, redis8 or valkey9")
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(oracle.Main(m))
}

// The allowed memory overhead compared with a new process with the same data: 10% plus a fixed amount. The fixed amount
// covers a few half-empty slabs per size class and stripe, and replica buffers.
const (
	moreMemory  = 1.1
	extraMemory = 24 << 20
)

func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a minute")
	}
	bin, dir := oracle.Named(t, *of), t.TempDir()
	opts := oracle.Options{TCP: true, Args: []string{
		"--appendonly", "yes", "--maxmemory", strconv.Itoa(*limit << 20), "--maxmemory-policy", "allkeys-lru",
		"--repl-diskless-sync-delay", "0", "--hash-max-listpack-entries", "64",
	}}
	master, err := oracle.Launch(bin, dir, opts)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { master.Kill() }()
	replica := oracle.Start(t, bin, oracle.Options{TCP: true, Args: []string{"--replicaof", master.HostPort()}})

	l := &load{server: master, began: time.Now(), ends: time.Now().Add(*lasts), failed: make(chan error, 1)}
	var actors sync.WaitGroup
	seed := campaign.Seed(t)
	acts := []func(*rand.Rand) error{l.write, l.write, l.write, l.disconnectAbruptly, l.cutReplica, l.save, l.rewrite}
	for i, act := range acts {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		actors.Go(func() { l.note(act(rng)) })
	}
	actors.Wait()
	select {
	case err := <-l.failed:
		t.Fatalf("%v\n%s", err, master.Log.Tail())
	default:
	}
	t.Logf("%d commands", l.commands.Load())

	c := master.Client(t)
	oracle.Eventually(t, "all that has a time to live has expired", func() bool {
		text := string(c.Must(t, "INFO", "keyspace").Text)
		return strings.Contains(text, "expires=0") && strings.Contains(text, "subexpiry=0")
	})
	data := c.Digest(t)
	oracle.Eventually(t, "the replica has everything", func() bool {
		r := replica.Client(t)
		return r.Info(t, "master_link_status") == "up" && r.Info(t, "slave_repl_offset") == c.Info(t, "master_repl_offset")
	})
	if replica.Client(t).Digest(t) != data {
		t.Error("the replica has other data than its master")
	}
	old := idleMemory(t, master)
	if err := master.Stop(); err != nil {
		t.Fatal(err)
	}
	if master, err = oracle.Launch(bin, dir, opts); err != nil {
		t.Fatal(err)
	}
	if master.Client(t).Digest(t) != data {
		t.Error("after a restart the data is not the same")
	}
	fresh := idleMemory(t, master)
	t.Logf("memory: %d MiB after %v, %d MiB after a restart", old>>20, *lasts, fresh>>20)
	if float64(old) > moreMemory*float64(fresh)+extraMemory {
		t.Error("the process has far more memory than a fresh one with the same data")
	}
}

// idleMemory returns the memory of an idle process after it has released its unused memory.
func idleMemory(t *testing.T, s *oracle.Server) int64 {
	t.Helper()
	least, since := int64(1<<62), time.Now()
	for time.Since(since) < 12*time.Second { // the server revisits each part of its memory every 10 seconds
		now, err := s.RSS()
		if err != nil {
			t.Fatal(err)
		}
		if now < least-least/100 {
			least, since = now, time.Now()
		}
		time.Sleep(100 * time.Millisecond)
	}
	return least
}
