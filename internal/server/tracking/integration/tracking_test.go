package integration_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/testclock"
)

// cachingClient is a client with a cache, which follows the invalidations that come with its replies.
type cachingClient struct {
	*servertest.Client
	cache map[string]string
	notes int // invalidations received
}

// Do runs a command and applies the invalidations that precede its reply to the cache.
func (c *cachingClient) Do(args ...string) resp.Value {
	c.T.Helper()
	c.Send(args...)
	for {
		v := c.Receive()
		if v.Type != resp.TypePush {
			return v
		}
		c.notes++
		if v.Elems[1].Null {
			clear(c.cache)
		}
		for _, key := range v.Elems[1].Elems {
			delete(c.cache, key.Str)
		}
	}
}

func dialCaching(ts *servertest.Server, tracking string) *cachingClient {
	ts.T.Helper()
	c := &cachingClient{Client: ts.Dial(), cache: map[string]string{}}
	c.Do("HELLO", "3")
	if v := c.Do(servertest.Words("CLIENT TRACKING on " + tracking)...); v.Str != "OK" {
		ts.T.Fatalf("CLIENT TRACKING on %s: %v", tracking, v)
	}
	return c
}

// TestCachesAreNeverStale checks that after a write is acknowledged, no client that has since received a reply serves
// an older value. At the end, all caches must match the server.
func TestCachesAreNeverStale(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	for _, modes := range [][]string{
		{"", "NOLOOP", "BCAST", "BCAST NOLOOP PREFIX k1 PREFIX k2 PREFIX k3"},
		{"", "OPTOUT"}, // with a table that is too small
	} {
		t.Run(strings.Join(modes, ","), func(t *testing.T) {
			ts := servertest.Start(t, 3, func(s *server.Server) {
				if len(modes) == 2 {
					s.Cfg.TrackingTableMaxKeys = 3
				}
			})
			staleCaches(t, ts, modes)
		})
	}
}

func staleCaches(t *testing.T, ts *servertest.Server, modes []string) {
	const keys, rounds = 10, 400
	var acknowledged [keys]atomic.Int64
	var caches []*cachingClient
	var readers, writers sync.WaitGroup
	var over atomic.Bool
	seed := campaign.Seed(t)
	for i := range 6 {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		mode := modes[i%len(modes)]
		c := dialCaching(ts, mode)
		caches = append(caches, c)
		first := 0
		if strings.Contains(mode, "PREFIX") {
			first = 1
		}
		readers.Go(func() {
			for range rounds {
				n := first + rng.IntN(keys-first)
				if first == 1 {
					n = 1 + n%3
				}
				key := fmt.Sprint("k", n)
				least := acknowledged[n].Load()
				c.Do("PING")
				if v, ok := c.cache[key]; !ok {
					c.cache[key] = c.Do("GET", key).Str
				} else if version, _ := strconv.ParseInt(v, 10, 64); version < least {
					t.Errorf("%s: %s is %s after %d was acknowledged", mode, key, v, least)
				}
			}
		})
	}
	for i := range 2 {
		w := ts.Dial()
		rng := rand.New(rand.NewPCG(seed, uint64(100+i)))
		writers.Go(func() {
			for version := int64(1); !over.Load(); version++ {
				n := i + 2*rng.IntN(keys/2) // no key has two writers
				key := fmt.Sprint("k", n)
				if version%3 == 0 {
					w.Do("MULTI")
					w.Do("SET", key, strconv.FormatInt(version, 10))
					w.Do("EXEC")
				} else {
					w.Do("SET", key, strconv.FormatInt(version, 10))
				}
				acknowledged[n].Store(version)
			}
		})
	}
	readers.Wait()
	over.Store(true)
	writers.Wait()
	if t.Failed() {
		return
	}
	w := ts.Dial()
	w.Want("debug set-active-expire 0", "OK") // so that w's reads below trigger the expiry
	for _, line := range []string{"DEL k1", "RENAME k2 k3", "PEXPIRE k4 1", "SET k5 x PX 1", "APPEND k6 x", "COPY k6 k7 REPLACE", "MOVE k8 1"} {
		w.Line(line)
	}
	var now [keys]string
	for n := range now {
		for key := fmt.Sprint("k", n); ; {
			if ttl := w.Do("PTTL", key).Int; ttl < 0 {
				now[n] = w.Do("GET", key).Str
				break
			}
		}
	}
	for i, c := range caches {
		c.Do("PING")
		for key, v := range c.cache {
			n, _ := strconv.Atoi(key[1:])
			if v != now[n] {
				t.Errorf("cache %d (%s): %s is %q, want %q", i, modes[i%len(modes)], key, v, now[n])
			}
		}
		if c.notes == 0 {
			t.Errorf("cache %d received no invalidations", i)
		}
	}
	w.Do("FLUSHALL")
	for i, c := range caches {
		c.Do("PING")
		if len(c.cache) != 0 {
			t.Errorf("cache %d after FLUSHALL: %q", i, c.cache)
		}
	}
}

