package integration_test

import (
	"bufio"
	"context"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/preauth"
	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// metricsPort is a port for the endpoint that is free.
type metricsPort int

func freePort(t testing.TB) metricsPort {
	t.Helper()
	return metricsPort(servertest.FreePort(t))
}

// configure makes a server listen on the port at startup.
func (p metricsPort) configure(s *server.Server) { s.Cfg.MetricsPort = int(p) }

func (p metricsPort) address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(p))) }

// get is the reply to a request.
func (p metricsPort) get(t testing.TB, path string) (status int, body string) {
	t.Helper()
	dial := func(_ context.Context, _, address string) (net.Conn, error) { return servertest.DialTCP(t, address) }
	client := http.Client{Transport: &http.Transport{DialContext: dial}}
	t.Cleanup(client.CloseIdleConnections)
	reply, err := client.Get("http://" + p.address() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	b, err := io.ReadAll(reply.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply.StatusCode, string(b)
}

var (
	seriesLine = regexp.MustCompile(`^([a-z_]+)(?:\{(.*)\})? (\S+)$`)
	labelName  = regexp.MustCompile(`([a-z_]+)="(?:[^"\\]|\\.)*"`)
	partSuffix = regexp.MustCompile("_(bucket|sum|count)$")
)

// families are the metrics of a text in Prometheus's format: their kinds and the names of their labels, by name.
func families(t *testing.T, text string) map[string]string {
	t.Helper()
	kinds, labels := map[string]string{}, map[string]map[string]bool{}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, kind, _ := strings.Cut(rest, " ")
			kinds[name], labels[name] = kind, map[string]bool{}
			continue
		}
		m := seriesLine.FindStringSubmatch(line)
		if m == nil {
			t.Fatalf("not in Prometheus's format: %q", line)
		}
		if _, err := strconv.ParseFloat(m[3], 64); err != nil {
			t.Errorf("%q: %v", line, err)
		}
		name := m[1]
		if kinds[name] == "" {
			name = partSuffix.ReplaceAllString(name, "")
		}
		for _, label := range labelName.FindAllStringSubmatch(m[2], -1) {
			labels[name][label[1]] = true
		}
	}
	for name, kind := range kinds {
		kinds[name] = strings.TrimSpace(kind + " " + strings.Join(slices.Sorted(maps.Keys(labels[name])), " "))
	}
	return kinds
}

// TestMetricsMatchExporter compares with what redis_exporter has shown.
func TestMetricsMatchExporter(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := freePort(t)
		ts := servertest.Start(t, 2, port.configure, func(s *server.Server) { s.Cfg.Appendonly = true })
		c := ts.Dial()
		c.Want("config set latency-monitor-threshold 1", "OK")
		c.Want("set a 1 ex 1000", "OK")
		c.Do("NOSUCH")
		c.Do("DEBUG", "SLEEP", "0.002")
		_, master := port.get(t, "/metrics")
		c.Want("replicaof 127.0.0.1 1", "OK")
		_, replica := port.get(t, "/metrics")
		got := families(t, master)
		maps.Copy(got, families(t, replica))

		f, err := os.Open("testdata/redis_exporter.txt")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); {
			name, want, _ := strings.Cut(lines.Text(), " ")
			// Needs a replica.
			if name != "#" && got[name] != want && !strings.HasPrefix(name, "redis_connected_slave_") {
				t.Errorf("%s: got %q, want %q", name, got[name], want)
			}
		}
	})
}

