package integration_test

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

func (c *cache) setCapacity(bytes int64) {
	c.server.Space.NewWorker().Exclusively(func() { c.server.Cfg.SetCapacity(bytes, true) })
}

// A client that sends a whole pipeline before it reads gets all of its replies, and costs little memory meanwhile.
func TestSlowReaderIsPaused(t *testing.T) {
	testclock.Real(t) // it is about what epoll does with a full socket
	const values, size, reads = 500, 10_000, 10_000
	for _, policy := range []string{"allkeys-lru", "noeviction"} {
		t.Run(policy, func(t *testing.T) {
			c := newFullCache(t, cacheValues["string"](size), values)
			c.raiseLimit(1 << 20)
			c.Want("config set maxmemory-policy "+policy, "OK")
			var pipeline [][]string
			for i := range reads {
				pipeline = append(pipeline, []string{"get", "key:" + strconv.Itoa(i%values)})
			}
			reader := c.server.Dial()
			reader.SendAll(pipeline...)
			c.Await("unread replies", func() bool { return c.number("mem_clients_normal") > 4<<20 })
			c.add(1)
			if n := c.number("mem_clients_normal"); n > 8<<20 {
				t.Errorf("the replies take %d bytes", n)
			}
			for i := range reads {
				if v := reader.Receive(); len(v.Str) != size {
					t.Fatalf("reply %d has %d bytes", i, len(v.Str))
				}
			}
			if n := c.number("evicted_keys") + c.number("evicted_clients"); n != 0 {
				t.Errorf("%d keys and clients were evicted", n)
			}
		})
	}
}

// A pause must not turn short replies into long buffered input, or hold up a writer that never reads.
func TestWriterThatNeverReadsGoesOn(t *testing.T) {
	testclock.Real(t) // it is about what epoll does with a full socket
	const size, writes = 60_000, 400
	c := newFullCache(t, cacheValues["string"](size), 1)
	c.raiseLimit(1 << 20)
	var pipeline [][]string
	for range 400 {
		pipeline = append(pipeline, []string{"get", "key:0"})
	}
	for range 3 * writes {
		pipeline = append(pipeline, []string{"set", "k", c.write[1]}, []string{"incr", "writes"})
	}
	c.server.Dial().SendAll(pipeline...)
	c.Await("the writes", func() bool { return c.Line("incrby writes 0").Int >= writes })
}

// Without the pause, the server would have run the commands before the client closed.
func TestPausedClientThatCloses(t *testing.T) {
	testclock.Real(t) // it is about what epoll does with a full socket
	c := newFullCache(t, cacheValues["string"](10_000), 1)
	c.raiseLimit(1 << 20)
	pipeline := slices.Repeat([][]string{{"get", "key:0"}}, 2000)
	writer := c.server.Dial()
	writer.SendAll(append(pipeline, []string{"incr", "writes"})...)
	c.Await("unread replies", func() bool { return c.number("mem_clients_normal") > 4<<20 })
	c.Want("exists writes", "0")
	writer.Conn.Close()
	c.Await("the end of the connection", func() bool { return c.number("connected_clients") == 1 })
	c.Want("get writes", "1")
}

func TestUnreadRepliesMayUseFreeMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const reads = 4000
		c := newFullCache(t, cacheValues["string"](5000), 1)
		c.raiseLimit(64 << 20)
		var pipeline [][]string
		for range reads {
			pipeline = append(pipeline, []string{"get", "key:0"}, []string{"incr", "reads"})
		}
		c.server.Dial().SendAll(pipeline...)
		c.Await("the last command", func() bool { return c.Line("incrby reads 0").Int == reads })
	})
}

func TestStalledSubscriberStaysWithinTheCapacity(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const values = 100
		c := newFullCache(t, cacheValues["string"](10_000), values)
		c.raiseLimit(100_000)
		c.Do("config", "set", "client-output-buffer-limit", "pubsub 0 0 0")
		c.server.Dial().Do("subscribe", "news")
		for range 300 {
			c.Do("publish", "news", strings.Repeat("x", 100_000))
		}
		c.add(1)
		time.Sleep(time.Minute)
		c.Want("publish news x", "1")
		c.setCapacity(1) // the server then has what the sizing rule says
		c.AwaitField("evicted_clients", "1")
		c.Want("dbsize", strconv.Itoa(values+1))
	})
}

// A worker pops jobs beside a full cache, and is then busy. The cache makes room if the jobs were protected.
func TestBusyWorkerKeepsItsJobs(t *testing.T) {
	for name, c := range map[string]struct {
		config  string
		shrinks bool
	}{
		"volatile": {"config set maxmemory-policy volatile-lru", true},
		"blessed":  {"bless set jobs no-evict", true},
		"allkeys":  {"ping", false},
	} {
		t.Run(name, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) { testBusyWorker(t, c.config, c.shrinks) })
		})
	}
}

func testBusyWorker(t *testing.T, config string, shrinks bool) {
	const jobs, pages, size = 30, 30, 1 << 20
	value := strings.Repeat("x", size)
	c := newFullCache(t, []string{"set", value, "ex", "9999"}, pages, servertest.WithoutJournal)
	c.raiseLimit((jobs + 4) * size)
	for range jobs {
		c.Do("rpush", "jobs", value)
	}
	c.Line(config)
	if shrinks {
		c.setCapacity(1) // the server then has what the sizing rule says
	}
	worker := c.server.Dial()
	worker.Send("lpop", "jobs", strconv.Itoa(jobs))
	c.Await("LPOP", func() bool { return c.Line("exists jobs").Int == 0 })
	c.add(jobs + 4)
	time.Sleep(time.Minute)
	if kept := c.Line("dbsize").Int; (kept < pages+jobs-4) != shrinks {
		t.Errorf("the cache has %d pages", kept)
	}
	if n := len(worker.Receive().Elems); n != jobs {
		t.Errorf("the worker has got %d jobs", n)
	}
}

