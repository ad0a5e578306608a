package info

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/observe/latency"
	"vermilion/internal/observe/metrics"
	"vermilion/internal/observe/slowlog"
	"vermilion/internal/server/accounts"
	"vermilion/internal/server/durable/raftnode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
	"vermilion/internal/server/listen"
	"vermilion/internal/storage/arena"
	"vermilion/internal/types"
	"vermilion/internal/vector/hnsw"
)

// ListenMetrics starts listening on metrics-port, replacing the current listener.
func (o *Observer) ListenMetrics() (err error) {
	m := &o.metrics
	m.close()
	if o.cfg.MetricsPort == 0 || o.engine.WithGateDisabled() {
		return nil
	}
	address := net.JoinHostPort(o.cfg.MetricsBind, strconv.Itoa(o.cfg.MetricsPort))
	m.listener, err = o.engine.Ports.Net.Listen(net.ListenConfig{}, "tcp", address)
	if err != nil {
		m.listener = nil // ensure that the interface value is nil
		o.engine.Log.Warningf("Warning: Could not create the listening socket for metrics: %v", err)
		return &listen.ListenError{Text: fmt.Sprintf("Failed listening on port %d (metrics), aborting.",
			o.cfg.MetricsPort)}
	}
	if m.turns == nil {
		m.turns = map[string]turnstile{"/metrics": make(turnstile, 1), "/healthz": make(turnstile, 1)}
	}
	go o.serveMetrics(m.listener)
	return nil
}

// ExportSentinel limits the metrics to the INFO sections with the given lowercase names, and adds those that collect
// returns. collect runs on the first event loop. ExportSentinel must be called before the server starts.
func (o *Observer) ExportSentinel(sections []string, collect func() *metrics.Set) {
	o.metrics.sentinelSections, o.metrics.collectSentinel = sections, collect
}

func (m *metricsEndpoint) close() {
	if m.listener != nil {
		m.listener.Close()
		m.listener = nil
	}
}

// StopMetrics shuts down the endpoint permanently. The caller must not hold the gate.
func (o *Observer) StopMetrics() {
	_ = o.engine.WithGate(func(w *keyspace.Worker) { // fails only if already stopped
		w.CloseGate()
		defer w.OpenGate()
		o.metrics.close()
		o.engine.DisableWithGate()
	})
}

// serveMetrics answers HTTP requests until the listener is closed.
func (o *Observer) serveMetrics(ln net.Listener) {
	defer crash.Guard()
	server := http.Server{
		Handler:        http.HandlerFunc(o.answerHTTP),
		ReadTimeout:    httpTimeout,
		WriteTimeout:   httpTimeout,
		MaxHeaderBytes: httpMaxHead,
		ErrorLog:       log.New(io.Discard, "", 0), // clients must not be able to fill the log
		ConnContext:    httpConnContext,
	}
	server.SetKeepAlivesEnabled(false)                            // an idle connection would use up the budget
	_ = server.Serve(budgetListener{ln, &o.engine.Ports.Preauth}) // fails when the listener is closed
}

func (o *Observer) answerHTTP(w http.ResponseWriter, r *http.Request) {
	defer crash.Guard()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	status, body := o.pageInTurn(r)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	// The time that a scrape has had to wait does not count against the client.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(httpTimeout))
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails if the client has gone
}

// pageInTurn is like page, but lets only one request for each path wait for the event loops.
func (o *Observer) pageInTurn(r *http.Request) (status int, body []byte) {
	if turn := o.metrics.turns[r.URL.Path]; turn != nil {
		if !turn.enter(r.Context()) {
			return http.StatusServiceUnavailable, nil
		}
		defer turn.leave()
	}
	return o.page(r.URL.Path)
}

// page returns the HTTP status and body for a path.
func (o *Observer) page(path string) (status int, body []byte) {
	const ok, unavailable = http.StatusOK, http.StatusServiceUnavailable
	switch path {
	case "/metrics":
		f, err := o.scrape()
		if err != nil {
			return unavailable, []byte(err.Error() + "\n")
		}
		return ok, f.text()
	case "/healthz": // takes the gate in shared mode, so that a stuck server fails the check
		var obstacle string
		err := o.engine.WithGate(func(*keyspace.Worker) { obstacle = o.engine.WhyNoReads() })
		switch {
		case err != nil:
			return unavailable, []byte(err.Error() + "\n")
		case obstacle != "":
			return unavailable, []byte(obstacle + "\n")
		}
		return ok, []byte("ok\n")
	case "/ready", "/leader": // do not take the gate, because a slow command is no reason to look for another node
		check := o.readinessCheck(path)
		if check == nil {
			break
		}
		if err := check(); err != nil {
			return unavailable, []byte(err.Error() + "\n")
		}
		return ok, []byte("ok\n")
	}
	return http.StatusNotFound, []byte("see /metrics and /healthz\n")
}

