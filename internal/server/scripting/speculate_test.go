package scripting_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// gateCounter counts the script commands that close the gate.
type gateCounter struct {
	engine.Scripts
	closures atomic.Int64
	disabled bool // no script shares the gate
}

func (g *gateCounter) install(s *server.Server) { g.Scripts, s.Hooks.Scripts = s.Hooks.Scripts, g }

func (g *gateCounter) SharesGate(s *engine.Session, row *cmdtable.Row, argv [][]byte) bool {
	return !g.disabled && g.Scripts.SharesGate(s, row, argv)
}

func (g *gateCounter) Run(s *engine.Session, c *command.Ctx, row *cmdtable.Row) bool {
	if row.Cats&cmdtable.CatScripting != 0 { // DEBUG takes this path too
		g.closures.Add(1)
	}
	return g.Scripts.Run(s, c, row)
}

// loadFunction loads a library that consists of prelude and the function f with the given body.
func loadFunction(c *servertest.Client, prelude, body string) {
	c.T.Helper()
	code := "#!lua name=l\n" + prelude + "\nredis.register_function('f', function(KEYS, ARGV) " + body + " end)"
	if v := c.Do("FUNCTION", "LOAD", "REPLACE", code); v.IsError() {
		c.T.Fatal(v)
	}
}

// TestGateClosures checks which scripts close the gate, both with EVAL and as functions.
func TestGateClosures(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		var gate gateCounter
		// A script also closes the gate if the cron holds a stripe that it needs.
		c := servertest.Start(t, 2, gate.install, servertest.PauseCron).Dial()
		c.Do("EVAL", "for i = 1, 5000 do redis.call('zadd', KEYS[1], i, i) end", "1", "large")
		for _, test := range []struct {
			name, key, code string
			closes          bool
		}{
			{"lock", "a", `local function free() for _, k in ipairs(KEYS) do if redis.call('exists', k) == 1 then
			return false end end return true end
			if free() then redis.call('set', KEYS[1], ARGV[1], 'px', 1) end`, false},
			{"fixed window", "b", `local key = KEYS[1] .. ':' .. math.floor(redis.call('time')[1] / 60)
			if redis.call('incr', key) == 1 then redis.call('expire', key, 60) end`, false},
			{"sliding window", "c", `local function call(name, ...) return redis.call(name, KEYS[1], ...) end
			call('zremrangebyscore', 0, 1) call('zadd', 2, call('zcard')) call('pexpire', 1000)`, false},
			{"job queue", "d", `local rcall = redis.call local id = rcall('incr', KEYS[1])
			rcall('hset', 'job:' .. id, 'data', cjson.encode(ARGV)) rcall('lpush', 'wait', id)
			rcall('xadd', 'events', 'maxlen', '~', 100, '*', 'id', id)`, false},
			{"scheduler on a large value", "large", `local jobs = redis.call('zrange', KEYS[1], '-inf', 99, 'byscore', 'limit', 0, 1)
			if jobs[1] then redis.call('zrem', KEYS[1], jobs[1]) return jobs[1] end`, false},
			{"read of a large value", "large", "return pcall(redis.call, 'zcard', KEYS[1])", false},
			{"failed command", "large", "return pcall(redis.call, 'get', KEYS[1])", false},
			{"write to a large value", "large", "return pcall(redis.call, 'zpopmax', KEYS[1])", true},
			{"global command", "e", "redis.call('incr', KEYS[1]) return redis.call('dbsize')", true},
			{"SORT with a pattern", "f", "return redis.call('sort', KEYS[1], 'by', 'w*')", true},
			{"long loop", "f", "for i = 1, 500000 do end", true},
			{"random numbers", "f", "return math.random(5)", true},
			{"cjson settings", "f", "return cjson.encode_max_depth(500)", true},
		} {
			loadFunction(c, "", test.code)
			for _, call := range [][2]string{{"EVAL", test.code}, {"FCALL", "f"}} {
				gate.closures.Store(0)
				const runs = 5
				for range runs {
					if v := c.Do(call[0], call[1], "1", test.key, "x"); v.IsError() {
						t.Fatalf("%s: %s", test.name, v)
					}
				}
				if n := gate.closures.Load(); (test.closes && n != runs) || (!test.closes && n != 0) {
					t.Errorf("%s, %s: %d closures in %d runs", test.name, call[0], n, runs)
				}
			}
		}
	})
}

