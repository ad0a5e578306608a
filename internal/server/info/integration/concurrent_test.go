package integration_test

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// attachReplica connects a replica that discards the replication stream, and waits until it is online.
func attachReplica(ts *servertest.Server) {
	replica, c := ts.Dial(), ts.Dial()
	replica.Line("psync ? -1")
	go io.Copy(io.Discard, replica.Conn)
	c.Await("the replica is online", func() bool { return strings.Contains(c.InfoField("slave0"), "state=online") })
}

// withoutGateClosures calls f and fails the test if the gate was closed meanwhile. It needs the simulated clock,
// because a stall of the process also closes the gate.
func withoutGateClosures(t *testing.T, ts *servertest.Server, what string, f func()) {
	t.Helper()
	before := ts.Space.GateClosures()
	f()
	if closures := ts.Space.GateClosures() - before; closures != 0 {
		t.Errorf("%s closed the gate %d times", what, closures)
	}
}

func TestMonitoringKeepsGateOpen(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, ts := range []*servertest.Server{servertest.Start(t, 4), servertest.StartNode(t, 4)} {
			c := ts.Dial()
			c.Line("set k v ex 100")
			for _, line := range []string{
				"info", "info everything", "info debug", "dbsize", "randomkey", "command", "command docs",
				"config get *",
				"time", "hello", "lastsave", "cluster slots", "cluster shards", "cluster nodes", "cluster info",
			} {
				withoutGateClosures(t, ts, line, func() { c.Line(line) })
			}
		}
	})
}

// TestIdleMasterKeepsGateOpen runs the cron of a master with a replica, an AOF and a save rule, up to a replication
// ping.
func TestIdleMasterKeepsGateOpen(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.StartWithAOF(t, faulty.New(1), func(cfg *config.Config) { cfg.ReplPingReplicaPeriod = 1 })
		c := ts.Dial()
		c.Do("CONFIG", "SET", "save", "1 1000")
		attachReplica(ts)
		c.Line("set k v")
		withoutGateClosures(t, ts, "the cron", func() {
			offset := c.InfoField("master_repl_offset")
			c.Await("a ping", func() bool { return c.InfoField("master_repl_offset") != offset })
		})
	})
}

func TestInfoInTransactionAndScript(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 4).Dial()
		c.Line("multi")
		c.Line("set a v")
		c.Line("info everything")
		c.Line("dbsize")
		if got := servertest.Flat(c.Line("exec")); !strings.Contains(got, "db0:keys=1,") {
			t.Errorf("EXEC: %s", got)
		}
		script := "redis.call('set', KEYS[1], 'v') return redis.call('info', 'everything') .. redis.call('dbsize')"
		if got := c.Do("EVAL", script, "1", "b").Str; !strings.Contains(got, "db0:keys=2,") || !strings.HasSuffix(got, "\n2") {
			t.Errorf("EVAL: %s", got)
		}
	})
}

// TestInfoUnderLoad runs INFO on several loops while other clients change all that it reports. It is mainly a test for
// the race detector, but also checks that INFO counts every command that has been answered.
func TestInfoUnderLoad(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 4)
	attachReplica(ts)
	c := ts.Dial()
	c.Line("ft.create index schema f text")
	c.Line("hotkeys start metrics 1 cpu")
	c.Line("config set stream-stats yes")
	c.Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(k) return redis.call('get', k[1]) end)")
	const clients, rounds = 8, 20
	var wg sync.WaitGroup
	for n := range clients {
		c := ts.Dial()
		wg.Go(func() {
			for round := range rounds {
				key := fmt.Sprintf("k%d:%d", n, round)
				for _, line := range []string{
					"set K v ex 100", "watch K", "unwatch", "hset hK f text", "hexpire hK 100 fields 1 f",
					"xadd xK * f v", "incr K", "rpush list v", "blpop list 0", "blpop other 0.001", "rpush other v",
					"fcall f 1 K", "ft.search index text limit 0 1", "dbsize", "randomkey", "del K", "echo K",
				} {
					c.Line(strings.ReplaceAll(line, "K", key))
				}
				c.Do("EVAL", "return redis.call('get', KEYS[1]) -- "+key, "1", key)
				c.Line("info everything debug")
			}
		})
	}
	wg.Wait()
	if got := c.Line("info commandstats").Str; !strings.Contains(got, "cmdstat_echo:calls="+strconv.Itoa(clients*rounds)+",") {
		t.Errorf("not all commands were counted:\n%s", got)
	}
}
