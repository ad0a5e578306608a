package persistence

import (
	"testing"
	"time"
)

func TestNeedsCore(t *testing.T) {
	for _, c := range []struct {
		name             string
		reads            uint64
		cpuTime, elapsed time.Duration
		want             bool
	}{
		{"monitoring", 2, 300 * time.Microsecond, loadInterval, false},
		{"monitoring during a slow write", 20, 3 * time.Millisecond, time.Second, false},
		{"sending to a replica", 1, 3 * time.Millisecond, loadInterval, false},
		{"a request every 2 ms", 10, 200 * time.Microsecond, loadInterval, true},
		{"one slow command", 0, loadInterval, loadInterval, true},
	} {
		if got := needsCore(c.reads, c.cpuTime, c.elapsed); got != c.want {
			t.Errorf("%s: needsCore = %v, want %v", c.name, got, c.want)
		}
	}
}