// TestTrackingEnds checks that closed sessions are no longer counted, and that their table entries are removed when the
// keys change.
func TestTrackingEnds(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		w := ts.Dial()
		for i, mode := range []string{"", "BCAST PREFIX a PREFIX b", "OPTIN", "BCAST PREFIX b"} {
			c := dialCaching(ts, mode)
			c.Do("GET", "k")
			c.Do("SET", "bb", "1")
			switch i % 2 {
			case 0:
				c.Conn.Close()
			default:
				w.Do("CLIENT", "KILL", "ID", strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10))
			}
		}
		w.AwaitField("connected_clients", "1")
		for name, want := range map[string]string{"tracking_clients": "0", "tracking_total_prefixes": "0", "tracking_total_keys": "1", "tracking_total_items": "1"} {
			if got := w.InfoField(name); got != want {
				t.Errorf("%s is %s, want %s", name, got, want)
			}
		}
		w.Do("SET", "k", "1")
		if got := w.InfoField("tracking_total_keys"); got != "0" {
			t.Errorf("got tracking_total_keys %s, want 0", got)
		}
		c := dialCaching(ts, "")
		c.Do("GET", "k")
		c.Do("RESET")
		if got := w.InfoField("tracking_clients"); got != "0" {
			t.Errorf("got tracking_clients %s after RESET, want 0", got)
		}
		c.Do("CLIENT", "TRACKING", "off")
		w.Do("FLUSHALL")
		w.Do("CLIENT", "TRACKING", "off")
		looking := ts.Space.NewWorker()
		looking.CloseGate()
		if len(ts.Space.Listeners) != 0 {
			t.Error("the keyspace listener is still registered although no client is tracking")
		}
		looking.OpenAndLeave()
	})
}

// TestTrackingTableLimit checks that the table stays within its limit, and that each evicted key is invalidated, even
// with NOLOOP.
func TestTrackingTableLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, mode := range []string{"", "NOLOOP"} {
			ts := servertest.Start(t, 2)
			c, w := dialCaching(ts, mode), ts.Dial()
			w.Do("CONFIG", "SET", "tracking-table-max-keys", "50")
			for i := range 80 {
				key := fmt.Sprint("k", i)
				c.Do("GET", key)
				c.cache[key] = "copy"
			}
			c.Do("PING")
			if got := w.InfoField("tracking_total_keys"); got != "50" || len(c.cache) != 50 {
				t.Errorf("%s keys in the table, %d in the cache, want 50", got, len(c.cache))
			}
			w.Do("CONFIG", "SET", "tracking-table-max-keys", "0")
			for i := range 500 {
				key := fmt.Sprint("k", i)
				c.Do("GET", key)
				c.cache[key] = "copy"
			}
			if got := w.InfoField("tracking_total_keys"); got != "500" {
				t.Errorf("%s keys in the table, want 500", got)
			}
			// More than one call can evict, so the cron must continue.
			w.Do("CONFIG", "SET", "tracking-table-max-keys", "7")
			w.AwaitField("tracking_total_keys", "7")
			c.Do("PING")
			if len(c.cache) != 7 {
				t.Errorf("%d keys in the cache, want 7", len(c.cache))
			}
		}
	})
}

