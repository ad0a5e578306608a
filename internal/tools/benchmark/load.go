package benchmark

import (
	"errors"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	hdr "github.com/HdrHistogram/hdrhistogram-go"
)

// load is one run of one test against one server or cluster.
type load struct {
	opt     *options
	src     *workload
	nodes   []*node
	cluster *cluster // nil outside cluster mode
	span    span

	interval      float64 // nanoseconds between batches; 0 without a rate
	epoch         time.Time
	issued        atomic.Int64 // number of claimed batches
	nextAllowedAt atomic.Int64 // earliest time at which --rps allows the next batch, on the load's clock
	workers       []*worker
	began         int64 // start time on the load's clock; written before the workers run
	live          atomic.Int64

	stop    atomic.Bool
	failure atomic.Pointer[error] // the first error
}

// span is the length of a load: a duration, or a number of requests if the duration is 0.
type span struct {
	requests int64
	time     time.Duration
}

// worker holds the statistics of one event loop. Only that loop writes to it; the display reads the atomic fields
// concurrently.
type worker struct {
	load *load
	rng  *rand.Rand

	mu       sync.Mutex // used only by netEngine, where several goroutines share a worker
	latency  *hdr.Histogram
	kinds    []*hdr.Histogram // per-command latencies of a mixed workload
	finished atomic.Int64
	sumUs    atomic.Int64 // sum of the latencies of the finished requests
	lastAt   int64        // when the last batch ended, on the load's clock
	_        [64]byte     // prevents false sharing between workers
}

// engine performs the network I/O of a load.
type engine interface {
	// connect opens all connections.
	connect() error
	// run sends requests until all are answered or the load has failed.
	run()
	// close closes all connections.
	close()
}

func newLoad(o *options, src *workload, nodes []*node, c *cluster, s span) *load {
	l := &load{opt: o, src: src, nodes: nodes, cluster: c, span: s, epoch: time.Now()}
	if o.rate > 0 {
		l.interval = float64(time.Second) * float64(src.batch()) / o.rate
	}
	for i := range max(1, o.threads) {
		w := &worker{load: l, latency: newHistogram(o), rng: o.rng(i)}
		if len(src.commands) > 1 {
			for range src.commands {
				w.kinds = append(w.kinds, newHistogram(o))
			}
		}
		l.workers = append(l.workers, w)
	}
	return l
}

// now returns the load's clock: nanoseconds since epoch.
func (l *load) now() int64 { return int64(time.Since(l.epoch)) }

// claim reserves the next batch. ok is false if the load is over. due is the scheduled send time if a rate is set, and
// 0 otherwise.
func (l *load) claim() (due int64, ok bool) {
	k := l.issued.Add(1) - 1
	switch {
	case l.stop.Load() || l.span.time == 0 && k*int64(l.src.batch()) >= l.span.requests:
		return 0, false
	case l.opt.rateIsLimit:
		due = l.nextAllowed()
	case l.interval > 0:
		due = l.began + int64(float64(k)*l.interval)
	}
	if l.span.time != 0 && max(due, l.now()) >= l.began+int64(l.span.time) {
		return 0, false
	}
	return due, true
}

// nextAllowed reserves and returns the time at which --rps allows the next batch. A slow server can catch up on at most
// one second of missed batches.
func (l *load) nextAllowed() int64 {
	for {
		free := l.nextAllowedAt.Load()
		at := max(free, l.now()-int64(time.Second), l.began)
		if l.nextAllowedAt.CompareAndSwap(free, at+int64(l.interval)) {
			return at
		}
	}
}

// fail stops the load. Only the first error is kept.
func (l *load) fail(err error) {
	l.failure.CompareAndSwap(nil, &err)
	l.stop.Store(true)
}

// connLostError returns the error for a lost connection, in redis-benchmark's wording.
func connLostError(err error, reason string) error {
	if errors.Is(err, io.EOF) {
		return message("Error: Server closed the connection")
	}
	return messagef("Error: %s", reason)
}

// record records a batch with a latency of ns nanoseconds. kinds lists its commands in a mixed workload.
func (w *worker) record(ns, endedAt int64, kinds []uint8) {
	us := ns / 1000
	clamped := min(us, w.latency.HighestTrackableValue())
	batch := int64(w.load.src.batch())
	w.latency.RecordValues(clamped, batch)
	if w.kinds != nil {
		for _, k := range kinds {
			w.kinds[k].RecordValue(clamped)
		}
	}
	w.finished.Store(w.finished.Load() + batch)
	w.sumUs.Store(w.sumUs.Load() + us*batch)
	w.lastAt = endedAt
}

// handleErrorReply handles an error reply. After a cluster redirection, the slot map is refreshed and the load
// continues. Any other error ends the load, because results that include errors would be misleading.
func (l *load) handleErrorReply(n *node, seen *uint64, text string) error {
	if l.cluster != nil {
		if l.src.hasTag() {
			return l.cluster.handleRedirect(n, seen, text)
		}
		return messagef("Error from server %s: %s", n.endpoint, text)
	}
	return messagef("Error from server: %s", text)
}

// result holds the measurements of a load.
type result struct {
	title    string
	dataSize int
	finished int64
	elapsed  time.Duration
	latency  *hdr.Histogram
	kinds    []kindResult // per-command results of a mixed workload
}

type kindResult struct {
	name    string
	latency *hdr.Histogram
}

// run executes the load. If show is not nil, it displays the progress.
func (l *load) run(show *display) (*result, error) {
	// An event loop keeps its P while it waits in the kernel, so add Ps for the display, timers and the garbage
	// collector.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(runtime.NumCPU(), len(l.workers)+2)))
	e, err := newEngine(l)
	if err != nil {
		return nil, err
	}
	defer e.close()
	if err := e.connect(); err != nil {
		return nil, err
	}
	l.began = l.now()
	ended := show.start(l)
	e.run()
	ended()
	if err := l.failure.Load(); err != nil {
		return nil, *err
	}
	return l.result(), nil
}

func (l *load) result() *result {
	r := &result{latency: newHistogram(l.opt)}
	for i := range l.src.commands {
		if len(l.src.commands) > 1 {
			r.kinds = append(r.kinds, kindResult{l.src.commands[i].kind, newHistogram(l.opt)})
		}
	}
	last := l.began
	for _, w := range l.workers {
		r.latency.Merge(w.latency)
		for k, h := range w.kinds {
			r.kinds[k].latency.Merge(h)
		}
		r.finished += w.finished.Load()
		last = max(last, w.lastAt)
	}
	r.elapsed = max(time.Duration(last-l.began), time.Microsecond)
	return r
}

// merge adds the measurements of another run of the same test.
func (r *result) merge(other *result) {
	r.finished += other.finished
	r.elapsed += other.elapsed
	r.latency.Merge(other.latency)
	for i, k := range other.kinds {
		r.kinds[i].latency.Merge(k.latency)
	}
}

// perSecond returns the throughput in requests per second.
func (r *result) perSecond() float64 { return float64(r.finished) / r.elapsed.Seconds() }
