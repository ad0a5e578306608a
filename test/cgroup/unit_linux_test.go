package cgroup

import (
	"strconv"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/memory"
	"vermilion/test/oracle"
)

// TestLargeUnits writes half of maxmemory at once, with the journal on, in a cgroup that follows the sizing rule.
func TestLargeUnits(t *testing.T) {
	const maxmemory, valueSize = 400 * mib, 10_000
	const keys = maxmemory / 2 / valueSize
	script := func(t *testing.T, c *oracle.Client, prefix string, n int) {
		c.Must(t, "EVAL", "for i = 1, ARGV[3] do redis.call('SET', ARGV[1] .. i, ARGV[2]) end", "0",
			prefix, strings.Repeat("x", valueSize), strconv.Itoa(n))
	}
	for name, write := range map[string]func(t *testing.T, c *oracle.Client){
		"script": func(t *testing.T, c *oracle.Client) { script(t, c, "new", keys) },
		"script that overwrites a full server": func(t *testing.T, c *oracle.Client) {
			script(t, c, "new", keys*7/5)
			script(t, c, "new", keys)
		},
		"transaction": func(t *testing.T, c *oracle.Client) {
			c.Must(t, "MULTI")
			for i := range keys {
				c.Must(t, "SET", "new"+strconv.Itoa(i), strings.Repeat("x", valueSize))
			}
			c.Must(t, "EXEC")
		},
		"value": func(t *testing.T, c *oracle.Client) { c.Must(t, "SET", "new", strings.Repeat("x", maxmemory/2)) },
	} {
		t.Run(name, func(t *testing.T) {
			capacity := memory.NewLimit(memory.Settings{Maxmemory: maxmemory}).Needed()
			s := newGroup(t, capacity).start(t, "--maxmemory", strconv.Itoa(maxmemory), "--busy-reply-threshold", "0")
			c := s.Client(t)
			script(t, c, "old", keys/2)
			write(t, c)
			peak, _ := s.PeakRSS() // a server that was killed has failed the test already
			t.Logf("%d of %d MiB were resident", peak/mib, capacity/mib)
			if strings.Contains(s.Log.String(), "Can't write the journal") {
				t.Errorf("the journal has stopped:\n%s", s.Log.Tail())
			}
		})
	}
}

// TestLargeValuesBesideAStalledReplica lets the buffer of a replica take the process close to its capacity again and
// again, while two event loops receive large values.
func TestLargeValuesBesideAStalledReplica(t *testing.T) {
	const maxmemory, writers, rounds = 128 * mib, 4, 50
	capacity := memory.NewLimit(memory.Settings{Maxmemory: maxmemory}).Needed()
	s := newGroup(t, capacity).start(t, "--maxmemory", strconv.Itoa(maxmemory), "--io-threads", "2",
		"--rdbcompression", "no")
	s.Client(t).Must(t, "DEBUG", "POPULATE", "5000", "key", "10000")
	large := strings.Repeat("x", 12*mib)
	var running sync.WaitGroup
	for i := range writers {
		c := s.Client(t)
		running.Go(func() {
			for range rounds {
				if _, err := c.Do("SET", "large"+strconv.Itoa(i), large); err != nil { // the reply may be OOM
					t.Error(err)
					return
				}
				if i == 0 && c.InfoInt(t, "connected_slaves") == 0 {
					_ = s.Client(t).Send("PSYNC", "?", "-1") // the next write notices a failure
				}
			}
		})
	}
	running.Wait()
	peak, _ := s.PeakRSS() // a server that was killed has failed the test already
	t.Logf("%d of %d MiB were resident", peak/mib, capacity/mib)
	if s.Client(t).InfoInt(t, "client_output_buffer_limit_disconnections") == 0 {
		t.Error("no replica has been disconnected")
	}
}
