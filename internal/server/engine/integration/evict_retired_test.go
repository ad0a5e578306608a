package integration_test

import (
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/keyspace"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// cache is a server that a test fills with values of one size and type.
type cache struct {
	*servertest.Client
	server *servertest.Server
	// write is the command that creates a value. The key is inserted after its first element.
	write []string
	keys  int // number of keys written so far
}

// cacheValues builds the command that creates a value of about the given size in bytes.
var cacheValues = map[string]func(size int) []string{
	"string": func(size int) []string { return []string{"set", strings.Repeat("x", size)} },
	"list":   func(size int) []string { return withElements("rpush", size, false) },
	"set":    func(size int) []string { return withElements("sadd", size, false) },
	"hash":   func(size int) []string { return withElements("hset", size, true) },
	"zset":   func(size int) []string { return withElements("zadd", size, true) },
	"bloom":  func(size int) []string { return []string{"bf.reserve", "0.01", strconv.Itoa(size * 3 / 4)} },
	"skewed hash": func(size int) []string { // a small sample of its fields would miss most of its size
		return append(withElements("hset", size/16, true), "big", strings.Repeat("x", size))
	},
}

// withElements returns a command with elements of 500 bytes. If pairs is set, each element follows a number.
func withElements(name string, size int, pairs bool) []string {
	args := []string{name}
	for i := range max(size/500, 1) {
		if pairs {
			args = append(args, strconv.Itoa(i))
		}
		args = append(args, fmt.Sprintf("%0*d", min(size, 500), i))
	}
	return args
}

// newFullCache returns a cache that holds the given number of values and has no room for more.
func newFullCache(t *testing.T, write []string, values int, prepare ...func(*server.Server)) *cache {
	ts := servertest.Start(t, 2, prepare...)
	c := &cache{Client: ts.Dial(), server: ts, write: write}
	c.add(values)
	c.Want("config set repl-diskless-sync-delay 0 repl-backlog-size 16kb maxmemory-eviction-tenacity 100 "+
		"maxmemory-policy allkeys-lru maxmemory "+c.InfoField("used_memory"), "OK")
	return c
}

// add writes n new keys, and fails the test if a write is refused.
func (c *cache) add(n int) {
	c.server.T.Helper()
	for range n {
		args := append([]string{c.write[0], "key:" + strconv.Itoa(c.keys)}, c.write[1:]...)
		c.keys++
		if v := c.Do(args...); v.IsError() {
			c.server.T.Fatalf("write %d was refused: %s", c.keys, v)
		}
	}
}

// raiseLimit raises maxmemory to the given number of bytes above the current memory use.
func (c *cache) raiseLimit(bytes int) {
	c.Want("config set maxmemory "+strconv.Itoa(c.number("used_memory")+bytes), "OK")
}

// number returns a numeric field of INFO.
func (c *cache) number(field string) int {
	n, _ := strconv.Atoi(c.InfoField(field))
	return n
}

// wantKeys fails the test if the cache has lost more than a tenth of the given number of keys.
func (c *cache) wantKeys(before int) {
	c.server.T.Helper()
	if n := int(c.Line("dbsize").Int); n < before*9/10 {
		c.server.T.Errorf("%d of %d keys are left", n, before)
	}
}

// stallSnapshot starts a snapshot that makes no progress after its first key.
func (c *cache) stallSnapshot(command string) {
	c.Want("config set rdb-key-save-delay 1000000000", "OK")
	c.server.Dial().Send(command)
	c.Await("the snapshot", c.snapshotRunning)
}

func (c *cache) snapshotRunning() bool {
	return c.number("rdb_bgsave_in_progress")+c.number("aof_rewrite_in_progress") != 0
}

// overloaded reports whether writers have to wait for the snapshot.
func (c *cache) overloaded() (yes bool) {
	_ = c.server.WithGate(func(*keyspace.Worker) { yes = c.server.SnapshotOverloaded() })
	return yes
}

func (c *cache) finishSnapshot() {
	c.Want("config set rdb-key-save-delay 0", "OK")
	c.Await("the end of the snapshot", func() bool { return !c.snapshotRunning() })
}

func TestSnapshotKeepsTheCache(t *testing.T) {
	run := func(kind string, size, values int, command string) {
		t.Run(fmt.Sprint(kind, "/", size, "/", command), func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				c := newFullCache(t, cacheValues[kind](size), values)
				c.stallSnapshot(command)
				c.add(min(values/4, 6<<20/size+1))
				c.wantKeys(values)
				c.finishSnapshot()
				c.wantKeys(values)
				if n := c.server.Space.RetiredMemory(); n != 0 {
					t.Errorf("%d bytes are retired after the snapshot", n)
				}
			})
		})
	}
	for kind := range cacheValues {
		run(kind, 300_000, 40, "bgsave")
	}
	for _, command := range []string{"bgsave", "bgrewriteaof", "sync"} {
		run("string", 100, 4000, command)
		run("hash", 30_000, 100, command)
		run("string", 4<<20, 20, command)
	}
}

