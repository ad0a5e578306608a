//go:build unix

package interop

import (
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

const (
	sharedMemory = 8 << 20 // maxmemory
	fullFloods   = 20      // times that, written to the cache
)

// TestQueuesBesideCache floods database 1, while BullMQ, Sidekiq and sessions with TTLs use database 0.
func TestQueuesBesideCache(t *testing.T) {
	dir := installModules(t, "testdata/guide")
	extractGuide(t, dir)
	floods := max(campaign.Size(t, fullFloods), 4) // enough to fill the tier
	limit := []string{"--maxmemory", fmt.Sprint(sharedMemory)}
	withCache := slices.Concat(limit, []string{"--cache-databases", "1"})
	onServer := func(t *testing.T, bin oracle.Binary, args ...string) error {
		s := oracle.Start(t, bin, oracle.Options{TCP: true, Args: args})
		c, app := s.Client(t), startApplication(t, dir, "redis://"+s.Addr+"/0")
		for range floods {
			if err := app.flood(c, sharedMemory); err != nil {
				return err
			}
		}
		if c.InfoInt(t, "evicted_keys") == 0 {
			t.Error("nothing was evicted")
		}
		return app.finish()
	}
	for name, args := range map[string][]string{
		"plain":       nil,
		"tier":        {"--tier-dir", "tier", "--tier-max-size", "16mb"},
		"compression": {"--value-compression", "yes"},
	} {
		t.Run(name, func(t *testing.T) {
			if err := onServer(t, oracle.Ours(t), slices.Concat(withCache, args)...); err != nil {
				t.Error(err)
			}
		})
	}
	if floods < fullFloods { // package cachedb has failovers in simulated time
		return
	}
	for _, policy := range []string{"noeviction", "allkeys-lru", "volatile-lru"} {
		t.Run("Redis fails with "+policy, func(t *testing.T) {
			err := onServer(t, oracle.Newer(t, oracletest.Redis8), append(limit, "--maxmemory-policy", policy)...)
			if t.Log(err); err == nil {
				t.Error("it has passed")
			}
		})
	}
	t.Run("failovers", func(t *testing.T) {
		const failovers = 50
		g := grouptest.Start(t, grouptest.Options{
			Args: withCache, Password: groupPassword, ElectionTimeout: grouptest.SteadyTimeout,
		})
		app := startApplication(t, dir, startRelay(t, g)+"/0")
		for range failovers {
			leader := g.AwaitHealthy(t)
			if err := app.flood(leader.Client(t), fullFloods*sharedMemory/failovers); err != nil {
				t.Fatal(err)
			}
			app.submit()
			g.Transfer(t, g.Others(leader)[0])
		}
		if err := app.finish(); err != nil {
			t.Error(err)
		}
		if err := g.Verify(); err != nil {
			t.Error(err)
		}
	})
}

// An application has job queues, sessions and a cache.
type application struct {
	t                  *testing.T
	producers, workers []*report // their lines include the standard error
	inputs             []io.Writer
	jobs, sessions     []string
	cached             int
	random             *rand.ChaCha8
}

func startApplication(t *testing.T, dir, url string) *application {
	a := &application{t: t, random: rand.NewChaCha8([32]byte{})}
	start := func(name string, argv ...string) (*report, io.Writer) {
		cmd := exec.Command("sh", append([]string{"-c", `exec "$@" 2>&1`, "sh"}, argv...)...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Environ(), "REDIS_URL="+url)
		input, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		return startProgram(t, name, cmd), input
	}
	node := oracletest.Program(t, "node")
	for name, q := range map[string]struct{ produce, work []string }{
		"BullMQ": {produce: []string{node, "run_bullmq.js", "produce"}, work: []string{node, "run_bullmq.js", "work"}},
		"Sidekiq": {
			produce: []string{framework(t, "ruby"), "run_sidekiq.rb"},
			work:    []string{framework(t, "sidekiq"), "-r", "./run_sidekiq.rb", "-c", "2"},
		},
	} {
		producer, input := start(name+"'s producer", q.produce...)
		worker, _ := start(name+"'s worker", q.work...)
		a.producers = append(a.producers, producer)
		a.workers = append(a.workers, worker)
		a.inputs = append(a.inputs, input)
	}
	a.submit()
	a.awaitJobs(a.workers)
	return a
}

// submit starts to submit some jobs to each queue.
func (a *application) submit() {
	for range 5 {
		job := fmt.Sprintf("name-%05d", len(a.jobs))
		a.jobs = append(a.jobs, job)
		for _, input := range a.inputs {
			if _, err := fmt.Fprintln(input, job); err != nil {
				a.t.Fatal(err)
			}
		}
	}
}

func (a *application) awaitJobs(programs []*report) {
	a.t.Helper()
	for _, p := range programs {
		oracle.Eventually(a.t, p.name+" to print all jobs", func() bool {
			if p.exited.Load() {
				a.t.Fatalf("%s has exited: %q", p.name, p.lines())
			}
			return len(missing(a.jobs, p.lines())) == 0
		})
	}
}

// flood writes to the cache, while it adds jobs and sessions. It fails if a write is refused or a session is lost.
func (a *application) flood(c *oracle.Client, bytes int) error {
	const valueSize, valuesPerSession = 32 << 10, 32
	random := make([]byte, valueSize/2)
	for i := range bytes / valueSize {
		var commands [][]string
		if i%valuesPerSession == 0 {
			a.submit()
			session := fmt.Sprint("session:", len(a.sessions))
			a.sessions = append(a.sessions, session)
			commands = [][]string{{"SELECT", "0"}, {"SET", session, "v", "EX", "86400"}, {"SELECT", "1"}}
		}
		a.random.Read(random)
		a.cached++
		page := []string{"SET", fmt.Sprint("page:", a.cached), hex.EncodeToString(random), "EX", "86400"}
		for _, command := range append(commands, page) {
			if reply, err := c.Do(command...); err != nil || reply.IsError() {
				return fmt.Errorf("%s %s: %v, %v", command[0], command[1], reply, err)
			}
		}
	}
	c.Must(a.t, "SELECT", "0")
	if n, _ := c.Must(a.t, append([]string{"EXISTS"}, a.sessions...)...).Int(); int(n) != len(a.sessions) {
		return fmt.Errorf("%d of %d sessions are left", n, len(a.sessions))
	}
	a.awaitJobs(a.producers)
	return nil
}

var memoryComplaint = regexp.MustCompile(`(?i)evict|maxmemory|\bOOM\b`)

// finish waits until all jobs have run. It fails if a library has complained about memory.
func (a *application) finish() error {
	a.awaitJobs(a.workers)
	for _, p := range slices.Concat(a.producers, a.workers) {
		if i := slices.IndexFunc(p.lines(), memoryComplaint.MatchString); i >= 0 {
			return fmt.Errorf("%s: %s", p.name, strings.TrimSpace(p.lines()[i]))
		}
	}
	return nil
}