// rollbackTrace runs scripts that are abandoned after they have written, and returns everything that can be observed.
func rollbackTrace(t *testing.T, gate *gateCounter) string {
	var log bytes.Buffer
	ts := servertest.Start(t, 1, gate.install, servertest.PauseCron, func(s *server.Server) {
		s.Cfg.Journal = false // it would replace the hook
		s.Space.Hooks.Log = func(_ *keyspace.Worker, _ int, argv ...[]byte) { fmt.Fprintf(&log, "%s\n", argv) }
	})
	c, subscriber, waiter := ts.Dial(), ts.Dial(), ts.Dial()
	c.Want("CONFIG SET notify-keyspace-events KAnm", "OK")
	c.Want("DEBUG SET-ACTIVE-EXPIRE 0", "OK")
	subscriber.Do("PSUBSCRIBE", "*")
	waiter.Send("BLMOVE", "awaited", "moved", "LEFT", "LEFT", "0")
	c.AwaitField("blocked_clients", "1")
	var trace strings.Builder
	for _, ending := range []string{
		"", "redis.call('dbsize')", "for i = 1, 500000 do end", "pcall(redis.call, 'nosuch')", "math.random()",
		"coroutine.wrap(function() xpcall(function() redis.call('select', 0) end, type) end)()", "error('failed')",
	} {
		for _, line := range []string{
			"SET text abc PXAT 99999999999999", "SET gone 1", "RPUSH list a b", "SADD set 1 2", "ZADD zset 1 a",
			"HSET hash f " + strings.Repeat("v", 100), "XADD stream 1-* f v",
		} {
			c.Line(line)
		}
		v := c.Do("EVAL", `local r = {}
			for _, command in ipairs{
				{'append', 'text', 'd'}, {'persist', 'text'}, {'incr', 'new'}, {'del', 'gone'}, {'get', 'missing'},
				{'lmove', 'list', 'awaited', 'left', 'left'}, {'sadd', 'set', 'x' .. #ARGV[1]}, {'zincrby', 'zset', 1, 'a'},
				{'hincrby', 'hash', 'n', 1}, {'xadd', 'stream', '1-*', 'f', 'v'}, {'incr', 'list'},
				{'pexpireat', 'set', 99999999999999}, {'hpexpireat', 'hash', 99999999999999, 'fields', 1, 'n'},
			} do r[#r + 1] = redis.pcall(unpack(command)) end
			`+ending+" return r", "2", "text", "awaited", ending)
		fmt.Fprintln(&trace, servertest.Flat(v), c.Digest(), c.Line("PEXPIRETIME set"))
		c.Line("HPERSIST hash FIELDS 1 n")
		c.Line("DEL hash")
	}
	fmt.Fprintln(&trace, waiter.Receive())
	c.Do("PUBLISH", "end", "end")
	for event := ""; !strings.Contains(event, "$end"); {
		event = servertest.Flat(subscriber.Receive())
		fmt.Fprintln(&trace, event)
	}
	counters := regexp.MustCompile(`cmdstat_(eval|incr|append):calls=\d+|errorstat_.*|keyspace_\w+:\d+|rdb_changes.*`)
	fmt.Fprintln(&trace, counters.FindAllString(c.Line("INFO everything").Str, -1))
	ts.Stop() // afterwards the event loop no longer accesses log
	return trace.String() + log.String()
}

// TestRollbackLeavesNoTrace compares the replies, the data, the keyspace events, the statistics and the propagated
// commands with those of a server that runs all scripts exclusively.
func TestRollbackLeavesNoTrace(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		speculative := &gateCounter{}
		got, want := rollbackTrace(t, speculative), rollbackTrace(t, &gateCounter{disabled: true})
		if got != want {
			t.Errorf("got:\n%s\nwant:\n%s", got, want)
		}
		if n := speculative.closures.Load(); n != 5 {
			t.Errorf("%d scripts were abandoned, want 5", n)
		}
	})
}

