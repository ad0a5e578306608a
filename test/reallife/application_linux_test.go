package reallife

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// maxShortTTL limits the TTLs that run out during the test.
const maxShortTTL = 20 * time.Second

// An application is the load. Its rate and the size of its data are constant.
type application struct {
	jobs    *jobQueue
	caches  []*cache
	catalog *catalog

	workers []*worker
	stop    func() // ends the workers, but not the processing of jobs
}

func startApplication(t *testing.T, c *grouptest.Cluster) *application {
	client := connect(t, c)
	seeds := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	newRand := func() *rand.Rand { return rand.New(rand.NewPCG(seeds.Uint64(), 0)) }
	app := &application{jobs: startJobQueue(t, client, newRand()), catalog: newCatalog(t, c, client, newRand())}
	app.workers = []*worker{
		{name: "jobs", perSecond: 20, step: app.jobs.enqueue},
		{name: "catalog", perSecond: 10, step: app.catalog.update},
	}
	for _, name := range []string{"pages", "sessions"} {
		cache := newCache(t, client, name, newRand())
		app.caches = append(app.caches, cache)
		app.workers = append(app.workers, &worker{name: name, perSecond: 50, step: cache.access})
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, w := range app.workers {
		running.Go(func() { w.run(ctx, t) })
	}
	app.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(app.stop)
	return app
}

func connect(t *testing.T, c *grouptest.Cluster) *redis.ClusterClient {
	logging.Disable() // it would report each attempt to reach a killed node
	options := &redis.ClusterOptions{
		// A write that has timed out could still overwrite a later one, which would look like a wrong read.
		ReadTimeout: time.Minute,
		// A pool that grows with each burst would look like a leak of file descriptors.
		PoolSize: 3,
		// By default, go-redis keeps dialing a dead leader for up to a minute.
		ClusterStateReloadInterval: time.Second,
		Protocol:                   2,
	}
	for _, n := range c.Shards[0].Nodes {
		options.Addrs = append(options.Addrs, n.Addr)
	}
	client := redis.NewClusterClient(options)
	t.Cleanup(func() { client.Close() })
	return client
}

// awaitService waits until each worker has taken several more steps without an error. It ends a test that has failed.
func (app *application) awaitService(t *testing.T) {
	t.Helper()
	for _, w := range app.workers {
		w.streak.Store(0)
	}
	for _, w := range app.workers {
		oracle.Eventually(t, "service for "+w.name, func() bool { return t.Failed() || w.streak.Load() >= 10 })
	}
	if t.Failed() {
		t.FailNow()
	}
}

func (app *application) checkCaches(t *testing.T) {
	for _, c := range app.caches {
		t.Logf("%s: %d hits, %d misses", c.name, c.hits, c.misses)
		for i := range cacheKeys {
			_, err := c.read(t.Context(), i)
			check(t, err)
		}
	}
}

func (app *application) String() string {
	var counts []string
	for _, w := range app.workers {
		counts = append(counts, fmt.Sprintf("%s %d (%d interrupted)", w.name, w.steps.Load(), w.interrupted.Load()))
	}
	return strings.Join(counts, ", ")
}

// A worker repeats a step at a fixed rate.
type worker struct {
	name      string
	perSecond int
	step      func(context.Context) error

	steps, interrupted atomic.Int64
	streak             atomic.Int64 // consecutive steps without an error
}

// interruption matches the errors that a failover or a migration can cause. asynq passes on only their text.
var interruption = regexp.MustCompile(
	`MOVED|CLUSTERDOWN|TRYAGAIN|LOADING|MASTERDOWN|READONLY|EOF|connection (refused|reset)|broken pipe`)

// run ends with ctx, or fails the test at the first error that is not an interruption.
func (w *worker) run(ctx context.Context, t *testing.T) {
	for tick := time.Tick(time.Second / time.Duration(w.perSecond)); ctx.Err() == nil; <-tick {
		err := w.step(context.WithoutCancel(ctx))
		w.steps.Add(1)
		switch {
		case err == nil:
			w.streak.Add(1)
		case interruption.MatchString(err.Error()):
			w.interrupted.Add(1)
			w.streak.Store(0)
		default:
			t.Errorf("%s: %v", w.name, err)
			return
		}
	}
}

var colors = strings.Fields("amber black blue brown crimson gray green indigo olive purple silver white")

// record returns a compressible value with about 50 bytes for each item. It depends only on the arguments.
func record(id, items int) string {
	rng := rand.New(rand.NewPCG(uint64(id), 0))
	lines := make([]string, items)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"color":%q,"quantity":%d,"available":true}`, pick(rng, colors), rng.IntN(1000))
	}
	return fmt.Sprintf(`{"id":%d,"items":[%s]}`, id, strings.Join(lines, ","))
}

func pick(rng *rand.Rand, list []string) string { return list[rng.IntN(len(list))] }

func shortTTL(rng *rand.Rand) time.Duration {
	return maxShortTTL - time.Duration(rng.Int64N(int64(maxShortTTL-time.Second)))
}