// TestTrimmedListDuringSnapshot checks that the nodes of a capped list that wait for a snapshot evict nothing.
func TestTrimmedListDuringSnapshot(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 300_000
		c := newFullCache(t, cacheValues["list"](size), 20)
		c.Want("config set maxmemory "+strconv.Itoa(c.number("maxmemory")+3*size), "OK")
		c.stallSnapshot("bgsave")
		for i := range c.keys {
			key := "key:" + strconv.Itoa(i)
			c.Do(append([]string{"rpush", key}, c.write[1:]...)...)
			c.Do("ltrim", key, strconv.Itoa(len(c.write)-1), "-1")
		}
		if n := c.number("evicted_keys"); n != 0 {
			t.Errorf("%d keys were evicted", n)
		}
		c.finishSnapshot()
	})
}

// stalledDisk creates no file until resumed is closed. A snapshot on it stalls before its first step.
type stalledDisk struct {
	fsys.FS
	resumed chan struct{}
}

func (d stalledDisk) OpenFile(name string, flag int, perm fs.FileMode) (fsys.File, error) {
	if flag&os.O_CREATE != 0 {
		<-d.resumed
	}
	return d.FS.OpenFile(name, flag, perm)
}

// TestSnapshotBacklogIsBounded checks that a writer waits for a slow snapshot, but not for one that has stalled.
func TestSnapshotBacklogIsBounded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, size := range []int{60_000, 1 << 20} {
			values := 32 << 20 / size
			resumed := make(chan struct{})
			c := newFullCache(t, cacheValues["string"](size), values, func(srv *server.Server) {
				srv.FS = stalledDisk{srv.FS, resumed}
				srv.Cfg.Journal = false // the server would wait for the disk to create it
			})
			resume := sync.OnceFunc(func() { close(resumed) })
			t.Cleanup(resume)
			c.Want("bgsave", "Background saving started")
			for !c.overloaded() {
				c.add(1)
				if c.keys > 2*values {
					t.Fatalf("values of %d bytes: the whole cache was replaced without backpressure", size)
				}
			}
			c.add(1)
			if c.overloaded() {
				t.Errorf("values of %d bytes: a write ran before the wait for the snapshot had ended", size)
			}
			c.add(values)
			c.wantKeys(values)
			resume()
			c.finishSnapshot()
		}
	})
}

func TestSnapshotBacklogUsesFreeMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const values, size = 20, 1 << 20
		c := newFullCache(t, cacheValues["string"](size), values)
		c.raiseLimit(2 * values * size)
		c.stallSnapshot("bgsave")
		c.keys = 0
		for range values {
			c.add(1)
			if c.overloaded() {
				t.Errorf("writers wait after replacing %d values", c.keys)
				break
			}
		}
		c.finishSnapshot()
	})
}