func TestMetricsValues(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := freePort(t)
		ts := servertest.Start(t, 1, port.configure)
		c := ts.Dial()
		c.Do("SET", "a", "1")
		c.Do("GET", "a")
		c.Do("GET", "a")
		c.Do("HSET", "a", "f", "v")
		c.Do("VADD", "v", "VALUES", "1", "1", "x")
		c.Do("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
		c.Do("HSET", "h", "n", "1")
		c.Do("HSET", "h2", "n", "x")
		_, text := port.get(t, "/metrics")
		for _, want := range []string{
			`vermilion_search_documents{index="i"} 1`, `vermilion_search_documents_not_indexed{index="i"} 1`,
			`vermilion_search_uses_total{index="i"} 1`,
			`vermilion_search_index_failed{index="i"} 0`, `vermilion_search_indexing_panics_total{index="i"} 0`,
			"redis_up 1", `redis_db_keys{db="db0"} 4`, `redis_db_keys{db="db15"} 0`,
			`redis_commands_total{cmd="get"} 2`,
			`redis_commands_failed_calls_total{cmd="hset"} 1`, `redis_errors_total{err="WRONGTYPE"} 1`, "redis_connected_clients 1",
			`redis_commands_latencies_usec_bucket{cmd="get",le="+Inf"} 2`, `redis_latency_percentiles_usec_count{cmd="get"} 2`,
			"# TYPE vermilion_unauthenticated_connections gauge", "# TYPE vermilion_unauthenticated_memory_bytes gauge",
			"# TYPE vermilion_unauthenticated_memory_limit_bytes gauge", "vermilion_unauthenticated_evictions_total 0",
			"vermilion_unauthenticated_timeouts_total 0", "vermilion_journal_enabled 1", "vermilion_journal_active 1",
			"vermilion_journal_last_write_status 1",
			"vermilion_journal_current_size_bytes " + c.InfoField("journal_current_size"),
			"redis_config_maxclients 10000", `redis_config_client_output_buffer_limit_bytes{class="pubsub",limit="hard"} 33554432`,
			`vermilion_event_loop_clients{loop="0"} 1`, "vermilion_vector_sets 1", "vermilion_vector_elements 1",
			"vermilion_vector_hits_expected_total 0", "vermilion_event_loops_active 1",
			"vermilion_compression_saved_bytes 0", "vermilion_compressed_values 0", "vermilion_decompressions_total 0",
			"vermilion_compressions_total 0",
			"vermilion_expiry_stream_entries_total 0", "vermilion_expiry_stream_dropped_entries_total 0",
			"vermilion_expiry_stream_delays_total 0",
			"vermilion_compression_cpu_time_ms_total 0", "vermilion_decompression_cpu_time_ms_total 0",
			"redis_rdb_saves_consecutive_failures 0", "redis_aof_rewrites_total 0",
		} {
			if !strings.Contains(text, want+"\n") {
				t.Errorf("the metrics do not contain %s", want)
			}
		}
	})
}

// Each field of INFO tier has a metric, and the reference names exactly those metrics.
func TestTierMetrics(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := freePort(t)
		ts := servertest.StartConfigured(t, 1, func(cfg *config.Config) {
			cfg.TierDir, cfg.TierMaxSize, cfg.TierEager = "tier", 16<<20, true
		}, port.configure)
		c := ts.Dial()
		c.Do("SET", "a", "text")
		c.Do("GET", "a")
		_, text := port.get(t, "/metrics")
		for _, want := range []string{
			`vermilion_tier_state{state="ready"} 1`, "vermilion_tier_cold_keys 1", "vermilion_tier_cold_hits_total 1",
			"vermilion_tier_max_size_bytes 16777216", "# TYPE vermilion_tier_reads_total counter",
		} {
			if !strings.Contains(text, want+"\n") {
				t.Errorf("the metrics do not contain %s", want)
			}
		}

		page, err := os.ReadFile("../../../../docs/operations/monitoring.md")
		if err != nil {
			t.Fatal(err)
		}
		names := func(text string) []string {
			all := regexp.MustCompile(`tier_\w+`).FindAllString(text, -1)
			slices.Sort(all)
			return slices.Compact(all)
		}
		exported := names(text)
		if documented := names(string(page)); !slices.Equal(exported, documented) {
			t.Errorf("the server exports %q, but the reference has %q", exported, documented)
		}
		if fields := names(c.Do("INFO", "tier").Str); len(fields) != len(exported) {
			t.Errorf("INFO has the fields %q, but the metrics are %q", fields, exported)
		}
	})
}