// TestRollbackOfExpiry checks that the deletion of an expired key is propagated once if its script is rolled back.
func TestRollbackOfExpiry(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		var deletions atomic.Int64
		c := servertest.Start(t, 1, func(s *server.Server) {
			s.Cfg.Journal = false // it would replace the hook
			s.Space.Hooks.Log = func(_ *keyspace.Worker, _ int, argv ...[]byte) {
				if name := string(argv[0]); name == "DEL" || name == "UNLINK" {
					deletions.Add(1)
				}
			}
		}).Dial()
		c.Want("DEBUG SET-ACTIVE-EXPIRE 0", "OK")
		c.Want("SET k v PX 1", "OK")
		c.Want("DEBUG SLEEP 0.003", "OK")
		c.Want(`EVAL "redis.call('get', 'k') return redis.call('dbsize')" 0`, "0")
		if n, expired := deletions.Load(), c.InfoField("expired_keys"); n != 1 || expired != "1" {
			t.Errorf("%d deletions were propagated and %s counted, want 1", n, expired)
		}
	})
}

// TestConcurrentTransfers moves units between accounts on several event loops. Each script writes its declared key
// before it accesses undeclared ones, and some then call a global command. No client may see a wrong total.
func TestConcurrentTransfers(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const accounts, rounds = 6, 300
	ts := servertest.Start(t, 4)
	admin := ts.Dial()
	const transfer = `redis.call('decr', KEYS[1]) redis.call('incr', 'count:' .. KEYS[1])
		if ARGV[2] == '0' then redis.call('dbsize') end
		redis.call('incr', ARGV[1])
		local total = 0
		for i = 0, 5 do total = total + (redis.call('get', tostring(i)) or 0) end
		return total`
	loadFunction(admin, "", transfer)
	var wg sync.WaitGroup
	clients := onEachLoop(ts)
	for n, c := range clients {
		call := [][2]string{{"EVAL", transfer}, {"FCALL", "f"}}[n%2]
		wg.Go(func() {
			for i := range rounds {
				c.Send(call[0], call[1], "1", strconv.Itoa((i+n)%accounts), strconv.Itoa(i*n%accounts), strconv.Itoa(i%9))
				c.Send("MGET", "0", "1", "2", "3", "4", "5")
			}
			for range 2 * rounds {
				v, err := c.Reader.Read()
				total := v.Int
				for _, balance := range v.Elems {
					units, _ := strconv.ParseInt(balance.Str, 10, 64)
					total += units
				}
				if err != nil || v.IsError() || total != 0 {
					t.Errorf("got %v, %v; want a total of 0", v, err)
					return
				}
			}
		})
	}
	for range 5 {
		admin.Do("BGSAVE")
		loadFunction(admin, "", transfer)
	}
	wg.Wait()
	for i := range accounts {
		admin.Want(fmt.Sprint("GET count:", i), strconv.Itoa(len(clients)*rounds/accounts))
	}
}

// TestConcurrentLibraryState checks that all event loops see one instance of a library's variables, however a function
// modifies them.
func TestConcurrentLibraryState(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 3)
	clients := onEachLoop(ts)
	for _, test := range []struct{ prelude, increment, read string }{
		{"local n = 0", "n = n + 1", "n"},
		{"local n = 0 local function add() n = n + 1 end", "pcall(add)", "n"},
		{"local t = {inner = {n = 0}} t.t = t", "t.t.inner.n = t.inner.n + 1", "t.inner.n"},
		{"local t = {0}", "local i = 1 t[i] = t[i] + 1", "t[1]"},
		{"local t = {}", "table.insert(t, ARGV[1])", "#t"},
		{"local t = {n = 0}", "rawset(t, 'n', t.n + 1)", "t.n"},
		{"local t = {}", "setmetatable(t, {__index = {n = (t.n or 0) + 1}})", "t.n or 0"},
		{"local k = {} local t = {[k] = 0}", "t[k] = t[k] + 1", "t[k]"},
	} {
		loadFunction(clients[0], test.prelude,
			"if ARGV[1] then redis.call('incr', KEYS[1]) "+test.increment+" end return "+test.read)
		clients[0].Do("DEL", "k")
		const rounds = 20
		for _, c := range clients {
			c.Want("FCALL f 0", "0")
		}
		for _, c := range clients {
			for range rounds {
				c.Send("FCALL", "f", "1", "k", "add")
			}
		}
		for _, c := range clients {
			for range rounds {
				c.Receive()
			}
		}
		for _, c := range clients {
			c.Want("FCALL f 0", strconv.Itoa(rounds*len(clients)))
			c.Want("GET k", strconv.Itoa(rounds*len(clients)))
		}
	}
}