// readinessCheck returns the check behind /ready or /leader, or nil if this kind of server has none.
func (o *Observer) readinessCheck(path string) func() error {
	switch {
	case o.group != nil && path == "/leader":
		return o.group.CheckLeader
	case o.group != nil:
		return o.group.CheckReady
	case o.engine.Conditions.Any(engine.IsClustered) && path == "/ready":
		return o.membership.Node.CheckReady
	}
	return nil
}

// metricsSnapshot is the data that a scrape copies during its survey. It is formatted afterwards.
type metricsSnapshot struct {
	set            *metrics.Set // holds the metrics of a Sentinel, and receives all others
	started        time.Time
	databases      int
	info           infotext.Writer // all INFO sections except those that are slow to format
	config         []config.Pair
	limits         string // client-output-buffer-limit
	commands       engine.CommandStats
	accounts       *accounts.Report // nil in Sentinel mode
	percentiles    []float64        // latency percentiles to report
	events         []latency.Event
	raft           []raftnode.Timing
	slow           slowlog.Entry // the latest slow log entry, or zero
	slowCount      int
	loops          []loopLoad
	indexes        []registry.Metrics
	vectors        types.VectorTotals
	recallFound    int64 // true nearest neighbors that vector searches found; the numerator of the recall
	recallExpected int64 // true nearest neighbors that those searches should have found; the denominator
	gateClosures   int64
	activeLoops    int
	duration       time.Duration // of the survey
}

// scrape takes a snapshot of the metrics. Snapshots pause each event loop in turn, so they are rate-limited.
func (o *Observer) scrape() (metricsSnapshot, error) {
	m := &o.metrics
	time.Sleep(time.Until(m.nextScrape))
	f, err := o.takeSnapshot()
	m.nextScrape = time.Now().Add(scrapeGapFactor * f.duration)
	return f, err
}

func (o *Observer) takeSnapshot() (f metricsSnapshot, err error) {
	f.started = o.engine.Lifecycle.Started
	if o.metrics.collectSentinel == nil {
		f.set, f.databases = metrics.NewSet(), o.space.Databases()
	} else {
		f.set, err = o.sentinelMetrics()
		if err != nil {
			return f, err
		}
	}
	err = o.engine.WithGate(func(w *keyspace.Worker) {
		w.Survey(func() { o.collectMetrics(w, &f) })
		o.membership.WriteHealth(&f.info)
	})
	f.gateClosures = o.space.GateClosures()
	f.activeLoops = o.engine.Poll.Active()
	f.recallFound, f.recallExpected = o.engine.Vectors.Recall()
	f.events = o.engine.Diagnostics.Latency.All()
	if o.group != nil {
		f.raft = o.group.Timings()
	}
	f.slowCount = o.engine.Diagnostics.SlowLog.Len()
	if last := o.engine.Diagnostics.SlowLog.Latest(1); len(last) != 0 {
		f.slow = last[0]
	}
	return f, err
}

// sentinelMetrics fetches the metrics of a Sentinel from the event loop that owns its state.
func (o *Observer) sentinelMetrics() (*metrics.Set, error) {
	result := make(chan *metrics.Set, 1)
	o.engine.Post(func() { result <- o.metrics.collectSentinel() })
	select {
	case set := <-result:
		return set, nil
	case <-time.After(httpTimeout): // a loop that has stopped drops the function
		return nil, errors.New("the Sentinel does not respond")
	}
}

// collectMetrics fills in the parts of f that need a survey, which w must be running.
func (o *Observer) collectMetrics(w *keyspace.Worker, f *metricsSnapshot) {
	began := time.Now()
	w.ReadClock()
	f.info.Text = o.appendInfo(nil, w, func(i *Section) bool {
		if only := o.metrics.sentinelSections; only != nil {
			return slices.Contains(only, i.name)
		}
		return i.Title != "Commandstats" && i.Title != "Latencystats" && i.Title != "Keysizes" && i.Title != "Users"
	})
	if o.metrics.sentinelSections == nil {
		f.accounts = o.accountsReport(&infotext.Writer{Worker: w})
	}
	f.loops = slices.Clone(o.census.loops)
	f.commands = o.engine.CommandStats(w, true)
	if o.cfg.LatencyTracking {
		f.percentiles = slices.Clone(o.cfg.LatencyTrackingInfoPercentiles)
	}
	f.config = o.cfg.Get("io-threads", "maxclients", "maxmemory", "repl-backlog-size")
	f.limits = o.cfg.Get("client-output-buffer-limit")[0].Value
	f.indexes = o.search.Indexes.Metrics()
	o.space.EachArena(w, func(a *arena.Arena) { f.vectors.Add(types.VectorTotalsOf(a)) })
	f.duration = time.Since(began)
}

