package main

import (
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// TestParseBenchmark checks the values extracted from redis-benchmark's human-readable report.
func TestParseBenchmark(t *testing.T) {
	const text = "====== SET ======\r\n  100000 requests completed in 0.12 seconds\n  50 parallel clients\n" +
		"Latency by percentile distribution:\n0.000% <= 0.271 milliseconds (cumulative count 64)\n" +
		"99.805% <= 1.911 milliseconds (cumulative count 99808)\n99.902% <= 2.047 milliseconds (cumulative count 99904)\n" +
		"100.000% <= 2.183 milliseconds (cumulative count 100000)\n\nSummary:\n" +
		"  throughput summary: 819672.12 requests per second\n  latency summary (msec):\n" +
		"          avg       min       p50       p95       p99       max\n" +
		"        0.823     0.264     0.775     1.359     1.807     2.183\n"
	got, err := parseBenchmark(text)
	want := sample{rps: 819672.12, p50: 0.775, p99: 1.807, p99_9: 2.047}
	if err != nil || got != want {
		t.Errorf("read as %+v, %v; want %+v", got, err, want)
	}
	for _, bad := range []string{"", "Error from server: ERR unknown command", "Summary:\n"} {
		if got, err := parseBenchmark(bad); err == nil {
			t.Errorf("parseBenchmark(%q) = %+v, want an error", bad, got)
		}
	}
}

func TestMedian(t *testing.T) {
	for _, c := range []struct {
		in   []float64
		want float64
	}{{[]float64{3}, 3}, {[]float64{5, 1, 3}, 3}, {[]float64{4, 1, 3, 2}, 2.5}} {
		if got := median(c.in); got != c.want {
			t.Errorf("median of %v is %v, want %v", c.in, got, c.want)
		}
	}
}

// TestDrive checks that a run against Redis reports a plausible CPU time per command: between zero and 1 ms.
func TestDrive(t *testing.T) {
	oracletest.Program(t, "redis-benchmark")
	s, err := start(oracle.Real(t), serverCPU)
	if err != nil {
		t.Fatal(err)
	}
	defer s.stop()
	got, err := load{args: []string{"-t", "set"}, n: 20_000, pipeline: 16, conns: 10, serverCPUs: serverCPU}.drive(s)
	if err != nil {
		t.Fatal(err)
	}
	if got.cpu <= 0 || got.cpu > 1000 || got.rps <= 0 || got.p50 <= 0 || got.p99_9 < got.p50 {
		t.Errorf("%+v", got)
	}
}

// TestApps checks that Redis runs every application workload without an error.
func TestApps(t *testing.T) {
	srv, err := startTCP(oracle.Real(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer srv.stop()
	for _, a := range apps {
		if _, err := a.drive(srv, 100); err != nil {
			t.Errorf("%s: %v", a.name, err)
		}
	}
}
