package raftnode

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/observe/infotext"
	"vermilion/internal/observe/latency"
	"vermilion/internal/server/engine"
)

// timings holds the durations that the statistics of commands do not show. They are measured for each batch of writes,
// not for each command.
type timings struct {
	commit, fsync, apply stopwatch
	slowFsyncs           streak

	monitor   *latency.Monitor
	threshold atomic.Int64 // for monitor, in ms

	mu         sync.Mutex             // guards roundTrips; leaf lock, except for those of the histograms
	roundTrips map[string]*roundTrips // by the address of the peer
}

// roundTrips describes the round trips to one peer.
type roundTrips struct {
	latency.Histogram
	slow streak
}

// stopwatch measures one kind of event.
type stopwatch struct {
	latency.Histogram
	timings *timings
	event   string
}

// defaultThreshold applies while latency-monitor-threshold is 0, in ms. A slow commit never appears in SLOWLOG, so it
// would leave no trace with the default settings otherwise.
const defaultThreshold = 100

func (t *timings) init(e *engine.Engine) {
	t.monitor = &e.Diagnostics.Latency
	t.roundTrips = map[string]*roundTrips{}
	t.commit = stopwatch{timings: t, event: latency.RaftCommit}
	t.fsync = stopwatch{timings: t, event: latency.RaftFsync}
	t.apply = stopwatch{timings: t, event: latency.RaftApply}
	copyThreshold := func() error {
		t.threshold.Store(cmp.Or(e.Cfg.LatencyMonitorThreshold, defaultThreshold))
		return nil
	}
	_ = copyThreshold() // cannot fail
	e.Cfg.OnChange(copyThreshold, "latency-monitor-threshold")
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, t.reset)
}

func (t *timings) reset() {
	t.commit.Reset()
	t.fsync.Reset()
	t.apply.Reset()
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.roundTrips)
}

// stop records an event that ends now, and returns its duration.
func (s *stopwatch) stop(began time.Time) time.Duration {
	d := time.Since(began)
	s.Record(d)
	s.timings.monitor.Record(s.event, int64(d), s.timings.threshold.Load())
	return d
}

// roundTripsTo returns the round trips to the peer at an address.
func (t *timings) roundTripsTo(address string) *roundTrips {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.roundTrips[address] == nil {
		t.roundTrips[address] = new(roundTrips)
	}
	return t.roundTrips[address]
}

// keepPeers forgets the round trips to all other addresses.
func (t *timings) keepPeers(addresses []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.roundTrips, func(a string, _ *roundTrips) bool { return !slices.Contains(addresses, a) })
}

// info writes the fields of INFO raft that describe the last slow commit.
func (t *timings) info(i *infotext.Writer) {
	var last latency.Sample
	if e, ok := t.monitor.Event(latency.RaftCommit); ok {
		last = e.Samples[len(e.Samples)-1]
	}
	i.Num("raft_last_slow_commit_time", last.Unix)
	i.Num("raft_last_slow_commit_ms", last.Ms)
}

// Timing is the distribution of one kind of duration.
type Timing struct {
	Name   string // for INFO and the metrics
	Peer   string // the client address of the other node of a round trip, or ""
	Counts *latency.Counts
	Sum    time.Duration
}

// Timings returns the durations of this node's commits, writes to its log, applying, and round trips to its peers. Any
// goroutine may call it.
func (g *Group) Timings() (all []Timing) {
	add := func(name, peer string, h *latency.Histogram) {
		counts, sum := h.Snapshot()
		all = append(all, Timing{name, peer, counts, sum})
	}
	t, s := &g.timings, g.Status()
	add("raft_commit_usec", "", &t.commit.Histogram)
	add("raft_fsync_usec", "", &t.fsync.Histogram)
	add("raft_apply_usec", "", &t.apply.Histogram)
	for _, address := range allAddresses(s) {
		if address != s.Address {
			add("raft_round_trip_usec", clientAddress(address), &t.roundTripsTo(address).Histogram)
		}
	}
	return all
}

// waitingBatches lists the batches of a tenure that have not committed, oldest first.
type waitingBatches []waitingBatch

type waitingBatch struct {
	start int64 // the local offset before its first write
	began time.Time
}

// begin adds a batch that gets its first write now.
func (w *waitingBatches) begin(start int64) { *w = append(*w, waitingBatch{start, time.Now()}) }

// end removes the batches up to a committed local offset, and records how long they have waited.
func (w *waitingBatches) end(committed int64, s *stopwatch) {
	n := 0
	for ; n < len(*w) && (*w)[n].start < committed; n++ {
		s.stop((*w)[n].began)
	}
	*w = slices.Delete(*w, 0, n)
}
