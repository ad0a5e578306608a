package cachedb_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/testclock"
)

// A client is a connection to a server whose database 1 is a cache.
type client struct {
	*servertest.Client
	t      *testing.T
	server *servertest.Server
	keys   int // written by fill
}

func start(t *testing.T, loops int) *client {
	configure := func(cfg *config.Config) { cfg.CacheDatabases = config.DatabaseList{1} }
	s := servertest.StartConfigured(t, loops, configure)
	return &client{Client: s.Dial(), t: t, server: s}
}

func (c *client) number(field string) int {
	c.t.Helper()
	n, err := strconv.Atoi(c.InfoField(field))
	if err != nil {
		c.t.Fatalf("%s: %v", field, err)
	}
	return n
}

// fill selects a database, and writes new keys to it.
func (c *client) fill(db, keys, size int) {
	c.t.Helper()
	const batch = 500
	c.Want(fmt.Sprint("select ", db), "OK")
	value := strings.Repeat("x", size)
	for ; keys > 0; keys -= batch {
		command := []string{"mset"}
		for range min(keys, batch) {
			c.keys++
			command = append(command, fmt.Sprint("key:", c.keys), value)
		}
		if v := c.Do(command...); v.IsError() {
			c.t.Fatal(v)
		}
	}
}

// limit sets maxmemory to what is in use and some more, and returns it.
func (c *client) limit(more int) int {
	limit := c.number("used_memory") + more
	c.Want(fmt.Sprint("config set maxmemory ", limit), "OK")
	return limit
}

// Each write displaces thousands of keys, which takes far longer than a command may spend on eviction.
func TestProtectedDataDisplacesTheCache(t *testing.T) {
	testclock.Real(t) // computing must take time
	const size = 64 << 10
	c := start(t, 1)
	c.fill(1, 30_000, 50)
	limit := c.limit(0)
	c.Want("config set maxmemory-eviction-tenacity 0", "OK")
	c.Want("select 0", "OK")
	written, alerted := 0, false
	for ; !c.Do("set", strconv.Itoa(written), strings.Repeat("x", size)).IsError(); written++ {
		used := c.number("used_memory") - c.number("mem_not_counted_for_evict")
		if used > limit+limit/20+4*size {
			t.Fatalf("%d bytes are in use, and maxmemory is %d", used, limit)
		}
		alerted = c.number("used_memory")-c.number("used_memory_cache") > limit/10*9
	}
	if !alerted {
		t.Error("the condition of VermilionMemoryFull was not met before the first OOM")
	}
	c.Want("dbsize", strconv.Itoa(written))
	c.Want("select 1", "OK")
	c.Want("dbsize", "0")
}

func TestEstimate(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := start(t, 2)
		c.fill(0, 2000, 1000)
		before := c.number("used_memory")
		c.fill(1, 2000, 1000)
		got, want := c.number("used_memory_cache"), c.number("used_memory")-before
		if got < want/2 || got > want+want/2 {
			t.Errorf("used_memory_cache is %d, want about %d", got, want)
		}
		c.Want("config set cache-policy volatile-lru", "OK")
		if n := c.number("used_memory_cache"); n != 0 {
			t.Errorf("used_memory_cache is %d, although no key can be evicted", n)
		}
	})
}

// Databases 1 and 2 take turns as a cache, and their keys are the first to go. Database 3 is flooded meanwhile.
func TestListChangesUnderEviction(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const loops, keys = 4, 40
	c := start(t, loops)
	c.Do("config", "set", "cache-databases", "1 3", "cache-policy", "volatile-ttl")
	c.limit(2 << 20)
	var stop atomic.Bool
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop.Store(true)
	for i := range loops {
		writer := c.server.Dial()
		writer.Want("select 3", "OK")
		writers.Go(func() {
			for n := 0; !stop.Load(); n++ {
				writer.Do("set", fmt.Sprint(i, ":", n), strings.Repeat("x", 10_000), "ex", "200000")
			}
		})
	}
	exists := []string{"exists"}
	for i := range keys {
		exists = append(exists, strconv.Itoa(i))
	}
	changes := campaign.Size(t, 1000)
	if testing.Short() {
		changes = min(changes, 20)
	}
	protected, cache, want := "2", "1", int64(0)
	for range changes {
		commands := [][]string{
			{"multi"}, {"select", protected}, exists, {"config", "set", "cache-databases", "3 " + protected},
			{"select", cache},
		}
		for _, key := range exists[1:] {
			commands = append(commands, []string{"set", key, "v", "ex", "100000"})
		}
		c.SendAll(commands...)
		for range commands {
			c.Receive()
		}
		replies := c.Do("exec")
		if len(replies.Elems) != len(commands)-1 || replies.Elems[1].Int != want {
			t.Fatalf("the protected database %s had %d keys; got %v", protected, want, replies)
		}
		protected, cache, want = cache, protected, keys
		for evicted := c.number("evicted_keys"); c.number("evicted_keys") == evicted; {
		}
	}
}

func TestWithoutMaxmemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const capacity, size = 80 << 20, 100_000
		c := start(t, 1)
		c.server.Space.NewWorker().Exclusively(func() { c.server.Cfg.SetCapacity(capacity, true) })
		c.fill(0, 10, size)
		limit := c.number("implicit_maxmemory")
		for range 2 * limit / size {
			c.fill(1, 1, size)
		}
		if used := c.number("used_memory"); used > limit+limit/10 {
			t.Errorf("%d bytes are in use, and the limit is %d", used, limit)
		}
		c.Want("select 0", "OK")
		c.Want("dbsize", "10")
	})
}

// The reader's reply is the only copy of a protected value, and larger than the allowance for clients.
func TestStalledReader(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size, cached = 16 << 20, 160
		c := start(t, 1)
		c.Do("setrange", "big", strconv.Itoa(size-1), "x") // needs no large input buffer
		reader, w := c.server.Dial(), c.server.Space.NewWorker()
		reader.Send("getdel", "big")
		c.Await("GETDEL", func() bool { return c.Line("dbsize").Int == 0 })
		for range cached {
			c.fill(1, 1, 100_000)
		}
		c.Want(fmt.Sprint("config set maxmemory ", c.number("used_memory_startup")+20<<20), "OK")
		for range 10 {
			w.Exclusively(func() { c.server.SimulateClockStep(-time.Second) })
			c.fill(0, 1, 10)
		}
		if evicted := c.number("evicted_keys"); evicted != 0 {
			t.Errorf("%d of %d keys were evicted", evicted, cached)
		}
		if v := reader.Receive(); len(v.Str) != size {
			t.Errorf("the reply has %d bytes", len(v.Str))
		}
	})
}

func TestKeysBetweenDatabases(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const refusal = "SWAPDB is not allowed between a cache database"
		c := start(t, 1)
		c.fill(0, 3, 10)
		c.Want("multi", "OK")
		c.Want("swapdb 0 1", "QUEUED")
		for _, command := range [][]string{{"exec"}, {"swapdb", "1", "0"},
			{"eval", "redis.call('swapdb', 0, 1)", "0"}} {
			if got := servertest.Flat(c.Do(command...)); !strings.Contains(got, refusal) {
				t.Errorf("%s: %s", command, got)
			}
		}
		c.Want("move key:1 1", "1")
		c.Want("copy key:2 key:2 db 1", "1")
		c.Want("swapdb 0 2", "OK")
		c.Want("config set maxmemory 1", "OK")
		c.Want("select 1", "OK")
		c.Await("an empty cache", func() bool { return c.Line("dbsize").Int == 0 })
		c.Want("select 2", "OK")
		c.Want("dbsize", "2")

		c.Want("config set import-mode yes", "OK")
		c.Want("client import-source on", "OK")
		c.Want("swapdb 1 2", "OK")
	})
}

func TestCachePolicySelectsTheAccessClock(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := start(t, 1)
		c.Want("config set cache-policy allkeys-lfu lfu-decay-time 0", "OK")
		c.fill(1, 1, 10)
		c.Want("object freq key:1", "5")
		c.Do("config", "set", "cache-databases", "")
		if v := c.Line("object freq key:1"); !v.IsError() {
			t.Errorf("without cache databases, OBJECT FREQ is %v", v)
		}
	})
}