// TestEvictedKeysAreInvalidated checks that invalidations precede the reply of the command that caused the eviction.
func TestEvictedKeysAreInvalidated(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1, servertest.PauseCron)
		c := dialCaching(ts, "")
		c.Do("SET", "k", "1")
		c.Do("CONFIG", "SET", "maxmemory", "1")
		c.Do("GET", "k")
		c.Do("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
		c.Send("PING")
		if v := c.Receive(); v.Type != resp.TypePush || v.Elems[1].Elems[0].Str != "k" {
			t.Errorf("got %v before the reply, want that k is invalid", v)
		}
		if v := c.Receive(); v.Str != "PONG" {
			t.Errorf("got %v, want PONG", v)
		}
		c.Send("SET", "k", "1")
		if v := c.Receive(); v.Type != resp.TypeError {
			t.Errorf("got %v, want an error", v)
		}
		c.Do("CONFIG", "SET", "maxmemory", "0")
	})
}

// TestTrackingMemory checks that the table counts toward used_memory, and prefixes toward the client's memory.
func TestTrackingMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := dialCaching(ts, "")
		before := ts.UsedMemory()
		for i := range 1000 {
			c.Do("GET", fmt.Sprintf("key:%06d", i))
		}
		if n := ts.UsedMemory() - before; n < 1000*(10+32) {
			t.Errorf("a table of 1000 keys takes %d bytes", n)
		}
		memory := func() int64 {
			_, rest, _ := strings.Cut(c.Do("CLIENT", "INFO").Str, "tot-mem=")
			n, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			return n
		}
		c.Do("CLIENT", "TRACKING", "off")
		plain := memory()
		c.Do("CLIENT", "TRACKING", "on", "BCAST", "PREFIX", strings.Repeat("x", 5000))
		if n := memory(); n < plain+5000 {
			t.Errorf("tot-mem is %d with a prefix of 5000 bytes, %d without", n, plain)
		}
	})
}

// The open bucket is part of the source, so its changes do not invalidate the destination.
func TestOpenBucketIsNotCached(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		writer := ts.Dial()
		for _, command := range []string{"TS.CREATE raw", "TS.CREATE sum",
			"TS.CREATERULE raw sum AGGREGATION sum 1000"} {
			writer.Want(command, "OK")
		}
		for _, mode := range []string{"", "BCAST"} {
			for read, isCached := range map[string]bool{
				"TS.GET sum LATEST": false, "TS.RANGE sum - + LATEST": false, "TS.GET sum": true,
				"TS.RANGE sum - +": true,
			} {
				c := dialCaching(ts, mode)
				c.Do(servertest.Words(read)...)
				c.cache["sum"] = "the reply"
				writer.Do("TS.INCRBY", "raw", "1", "TIMESTAMP", "1")
				c.Do("PING")
				if _, ok := c.cache["sum"]; ok != isCached {
					t.Errorf("mode %q: %s is cached: %t", mode, read, ok)
				}
			}
		}
	})
}

// SWAPDB changes the value of every key in both databases.
func TestSwapDBInvalidatesCaches(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		writer := ts.Dial()
		for _, mode := range []string{"", "BCAST"} {
			c := dialCaching(ts, mode)
			c.cache["k"] = c.Do("GET", "k").Str
			writer.Want("SWAPDB 0 1", "OK")
			c.Do("PING")
			if len(c.cache) != 0 {
				t.Errorf("mode %q: the key is still cached", mode)
			}
		}
	})
}

// With save rules, the reply to FLUSHALL waits for the disk. If the invalidation overtook it, the client would go on to
// cache the value that the transaction has read.
func TestInvalidationFollowsDeferredReply(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{"hello 3", "set k v", "client tracking on", "multi", "get k", "flushall"} {
			c.Line(line)
		}
		c.Want("exec", "*[$v +OK ]")
		if message := c.Receive().String(); !strings.Contains(message, "invalidate") {
			t.Errorf("got %s after the reply, want an invalidation", message)
		}
	})
}