// TestBackgroundFreeEvictsNothing checks that values in the queue of the background goroutine are freed before any key
// is evicted or any write is refused.
func TestBackgroundFreeEvictsNothing(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	const values = 30
	write := cacheValues["set"](500_000)
	t.Run("lazy eviction", func(t *testing.T) {
		c := newFullCache(t, write, values)
		c.Want("config set lazyfree-lazy-eviction yes", "OK")
		for range values {
			c.add(1)
			c.wantKeys(values - 1)
		}
	})
	for _, policy := range []string{"noeviction", "allkeys-lru"} {
		t.Run(policy, func(t *testing.T) {
			c := newFullCache(t, write, values)
			c.Want("config set maxmemory 0", "OK")
			c.Want("select 1", "OK")
			before := c.number("used_memory")
			c.add(values)
			limit := strconv.Itoa((before + c.number("used_memory")) / 2)
			for _, line := range []string{
				"multi", "flushdb async", "config set maxmemory-policy " + policy + " maxmemory " + limit,
			} {
				c.Line(line)
			}
			c.SendAll([]string{"exec"}, []string{"set", "k", "v"})
			c.Receive()
			if v := c.Receive(); v.IsError() || c.number("evicted_keys") != 0 {
				t.Errorf("SET replied %s, and %d keys were evicted", v, c.number("evicted_keys"))
			}
		})
	}
}

// TestUnreadRepliesEvictNothing checks that values which a client has requested, but does not read, cause no further
// evictions, and that the client is disconnected once it keeps more of them alive than the capacity allows.
func TestUnreadRepliesEvictNothing(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const values = 30
	c := newFullCache(t, cacheValues["string"](1<<20), values)
	mget := []string{"mget"}
	for i := range values {
		mget = append(mget, "key:"+strconv.Itoa(i))
	}
	c.server.Dial().Send(mget...)
	c.Await("MGET", func() bool { return c.InfoField("cmdstat_mget") != "" })
	c.add(4)
	c.wantKeys(values)
	if n := c.number("evicted_clients"); n != 0 {
		t.Errorf("%d clients were evicted below the limit", n)
	}
	c.add(2 * values)
	c.wantKeys(values)
	c.Want("config set maxmemory 4mb", "OK")
	c.setCapacity(1) // the server then has what the sizing rule says
	c.AwaitField("evicted_clients", "1")
	c.Await("the release of the values", func() bool { return c.server.Space.RetiredMemory() == 0 })
}

// TestUnreadRepliesUseNoBudget checks that a loop does not take the deleted values of unread replies for an allocation.
// Until its next measurement, it would evict keys to make room for them.
func TestUnreadRepliesUseNoBudget(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const size = 16 << 20
	c := newFullCache(t, cacheValues["string"](size), 1)
	c.raiseLimit(size)
	w := c.server.Space.NewWorker()
	var before, after int64
	w.Exclusively(func() { before = c.server.OwnMemory() })
	c.server.Dial().SendAll([]string{"get", "key:0"}, []string{"del", "key:0"})
	c.Await("the deletion", func() bool { return c.Line("dbsize").Int == 0 })
	w.Exclusively(func() { after = c.server.OwnMemory() })
	if freed := before - after; freed < size/2 {
		t.Errorf("deleting %d bytes has returned %d bytes to the budgets", size, freed)
	}
}

// TestUnreadRepliesAreBounded uses a client that keeps replacing a value of which it has not read the replies.
func TestUnreadRepliesAreBounded(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const rounds = 50
	for _, read := range [][]string{{"get", "key:0"}, {"getrange", "key:0", "0", "70000"}} {
		t.Run(read[0], func(t *testing.T) {
			c := newFullCache(t, cacheValues["string"](4<<20), 4)
			c.raiseLimit(10 << 20)
			c.setCapacity(1)                   // the server then has what the sizing rule says
			c.Want("debug pause-cron 1", "OK") // the limit must not depend on a tick between the commands
			var pipeline [][]string
			for range rounds {
				pipeline = append(pipeline, read, []string{"setrange", "key:0", "0", "y"}, []string{"incr", "rounds"})
			}
			c.server.Dial().SendAll(pipeline...)
			done := func() int { return int(c.Line("incrby rounds 0").Int) }
			c.Await("the last round", func() bool { return c.number("evicted_clients") == 1 || done() == rounds })
			if n := done(); n > rounds/2 {
				t.Errorf("the client could keep %d copies of the value", n)
			}
		})
	}
}

