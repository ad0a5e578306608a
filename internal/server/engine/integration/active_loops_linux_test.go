package integration_test

import (
	"regexp"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// io-threads is only an upper limit, unless io-threads-always-active is set.
func TestActiveLoops(t *testing.T) {
	testclock.Real(t) // it needs epoll
	ts := servertest.StartConfigured(t, 3, func(cfg *config.Config) { cfg.IoThreadsAlwaysActive = false })
	var clients []*servertest.Client
	for range 9 {
		clients = append(clients, ts.Dial())
	}
	c := clients[0]
	loopField := regexp.MustCompile(`io-thread=\d+`)
	loopsInUse := func() int {
		seen := map[string]bool{}
		for _, client := range clients {
			seen[loopField.FindString(servertest.Flat(client.Line("client info")))] = true
		}
		return len(seen)
	}
	c.AwaitField("event_loops_active", "1")

	c.Want("config set io-threads-always-active yes", "OK")
	c.Want("debug spread-clients 0", "OK")
	c.AwaitField("event_loops_active", "3")
	c.Await("clients on all loops", func() bool { return loopsInUse() == 3 })
	c.Await("migrations that do not count as pauses", func() bool {
		closures := ts.Space.GateClosures()
		return ts.GlobalPauses() < closures
	})

	c.Want("config set io-threads-always-active no", "OK")
	c.AwaitField("event_loops_active", "1")
	// While the first loop counts as stalled, as it may on a busy machine, no client moves.
	c.Await("clients on one loop", func() bool { return loopsInUse() == 1 })

	c.Want("debug spread-clients 1", "OK")
	c.Await("one active loop under a light load", func() bool {
		c.Want("ping", "PONG") // polling INFO would keep a loop busy under the race detector
		return ts.Poll.Active() == 1
	})
}

// Tests that ask for several loops rely on their clients being spread over them.
func TestTestServerUsesAllLoops(t *testing.T) {
	testclock.Real(t) // it needs epoll
	c := servertest.Start(t, 3).Dial()
	if got := c.InfoField("event_loops_active"); got != "3" {
		t.Errorf("%s active loops, want 3", got)
	}
}