func TestMetricsPort(t *testing.T) {
	testclock.Real(t) // it needs real sockets
	port := freePort(t)
	ts := servertest.StartEmpty(t, 1, func(*config.Config) {}, port.configure)
	if status, _ := port.get(t, "/healthz"); status != http.StatusServiceUnavailable {
		t.Errorf("/healthz during loading: got status %d, want 503", status)
	}
	if status, text := port.get(t, "/metrics"); status != http.StatusOK || !strings.Contains(text, "redis_loading_dump_file 1\n") {
		t.Errorf("/metrics during loading: got status %d, want 200 and redis_loading_dump_file 1", status)
	}
	if err := ts.LoadData(); err != nil {
		t.Fatal(err)
	}
	c := ts.Dial()
	if status, body := port.get(t, "/healthz"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("healthz: %d %s", status, body)
	}
	if status, _ := port.get(t, "/"); status != http.StatusNotFound {
		t.Errorf("/: got status %d, want 404", status)
	}

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c.Want("config set metrics-port "+strconv.Itoa(taken.Addr().(*net.TCPAddr).Port),
		"-ERR CONFIG SET failed (possibly related to argument 'metrics-port') - Unable to listen on this port. Check server logs.")
	if status, _ := port.get(t, "/healthz"); status != http.StatusOK {
		t.Errorf("/healthz after setting a port that is in use: got status %d, want 200", status)
	}
	c.Want("config set metrics-port 0", "OK")
	if conn, err := net.Dial("tcp", port.address()); err == nil {
		conn.Close()
		t.Error("metrics-port 0 leaves the port open")
	}
}

// Idle connections are closed instead of holding the budget until they time out.
func TestHealthzDespiteIdleConnections(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		port := freePort(t)
		servertest.Start(t, 1, port.configure).Ports.Preauth.SetMemoryLimit(8 * preauth.HandshakeBytes)
		var newest net.Conn
		for range 16 {
			conn, err := servertest.DialTCP(t, port.address())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			newest = conn
		}
		if status, _ := port.get(t, "/healthz"); status != http.StatusOK {
			t.Errorf("/healthz: got status %d, want 200", status)
		}
		// Had the health check waited for time-outs, this connection would be closed by now.
		if _, err := io.WriteString(newest, "HEAD /healthz HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		reply, err := io.ReadAll(newest)
		if !strings.HasPrefix(string(reply), "HTTP/1.0 200") {
			t.Errorf("the newest idle connection got %q, %v", reply, err)
		}
	})
}

// BenchmarkMetrics scrapes continuously. Because of rate limiting, each scrape takes 20 times as long as it pauses the
// event loops.
func BenchmarkMetrics(b *testing.B) {
	port := freePort(b)
	ts := servertest.Start(b, 2, port.configure)
	for range 4 {
		c := ts.Dial()
		for _, name := range []string{"GET", "SET", "INCR", "HSET", "HGET", "HGETALL", "LPUSH", "LPOP", "LRANGE", "SADD", "SMEMBERS", "ZADD",
			"ZRANGE", "ZSCORE", "EXPIRE", "TTL", "DEL", "EXISTS", "MGET", "MSET", "XADD", "XREAD", "PING", "ECHO", "SCAN", "TYPE"} {
			for range 50 {
				c.Do(name, "a", "0", "1", "2") // mostly errors, which are counted like other calls
				c.Do(name, "a", "1")
				c.Do(name, "a")
			}
		}
	}
	size := 0
	for b.Loop() {
		_, text := port.get(b, "/metrics")
		size = len(text)
	}
	b.ReportMetric(float64(size), "bytes")
}