// TestReaderOfDeletedValuesStaysConnected checks that a client may take its time to read the values that it has
// deleted, as long as their memory is not needed. Disconnecting it would lose them.
func TestReaderOfDeletedValuesStaysConnected(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const values, size = 40, 1 << 20
	c := newFullCache(t, cacheValues["string"](size), values)
	c.raiseLimit(4 * size)
	var pipeline [][]string
	for i := range values {
		pipeline = append(pipeline, []string{"getdel", "key:" + strconv.Itoa(i)})
	}
	reader := c.server.Dial()
	reader.SendAll(pipeline...)
	c.Await("the deletions", func() bool { return c.Line("dbsize").Int == 0 })
	time.Sleep(3 * engine.CronPeriod) // a tick must have the chance to disconnect the reader
	for range values {
		reader.Receive()
	}
	if n := c.number("evicted_clients"); n != 0 {
		t.Errorf("%d clients were evicted", n)
	}
}

// TestReaderOutlastsALowerLimit checks that a client stays connected although the memory of its reply is needed.
func TestReaderOutlastsALowerLimit(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	c := newFullCache(t, cacheValues["string"](12<<20), 3)
	c.raiseLimit(12 << 20)
	reader := c.server.Dial()
	reader.SendAll(servertest.Words("mget key:0 key:1 key:2"), servertest.Words("del key:0 key:1 key:2"),
		servertest.Words("config set maxmemory 1mb"))
	c.AwaitField("maxmemory", "1048576")
	for range 2 {
		time.Sleep(2 * engine.CronPeriod) // a tick must have the chance to disconnect the reader
		c.server.Space.NewWorker().Exclusively(func() { c.server.SimulateClockStep(-time.Minute) })
	}
	for range 3 {
		reader.Receive()
	}
}

// TestSlowReaderWithoutEviction checks that a server with noeviction refuses writes, instead of disconnecting a client
// that has yet to read the values that it has deleted.
func TestSlowReaderWithoutEviction(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const values, size = 30, 1 << 20
	c := newFullCache(t, cacheValues["string"](size), values)
	c.Want("config set maxmemory-policy noeviction", "OK")
	var pipeline [][]string
	for i := range values {
		pipeline = append(pipeline, []string{"getdel", "key:" + strconv.Itoa(i)})
	}
	reader := c.server.Dial()
	reader.SendAll(pipeline...)
	c.Await("the deletions", func() bool { return c.Line("dbsize").Int == 0 })
	time.Sleep(3 * engine.CronPeriod) // a tick must count the replies
	written := 0
	for written < values && !c.Do("set", "new:"+strconv.Itoa(written), c.write[1]).IsError() {
		written++
	}
	if written == values {
		t.Error("the unread replies do not count toward maxmemory at all")
	}
	time.Sleep(3 * engine.CronPeriod) // a tick must have the chance to disconnect the reader
	for range values {
		reader.Receive()
	}
}

// TestFullServerRefusesWrites checks that nothing lets a write slip through on a server that cannot get below
// maxmemory: neither resetting the statistics, nor running out of time while freeing deleted values.
func TestFullServerRefusesWrites(t *testing.T) {
	testclock.Real(t) // computing must take time
	c := newFullCache(t, cacheValues["set"](2<<20), 8)
	c.Want("config set maxmemory-policy noeviction maxmemory-eviction-tenacity 0 maxmemory 1", "OK")
	for i := range c.keys {
		for _, before := range [][]string{{"config", "resetstat"}, {"unlink", "key:" + strconv.Itoa(i)}} {
			c.SendAll(before, []string{"set", "k", "v"})
			c.Receive()
			if v := c.Receive(); !v.IsError() {
				t.Fatalf("SET was accepted after %s", before)
			}
		}
	}
}