// TestLibraryChangesReachAllLoops checks that no event loop keeps running its copy of an old library.
func TestLibraryChangesReachAllLoops(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		var gate gateCounter
		clients := onEachLoop(servertest.Start(t, 2, gate.install))
		c := clients[0]
		want := func(reply string) {
			t.Helper()
			for _, c := range clients {
				if got := c.Line("FCALL F 0"); got.Str != reply {
					t.Errorf("got %s, want %s", got, reply)
				}
			}
		}
		loadFunction(c, "local t = {version = 'one'}", "return t.version")
		want("one")
		dump := c.Line("FUNCTION DUMP").Str
		loadFunction(c, "local t = {version = 'two'}", "return t.version")
		want("two")
		c.Do("FUNCTION", "RESTORE", dump, "REPLACE")
		want("one")
		if n := gate.closures.Load(); n != 0 {
			t.Errorf("%d calls closed the gate", n)
		}
		for _, line := range []string{"FUNCTION DELETE l", "FUNCTION FLUSH"} {
			c.Want(line, "OK")
			want("ERR Function not found")
			c.Do("FUNCTION", "RESTORE", dump)
			want("one")
		}
	})
}

// TestSlowFunctionIsKilled checks that a function that starts speculatively can be killed.
func TestSlowFunctionIsKilled(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	c, other := ts.Dial(), ts.Dial()
	loadFunction(c, "", "while true do redis.call('get', KEYS[1]) end")
	c.Send("FCALL", "f", "1", "k")
	awaitBusy(other)
	other.Want("FUNCTION KILL", "OK")
	if v := c.Receive(); !strings.Contains(v.Str, "killed by user") {
		t.Errorf("got %s, want the kill error", v)
	}
}

// TestCodeCountsAsUsedMemory checks that used_memory follows the loaded scripts and functions.
func TestCodeCountsAsUsedMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const size = 1 << 20
		ts := servertest.Start(t, 1)
		c, body := ts.Dial(), "return 1 --"+strings.Repeat("x", size)+"\n"
		used := func() (n int64) {
			for _, bytes := range ts.Hooks.Memory {
				n += bytes()
			}
			return n
		}
		before := used()
		c.Do("SCRIPT", "LOAD", body)
		loadFunction(c, "", body)
		loadFunction(c, "", body)
		if n := used() - before; n < 2*size || n > 2*size+size/10 {
			t.Errorf("two megabytes of code count as %d bytes", n)
		}
		c.Want("SCRIPT FLUSH", "OK")
		c.Want("FUNCTION FLUSH", "OK")
		if n := used() - before; n != 0 {
			t.Errorf("%d bytes are still counted", n)
		}
	})
}

// TestSlowCommandsEndSpeculation checks that the time limit applies to a script with few instructions.
func TestSlowCommandsEndSpeculation(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	var gate gateCounter
	c := servertest.Start(t, 2, gate.install, quickBusy).Dial()
	c.Do("SETRANGE", "k", "16000000", "x")
	loadFunction(c, "", "local n = 0 while n < 50 do redis.call('bitcount', KEYS[1]) n = n + 1 end return n")
	before := gate.closures.Load()
	c.Want("FCALL f 1 k", "50")
	if gate.closures.Load() == before {
		t.Error("the function ran speculatively to its end")
	}
}

// TestInfoDuringSlowScript checks that INFO does not show the intermediate state of a suspended script.
func TestInfoDuringSlowScript(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	clients := onEachLoop(servertest.Start(t, 2, quickBusy))
	const script = "redis.call('dbsize') redis.call('set', 't', 1) for i = 1, 5e5 do end redis.call('del', 't')"
	var done atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() {
		for !done.Load() {
			if v := clients[1].Do("INFO", "keyspace"); strings.Contains(v.Str, "db0") {
				t.Errorf("INFO shows the script's temporary key: %s", v)
				return
			}
		}
	})
	for range 50 {
		clients[0].Do("EVAL", script, "0")
	}
	done.Store(true)
	wg.Wait()
}