// Some libraries send a whole pipeline before they read, however long that takes.
func TestSlowPipelineGetsAllReplies(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const pairs = 200
		c := newFullCache(t, cacheValues["string"](100_000), 20, servertest.WithoutJournal)
		client := c.server.Dial()
		for range pairs {
			client.SendAll([]string{"set", "k", c.write[1]}, []string{"get", "k"})
			time.Sleep(100 * time.Millisecond)
		}
		for range 2 * pairs {
			client.Receive()
		}
	})
}

// Each of the commands is larger than the allowance for clients.
func TestLargeCommandsEvictNothing(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const values, senders = 100, 4
	c := newFullCache(t, cacheValues["string"](10_000), values)
	c.raiseLimit(100_000)
	command := resp.AppendCommand(nil, "exists", strings.Repeat("x", 12<<20))
	var clients []*servertest.Client
	for range senders {
		sender := c.server.Dial()
		clients = append(clients, sender)
		go func() { _, _ = sender.Conn.Write(command) }() // Receive reports a failure
	}
	for _, sender := range clients {
		sender.Receive()
	}
	c.Want("dbsize", strconv.Itoa(values))
}

// Together, the commands are several times what the capacity leaves.
func TestLargeWritersTakeTurns(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const writers, writes = 60, 3
	c := newFullCache(t, cacheValues["string"](2<<20), 2)
	c.raiseLimit(8 << 20)
	c.setCapacity(1) // the server then has what the sizing rule says
	command := bytes.Repeat(resp.AppendCommand(nil, "set", "key:0", c.write[1]), writes)
	var clients []*servertest.Client
	for range writers {
		writer := c.server.Dial()
		clients = append(clients, writer)
		go func() { _, _ = writer.Conn.Write(command) }() // Receive reports a failure
	}
	for _, writer := range clients {
		for range writes {
			if v := writer.Receive(); v.IsError() {
				t.Fatal(v)
			}
		}
	}
	c.Want("dbsize", "2")
}

func TestCapacityIsTheLimitWithoutMaxmemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size, capacity = 1 << 20, 64 << 20
		c := newFullCache(t, cacheValues["string"](size), 1)
		c.Want("config set maxmemory 0 maxmemory-policy noeviction", "OK")
		c.setCapacity(capacity)
		c.add(c.number("implicit_maxmemory") / size / 2)
		for ; c.keys < capacity/size; c.keys++ {
			if v := c.Do("set", "key:"+strconv.Itoa(c.keys), c.write[1]); v.IsError() {
				if !strings.Contains(string(v.Str), "near the limit of the machine or container") {
					t.Error(v)
				}
				break
			}
		}
		if used := c.number("used_memory"); used > capacity/2 {
			t.Errorf("%d bytes are used", used)
		}
		c.Want("dbsize", strconv.Itoa(c.keys))
		c.setCapacity(2 * capacity)
		c.add(1)
	})
}

func TestCacheWithoutMaxmemoryEvicts(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "volatile-ttl"} {
		t.Run(policy, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				const size, capacity = 1 << 20, 64 << 20
				c := newFullCache(t, append(cacheValues["string"](size), "ex", "9999"), 1, servertest.WithoutJournal)
				c.Want("config set maxmemory 0 maxmemory-policy "+policy, "OK")
				c.setCapacity(capacity)
				c.add(capacity / size)
				if used, limit := c.number("used_memory"), c.number("implicit_maxmemory"); used > limit+2*size {
					t.Errorf("%d bytes are used, and the limit is %d", used, limit)
				}
			})
		})
	}
}

func TestPolicyWithoutMaxmemoryRefusesNoEarlier(t *testing.T) {
	accepted := map[string]int{}
	for _, policy := range []string{"noeviction", "volatile-lru"} {
		servertest.Run(t, func(t *testing.T) {
			const size, capacity = 1 << 20, 100 << 20
			c := newFullCache(t, cacheValues["string"](size), 1, servertest.WithoutJournal)
			c.Want("config set maxmemory 0 maxmemory-policy "+policy, "OK")
			c.setCapacity(capacity)
			for accepted[policy] < capacity/size && !c.Do("set", strconv.Itoa(accepted[policy]), c.write[1]).IsError() {
				accepted[policy]++
			}
		})
	}
	if difference := accepted["noeviction"] - accepted["volatile-lru"]; difference < -1 || difference > 1 {
		t.Errorf("accepted writes: %v", accepted)
	}
}

func TestStalledSnapshotStaysWithinTheCapacity(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const values = 64
		c := newFullCache(t, cacheValues["string"](1<<20), values)
		c.setCapacity(1) // the server then has what the sizing rule says
		c.stallSnapshot("bgsave")
		written := 0
		for written < values && !c.Do("set", "key:"+strconv.Itoa(written), c.write[1]).IsError() {
			written++
		}
		if written == values {
			t.Error("the snapshot keeps a second copy of the data")
		}
		c.finishSnapshot()
		c.Await("room", func() bool { return !c.Do("set", "k", "v").IsError() })
	})
}
