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
	src     *source
	nodes   []*node
	cluster *cluster // nil outside clusters
	span    span

	interval float64 // nanoseconds between two batches at a given rate; 0 without one
	epoch    time.Time
	issued   atomic.Int64 // batches that were claimed
	free     atomic.Int64 // when --rps allows the next one, on the load's clock
	lanes    []*lane
	began    int64 // when the load started, on the load's clock; written before the lanes run
	live     atomic.Int64

	stop    atomic.Bool
	failure atomic.Pointer[error] // the first one
}

// span is how long a load goes on: for so many requests or, unless it is 0, for so much time.
type span struct {
	requests int64
	time     time.Duration
}

// lane is what one event loop counts. Its loop alone writes to it; the display reads the atomic fields meanwhile.
type lane struct {
	load *load
	rng  *rand.Rand

	mu       sync.Mutex // only where the connections of a lane are goroutines
	latency  *hdr.Histogram
	kinds    []*hdr.Histogram // of a mixed load, by command
	finished atomic.Int64
	sumUs    atomic.Int64 // of latencies, over finished requests
	lastAt   int64        // when the last batch ended, on the load's clock
	_        [64]byte     // keeps the counters of two lanes off one cache line
}

// engine moves the bytes of a load.
type engine interface {
	// connect opens all connections.
	connect() error
	// run sends requests until all are answered or the load has failed.
	run()
	// close ends all connections.
	close()
}

func newLoad(o *options, src *source, nodes []*node, c *cluster, s span) *load {
	l := &load{opt: o, src: src, nodes: nodes, cluster: c, span: s, epoch: time.Now()}
	if o.rate > 0 {
		l.interval = float64(time.Second) * float64(src.batch()) / o.rate
	}
	for i := range max(1, o.threads) {
		n := &lane{load: l, latency: newHistogram(o), rng: o.rng(i)}
		if len(src.commands) > 1 {
			for range src.commands {
				n.kinds = append(n.kinds, newHistogram(o))
			}
		}
		l.lanes = append(l.lanes, n)
	}
	return l
}

// now is the load's clock in nanoseconds.
func (l *load) now() int64 { return int64(time.Since(l.epoch)) }

// claim takes the next batch, unless all are taken. At a given rate, due is when it has to be sent; else 0.
func (l *load) claim() (due int64, ok bool) {
	k := l.issued.Add(1) - 1
	switch {
	case l.stop.Load() || l.span.time == 0 && k*int64(l.src.batch()) >= l.span.requests:
		return 0, false
	case l.opt.limited:
		due = l.allowed()
	case l.interval > 0:
		due = l.began + int64(float64(k)*l.interval)
	}
	if l.span.time != 0 && max(due, l.now()) >= l.began+int64(l.span.time) {
		return 0, false
	}
	return due, true
}

// allowed is when --rps allows another batch. Batches that the server was too slow for may follow within a second.
func (l *load) allowed() int64 {
	for {
		free := l.free.Load()
		at := max(free, l.now()-int64(time.Second), l.began)
		if l.free.CompareAndSwap(free, at+int64(l.interval)) {
			return at
		}
	}
}

// fail ends the load; the first reason counts.
func (l *load) fail(err error) {
	l.failure.CompareAndSwap(nil, &err)
	l.stop.Store(true)
}

// lost is why a connection ended, as redis-benchmark says it.
func lost(err error, reason string) error {
	if errors.Is(err, io.EOF) {
		return message("Error: Server closed the connection")
	}
	return sayf("Error: %s", reason)
}

// record notes a batch that took ns nanoseconds. kinds are its commands in a mixed load.
func (n *lane) record(ns, endedAt int64, kinds []uint8) {
	us := ns / 1000
	clamped := min(us, n.latency.HighestTrackableValue())
	batch := int64(n.load.src.batch())
	n.latency.RecordValues(clamped, batch)
	if n.kinds != nil {
		for _, k := range kinds {
			n.kinds[k].RecordValue(clamped)
		}
	}
	n.finished.Store(n.finished.Load() + batch)
	n.sumUs.Store(n.sumUs.Load() + us*batch)
	n.lastAt = endedAt
}

// refused handles an error reply. In a cluster that has changed, it brings the connection's tag up to date and the
// load goes on; everything else ends the load, because figures of errors would mislead.
func (l *load) refused(n *node, seen *uint64, text string) error {
	if l.cluster != nil {
		if l.src.hasTag() {
			return l.cluster.redirected(n, seen, text)
		}
		return sayf("Error from server %s: %s", n.endpoint, text)
	}
	return sayf("Error from server: %s", text)
}

// result is what a load measured.
type result struct {
	title    string
	dataSize int
	finished int64
	elapsed  time.Duration
	latency  *hdr.Histogram
	kinds    []kindResult // of a mixed load
}

type kindResult struct {
	name    string
	latency *hdr.Histogram
}

// run carries the load out. show, if any, displays the progress in between.
func (l *load) run(show *display) (*result, error) {
	// A loop that waits in the kernel keeps its P; the display, timers and the collector need one too.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(max(runtime.NumCPU(), len(l.lanes)+2)))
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
	for _, n := range l.lanes {
		r.latency.Merge(n.latency)
		for k, h := range n.kinds {
			r.kinds[k].latency.Merge(h)
		}
		r.finished += n.finished.Load()
		last = max(last, n.lastAt)
	}
	r.elapsed = max(time.Duration(last-l.began), time.Microsecond)
	return r
}

// merge adds what another run of the same test measured.
func (r *result) merge(other *result) {
	r.finished += other.finished
	r.elapsed += other.elapsed
	r.latency.Merge(other.latency)
	for i, k := range other.kinds {
		r.kinds[i].latency.Merge(k.latency)
	}
}

// perSecond is the throughput.
func (r *result) perSecond() float64 { return float64(r.finished) / r.elapsed.Seconds() }
