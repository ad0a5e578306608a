package main

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// TestLoadPerCPU checks that a number of requests takes no more CPU time than with Redis's redis-benchmark. It does not
// compare elapsed time, which depends on the server.
func TestLoadPerCPU(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the fast engine")
	}
	if campaign.Size(t, 100) < 100 {
		t.Skip("the comparison of CPU times is unreliable next to other tests; it needs VERMILION_SCALE=1")
	}
	real := oracletest.Program(t, "redis-benchmark")
	ours := filepath.Join(t.TempDir(), "redis-benchmark")
	if out, err := exec.Command("go", "build", "-o", ours, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	s := oracletest.Start(t)
	socket := s.Do("CONFIG", "GET", "unixsocket").Elems[1].Text
	for _, c := range []struct {
		flags string
		n     int
	}{{"-P 1 -t get", 50_000}, {"-P 16 -t set -r 100000", 400_000}, {"-P 64 -t get", 800_000}} {
		var oursTotal, realTotal time.Duration
		for range 3 { // the programs take turns, so that other load affects both alike
			oursTotal += cpu(t, ours, socket, c.flags, c.n)
			realTotal += cpu(t, real, socket, c.flags, c.n)
		}
		t.Logf("%s: ours %v, the real one %v", c.flags, oursTotal, realTotal)
		if ratio := float64(realTotal) / float64(oursTotal); ratio < 1 {
			t.Errorf("%s: got %.2f times the requests per CPU second of Redis's redis-benchmark, want at least 1", c.flags, ratio)
		}
	}
}

// cpu returns the CPU time that a benchmark uses.
func cpu(t *testing.T, binary, socket, flags string, n int) time.Duration {
	t.Helper()
	cmd := exec.Command(binary, append(strings.Fields(flags), "-q", "-s", socket, "-n", strconv.Itoa(n))...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
