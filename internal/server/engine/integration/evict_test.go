package integration_test

import (
	"strconv"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// TestEvictionContinuesInBackground checks that a command with a short eviction limit runs although memory is far over
// maxmemory, and that the cron evicts the rest.
func TestEvictionContinuesInBackground(t *testing.T) {
	testclock.Real(t) // computing must take time
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	used := func() int {
		n, _ := strconv.Atoi(c.InfoField("used_memory"))
		return n
	}
	empty := used()
	c.Line("debug populate 1000")
	limit := (empty + used()) / 2
	c.Line("config set maxmemory-eviction-tenacity 0 maxmemory-policy allkeys-random maxmemory " + strconv.Itoa(limit))
	if v := c.Line("set k v"); v.Str != "OK" {
		t.Errorf("SET: %s", v)
	}
	c.Await("room", func() bool { return used() <= limit })
}
