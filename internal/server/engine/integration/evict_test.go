package integration_test

import (
	"strconv"
	"strings"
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

// A busy cache frees a little more than it must, but refuses nothing if it cannot.
func TestEvictionMargin(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const protected = 16 << 20 // which makes the margin about 2 KB
		set := "set key:%d " + strings.Repeat("x", 100) + " ex 1000"
		for _, headroom := range []int{1 << 10, 100 << 10} {
			c := servertest.Start(t, 1).Dial()
			c.Want("setrange protected "+strconv.Itoa(protected-1)+" x", strconv.Itoa(protected))
			runPipelined(c, 100, set+" xx") // stores nothing, but makes the buffers grow
			limit := usedMemory(c) + headroom
			c.Want("config set maxmemory-policy volatile-lru maxmemory "+strconv.Itoa(limit), "OK")
			if failed := runPipelined(c, 5000, set); failed != 0 {
				t.Errorf("with room for %d bytes, %d writes have failed", headroom, failed)
			}
			if free := limit - usedMemory(c); free > 8<<10 {
				t.Errorf("%d of %d bytes are unused", free, headroom)
			}
		}
	})
}
