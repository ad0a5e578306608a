package integration_test

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/base/version"
	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
)

func TestInfoValues(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("config set slowlog-log-slower-than -1", "OK") // a slow command gets more fields in commandstats
		c.Want("config resetstat", "OK")
		c.Do("SET", "a", "1")
		c.Do("SET", "b", "1", "PX", "100000")
		c.Do("SET", "c", "1", "PX", "300000")
		c.Do("GET", "a")
		c.Do("GET", "nosuch")
		c.Do("HSET", "a", "f", "v")
		c.Do("SET", "a")
		c.Do("NOSUCH")
		c.Do("AUTH", "x")
		c.Do("CLIENT", "ID")
		for name, want := range map[string]string{
			"keyspace_hits": "1", "keyspace_misses": "1", "connected_clients": "1", "total_error_replies": "4",
			"errorstat_ERR": "count=3", "errorstat_WRONGTYPE": "count=1", "rdb_changes_since_last_save": "3", "maxclients": "10000",
			"mem_allocator": config.Allocator, "io_threads_active": "1", "redis_version": config.RedisVersion,
			"vermilion_version": version.Vermilion,
			"tcp_port":          strconv.Itoa(ts.Cfg.Port), "role": "master",
		} {
			if got := c.InfoField(name); got != want {
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
		if id := c.InfoField("run_id"); len(id) != 40 || id != c.InfoField("run_id") {
			t.Errorf("run_id %q", id)
		}
		stat := func(name, want string) {
			t.Helper()
			if got := c.InfoField("cmdstat_" + name); !strings.HasPrefix(got, "calls="+strings.SplitN(want, "|", 2)[0]+",") ||
				!strings.HasSuffix(got, strings.SplitN(want, "|", 2)[1]) {
				t.Errorf("cmdstat_%s: %q, want %s", name, got, want)
			}
		}
		input := func() int { n, _ := strconv.Atoi(c.InfoField("total_net_input_bytes")); return n }
		before := input()
		c.Do("ECHO", strings.Repeat("x", 1<<20))
		if n := input() - before; n < 1<<20 || n > 1<<20+1000 {
			t.Errorf("counted %d input bytes for a 1 MiB command", n)
		}
		stat("set", "3|rejected_calls=1,failed_calls=0")
		stat("hset", "1|rejected_calls=0,failed_calls=1")
		stat("auth", "1|rejected_calls=0,failed_calls=1")
		stat("client|id", "1|rejected_calls=0,failed_calls=0")
		if got := c.InfoField("latency_percentiles_usec_client|id"); !strings.HasPrefix(got, "p50=") || !strings.Contains(got, ",p99.9=") {
			t.Errorf("latency of client|id: %q", got)
		}
		c.Want("config set latency-tracking no", "OK")
		if got := c.InfoField("latency_percentiles_usec_client|id"); got != "" {
			t.Errorf("got latency percentiles %q with latency-tracking off, want none", got)
		}
		db := c.InfoField("db0")
		var keys, expires, ttl, subexpiry int
		for field := range strings.SplitSeq(db, ",") {
			name, value, _ := strings.Cut(field, "=")
			n, _ := strconv.Atoi(value)
			*map[string]*int{"keys": &keys, "expires": &expires, "avg_ttl": &ttl, "subexpiry": &subexpiry}[name] = n
		}
		if keys != 3 || expires != 2 || ttl < 200_000-60_000 || ttl > 200_000 {
			t.Errorf("db0: %s", db)
		}
		ts.Dial().Want("ping", "PONG")
		if n := c.InfoField("total_connections_received"); n != "1" {
			t.Errorf("got total_connections_received:%s after CONFIG RESETSTAT and one connection, want 1", n)
		}
	})
}

func TestInfoMemoryAddsUp(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		num := func(name string) int64 {
			n, err := strconv.ParseInt(c.InfoField(name), 10, 64)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			return n
		}
		before := num("used_memory")
		c.Want("debug populate 1000 key 1000", "OK")
		used, data := num("used_memory"), num("used_memory_dataset")
		if used-before < 1000*1000 || data < 1000*1000 {
			t.Errorf("used_memory from %d to %d, dataset %d", before, used, data)
		}
		if peak := num("used_memory_peak"); peak < used {
			t.Errorf("peak %d below %d", peak, used)
		}
		if num("used_memory_startup") <= 0 || num("used_memory_rss") <= 0 || num("allocator_frag_bytes") < 0 || num("allocator_rss_bytes") < 0 {
			t.Error("startup, rss or allocator figures are wrong")
		}
		if n := num("rss_overhead_bytes"); n < 0 {
			t.Errorf("rss_overhead_bytes:%d", n)
		}
		c.Want("flushall", "OK")
		if after := num("used_memory"); after > before+100_000 {
			t.Errorf("used_memory %d after FLUSHALL, %d before the data", after, before)
		}
	})
}

func TestTimeOverMaxmemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2).Dial()
		c.Want("config set maxmemory 1", "OK")
		if v := c.Line("set k v"); !v.IsError() {
			t.Errorf("SET above maxmemory: %s", v)
		}
		c.Await("time over maxmemory", func() bool { return !zero(c.InfoField("current_eviction_exceeded_time")) })
		c.Want("config set maxmemory 0", "OK")
		values := infoValues(c.Line("info stats").Str)
		if total, current := values["total_eviction_exceeded_time"], values["current_eviction_exceeded_time"]; zero(total) || current != "0" {
			t.Errorf("under the limit again: total %s, current %s", total, current)
		}
	})
}

func TestStalePercent(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2, servertest.PauseCron)
		c := ts.Dial()
		for i := range 3 {
			c.Want("set gone"+strconv.Itoa(i)+" v px 1", "OK")
		}
		c.Want("set there v px 1000000", "OK")
		c.Line("debug sleep 0.01")
		ts.Cron.ExpireBehind.Store(true) // as if active expiration had run out of time
		if got := c.InfoField("expired_stale_perc"); got != "75.00" {
			t.Errorf("expired_stale_perc:%s, want 75.00", got)
		}
	})
}

func TestInfoIsVerbatim(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Do("HELLO", "3")
		if v := c.Do("INFO", "cluster"); v.Format != "txt" || v.Str != "# Cluster\r\ncluster_enabled:0\r\n" {
			t.Errorf("%+v", v)
		}
	})
}

// TestAverageTTL compares the estimate with the truth where TTLs differ a lot.
func TestAverageTTL(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		rng := rand.New(rand.NewPCG(1, 2))
		sum := 0.0
		const keys = 2000
		for i := range keys {
			sec := 1000 + rng.IntN(9000)
			sum += float64(sec)
			c.Do("SET", "k"+strconv.Itoa(i), "v", "EX", strconv.Itoa(sec))
		}
		_, text, _ := strings.Cut(c.InfoField("db0"), "avg_ttl=")
		text, _, _ = strings.Cut(text, ",")
		got, _ := strconv.ParseFloat(text, 64)
		if want := sum / keys * 1000; got < want*0.6 || got > want*1.4 {
			t.Errorf("got avg_ttl %.0f, want about %.0f", got, want)
		}
	})
}

// Scripts cannot grow the error statistics without bound by inventing error codes.
func TestErrorStatsAreLimited(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		for range 2 {
			for i := range 300 {
				c.Do("EVAL", "return redis.error_reply(ARGV[1] .. ' x')", "0", "E"+strconv.Itoa(i))
			}
			text := c.Do("INFO", "errorstats").Str
			if text != "# Errorstats\r\nerrorstat_ERRORSTATS_DISABLED:count=1\r\n" {
				t.Errorf("INFO has %s", text)
			}
			c.Want("config resetstat", "OK")
		}
		log, err := os.ReadFile(ts.LogFile)
		if err != nil || strings.Count(string(log), "Errorstats stopped adding new errors") != 2 {
			t.Errorf("%v, the log has\n%s", err, log)
		}
	})
}

// An error that has no code word counts as ERR.
func TestErrorStatsWithoutCode(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		longest := strings.Repeat("X", 30)
		for _, text := range []string{"word", longest + "X text", longest + " text"} {
			c.Do("EVAL", "return {err=ARGV[1]}", "0", text)
		}
		want := "# Errorstats\r\nerrorstat_ERR:count=2\r\nerrorstat_" + longest + ":count=1\r\n"
		if text := c.Do("INFO", "errorstats").Str; text != want {
			t.Errorf("INFO has %s", text)
		}
	})
}

// A key that is given a past expiry counts as expired in Valkey mode, and as deleted in Redis mode.
func TestPastExpiryIsCounted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for server, want := range map[string]string{"redis": "0", "valkey": "3"} {
			c.Want("config set compatibility "+server, "OK")
			c.Want("config resetstat", "OK")
			for _, line := range []string{"expire k -1", "pexpireat k 1", "getex k exat 1"} {
				c.Want("set k v", "OK")
				c.Line(line)
			}
			if got := c.InfoField("expired_keys"); got != want {
				t.Errorf("%s: %s keys have expired, want %s", server, got, want)
			}
		}
	})
}

// Some fields of INFO stats are Redis's alone, and some Valkey's.
func TestStatsOfEitherServer(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for server, fields := range map[string]string{
			"redis": "expired_subkeys slowlog_commands_count", "valkey": "expired_fields acl_access_denied_db",
		} {
			for _, like := range []string{"redis", "valkey"} {
				c.Want("config set compatibility "+like, "OK")
				for field := range strings.FieldsSeq(fields) {
					if has := c.InfoField(field) != ""; has != (like == server) {
						t.Errorf("as %s: INFO has %s: %v", like, field, has)
					}
				}
			}
		}
	})
}
