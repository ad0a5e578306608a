package main

import (
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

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
	defer stopAll(s)
	l := load{args: builtin("set"), n: 20_000, pipeline: 16, conns: 10, cpus: loadCPU}
	if us, err := l.drive(s.PID(), s.Addr); err != nil || us <= 0 || us > 1000 {
		t.Errorf("got %v µs, %v", us, err)
	}
	l.args = []string{"NOSUCHCOMMAND"}
	if _, err := l.drive(s.PID(), s.Addr); err == nil {
		t.Error("error replies were measured as if they were results")
	}
}

// TestApps checks that Redis runs every application workload without an error.
func TestApps(t *testing.T) {
	srv, err := startTCP(oracle.Real(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer stopAll(srv)
	for _, a := range apps {
		if err := srv.resetForApp(); err != nil {
			t.Fatal(err)
		}
		if _, err := a.drive(srv, 100); err != nil {
			t.Errorf("%s: %v", a.name, err)
		}
	}
}

// TestTLSApps checks that Redis accepts the certificate, and runs the workloads over TLS.
func TestTLSApps(t *testing.T) {
	id, err := newIdentity(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	srv, err := id.start(oracle.Real(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer stopAll(srv)
	for _, a := range tlsApps {
		if err := srv.resetForApp(); err != nil {
			t.Fatal(err)
		}
		if _, err := a.drive(srv, 100); err != nil {
			t.Errorf("%s: %v", a.name, err)
		}
	}
}