// text returns the snapshot in the Prometheus text format.
func (f *metricsSnapshot) text() []byte {
	set := f.set
	gauge := func(name string, n int64, labels ...string) {
		set.Add(name, metrics.Gauge, strconv.FormatInt(n, 10), labels...)
	}
	seconds := func(name string, d time.Duration, labels ...string) {
		set.Add(name, metrics.Gauge, strconv.FormatFloat(d.Seconds(), 'g', -1, 64), labels...)
	}
	gauge("redis_up", 1)
	gauge("redis_start_time_seconds", f.started.Unix())
	infoCommands(&f.info, f.commands, false)
	infoLatencies(&f.info, f.commands, f.percentiles)
	set.Info(string(f.info.Text), f.databases)
	for _, p := range f.config {
		set.Add("redis_config_"+strings.ReplaceAll(p.Name, "-", "_"), metrics.Gauge, p.Value)
	}
	for limit := strings.Fields(f.limits); len(limit) >= 4; limit = limit[4:] {
		set.Add("redis_config_client_output_buffer_limit_bytes", metrics.Gauge, limit[1], "class", limit[0], "limit",
			"hard")
		set.Add("redis_config_client_output_buffer_limit_bytes", metrics.Gauge, limit[2], "class", limit[0], "limit",
			"soft")
		set.Add("redis_config_client_output_buffer_limit_overcome_seconds", metrics.Gauge, limit[3], "class", limit[0],
			"limit", "soft")
	}
	f.commands.Each(func(row *cmdtable.Row, t *engine.RowStats) {
		if t.Hist != nil {
			set.AddHistogram("redis_commands_latencies_usec", t.Hist.Steps().Cumulative(), t.Ns/1000,
				"cmd", row.FullName())
		}
	})
	addRaftHistograms(set, f.raft)
	if f.accounts != nil {
		f.accounts.AddMetrics(set)
	}
	for _, e := range f.events {
		last := e.Samples[len(e.Samples)-1]
		gauge("redis_latency_spike_last", last.Unix, "event_name", e.Name)
		seconds("redis_latency_spike_duration_seconds", time.Duration(last.Ms)*time.Millisecond, "event_name", e.Name)
	}
	gauge("redis_slowlog_length", int64(f.slowCount))
	gauge("redis_slowlog_last_id", f.slow.ID)
	seconds("redis_last_slow_execution_duration_seconds", time.Duration(f.slow.Value)*time.Microsecond)
	gauge("vermilion_event_loops_active", int64(f.activeLoops))
	for i, l := range f.loops {
		gauge("vermilion_event_loop_clients", l.clients, "loop", strconv.Itoa(i))
		set.Add("vermilion_event_loop_commands_total", metrics.Counter, strconv.FormatInt(l.commands, 10), "loop",
			strconv.Itoa(i))
	}
	for _, ix := range f.indexes {
		gauge("vermilion_search_documents", int64(ix.Documents), "index", ix.Index)
		gauge("vermilion_search_index_bytes", ix.Bytes, "index", ix.Index)
		filled, uses := strconv.FormatFloat(ix.Progress, 'g', 4, 64), strconv.FormatInt(ix.Uses, 10)
		set.Add("vermilion_search_filled_ratio", metrics.Gauge, filled, "index", ix.Index)
		set.Add("vermilion_search_uses_total", metrics.Counter, uses, "index", ix.Index)
		gauge("vermilion_search_documents_not_indexed", int64(ix.IndexingFailures), "index", ix.Index)
		gauge("vermilion_search_index_failed", infotext.Flag(ix.Failed), "index", ix.Index)
		panics := strconv.FormatInt(ix.Panics, 10)
		set.Add("vermilion_search_indexing_panics_total", metrics.Counter, panics, "index", ix.Index)
	}
	gauge("vermilion_vector_sets", int64(f.vectors.Sets))
	gauge("vermilion_vector_elements", int64(f.vectors.Elements))
	gauge("vermilion_vector_graph_bytes", int64(f.vectors.Bytes))
	gauge("vermilion_vectors_waiting", int64(hnsw.TotalPending()))
	set.Add("vermilion_vector_hits_expected_total", metrics.Counter, strconv.FormatInt(f.recallExpected, 10))
	set.Add("vermilion_vector_hits_found_total", metrics.Counter, strconv.FormatInt(f.recallFound, 10))
	set.Add("vermilion_global_pauses_total", metrics.Counter, strconv.FormatInt(f.gateClosures, 10))
	seconds("vermilion_scrape_pause_seconds", f.duration)
	return set.Text()
}

// metricsEndpoint is the state of the HTTP endpoint, which runs on its own goroutines.
type metricsEndpoint struct {
	listener net.Listener // nil if not listening; after startup, protected by holding the gate exclusively

	// These fields are nil unless in Sentinel mode; see ExportSentinel.
	sentinelSections []string
	collectSentinel  func() *metrics.Set

	turns map[string]turnstile // by path; set before the first listener is served
	// nextScrape is the earliest time at which a scrape may pause the event loops again. The turnstile of /metrics
	// protects it.
	nextScrape time.Time
}

// Limits on HTTP requests. Any program that can reach the port may send requests, so their cost must be bounded.
const (
	httpTimeout = 10 * time.Second // applies separately to reading the request and writing the reply
	httpMaxHead = 16 << 10         // maximum request size in bytes
	// The next scrape waits for this multiple of the time that the survey of the last one took.
	scrapeGapFactor = 20
)
