package scripting_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/script/lua"
	"vermilion/internal/server"
	"vermilion/internal/server/scripting"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// The tests in this file replace the analysis of scripts with one that accepts everything, and check that the server
// does not depend on it.

func scriptsOf(s *server.Server) *scripting.Scripting { return s.Hooks.Scripts.(*scripting.Scripting) }

// acceptAll makes every script and function start as key-scoped.
func acceptAll(s *server.Server) {
	scriptsOf(s).Lua.Analyze = func(*lua.Proto) int { return math.MaxInt }
}

// quickStop makes a key-scoped script that has written run out of time soon.
func quickStop(s *server.Server) {
	quickBusy(s)
	scriptsOf(s).MaxKeyScopedTime = time.Millisecond
}

const (
	stopped  = "ERR Script stopped after it had written"
	writeKey = "redis.call('incr', KEYS[1]) "
)

// overreaching lists Lua expressions that need more than the lock of KEYS[1], which is "own". ARGV[1] is "other".
var overreaching = []string{
	"redis.call('get', ARGV[1])",
	"redis.call('append', ARGV[1], 'x')",
	"redis.pcall('mset', KEYS[1], 1, ARGV[1], 2)",
	"redis.call('del', KEYS[1], KEYS[1] .. 'x')",
	"redis.call('copy', KEYS[1], ARGV[1], 'db', 1)",
	"redis.call('rename', KEYS[1], ARGV[1])",
	"redis.call('zunionstore', KEYS[1], 1, 'zset')",
	"redis.call('sort', 'list', 'by', 'weight:*', 'get', 'weight:*')",
	"redis.call('sort_ro', KEYS[1], 'by', 'weight:*')",
	"redis.call('object', 'encoding', ARGV[1])",
	"redis.call('ts.add', 'series', 5000, 1)",
	"redis.call('ts.get', KEYS[1])",
	"redis.call('ts.queryindex', 'a=b')",
	"redis.call('ft.search', 'index', '*', 'nocontent')",
	"redis.call('ft.dropindex', 'index', 'dd')",
	"redis.call('flushall')",
	"redis.call('flushdb')",
	"#redis.call('keys', '*')",
	"#redis.call('scan', 0, 'count', 100000)[2]",
	"#redis.call('randomkey') > 0",
	"redis.call('dbsize')",
	"redis.call('select', 1) and redis.call('set', KEYS[1], 1)",
	"redis.call('swapdb', 0, 1)",
	"redis.call('spublish', ARGV[1], 'x') + redis.call('dbsize')",
	"math.randomseed(1) or math.random(100)",
	"cjson.encode_max_depth(1000)",
}

// wrappers are ways to evaluate an expression. Most of them try to survive its failure.
var wrappers = []string{
	"return %s",
	"return {pcall(function() return %s end)}",
	"return {xpcall(error, function() return %s end)}",
	"return {coroutine.resume(coroutine.create(function() return %s end))}",
}

// populate replaces the data with the keys that the expressions in overreaching use.
func populate(c *servertest.Client) {
	var commands [][]string
	for _, line := range []string{
		"FLUSHALL", "MSET own 1 other text weight:a 2 weight:b 1", "RPUSH list a b", "ZADD zset 1 a",
		"TS.CREATE series LABELS a b", "TS.CREATE sums", "TS.CREATERULE series sums AGGREGATION sum 1000",
		"TS.ADD series 1 1", "FT.CREATE index PREFIX 1 doc: SCHEMA f TAG", "HSET doc:1 f v",
		"FT.SEARCH index *", // waits for the build of the index, which a script cannot do
	} {
		commands = append(commands, servertest.Words(line))
	}
	c.SendAll(commands...)
	for range commands {
		c.Receive()
	}
}

// invocations returns the commands that run code as a script and as a function. Both are new to the server, which
// therefore tries a parallel run.
func invocations(c *servertest.Client, code string) [][]string {
	c.Want("SCRIPT FLUSH", "OK")
	loadFunction(c, "", code)
	return [][]string{{"EVAL", code, "1", "own", "other"}, {"FCALL", "f", "1", "own", "other"}}
}

// outcome runs commands on fresh data, and returns the last reply and the digest of the data.
func outcome(c *servertest.Client, commands ...[]string) (reply, digest string) {
	populate(c)
	for _, command := range commands {
		reply = servertest.Flat(c.Do(command...))
	}
	return reply, c.Digest()
}

// TestOverreachingScripts compares scripts that need more than their locks with a server that runs all scripts
// exclusively. The results differ only if the script has already written: then it ends before the offending command.
func TestOverreachingScripts(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 2, acceptAll).Dial()
		reference := servertest.Start(t, 1, (&gateCounter{disabled: true}).install).Dial()
		same := func(code string, commands ...[]string) {
			t.Helper()
			got, gotData := outcome(c, commands...)
			want, wantData := outcome(reference, commands...)
			if got != want || gotData != wantData {
				t.Errorf("%s: %s: got %s with data %s, want %s with %s", commands[0][0], code, got, gotData, want,
					wantData)
			}
		}
		_, afterWrite := outcome(reference, []string{"INCR", "own"})
		for _, expression := range overreaching {
			for _, wrapper := range wrappers {
				code := fmt.Sprintf(wrapper, expression)
				invocations(reference, code)
				for _, command := range invocations(c, code) {
					same(code, command)
				}
				code = writeKey + code
				invocations(reference, code)
				for _, command := range invocations(c, code) {
					if reply, data := outcome(c, command); !strings.Contains(reply, stopped) || data != afterWrite {
						t.Errorf("%s: %s: got %s with data %s, want only the first write", command[0], code, reply,
							data)
					}
					same(code, []string{"MULTI"}, command, []string{"EXEC"})
				}
			}
		}
	})
}

// TestMisjudgedScriptHasEachEffectOnce checks that a message, and a change to a library's variable, are neither
// repeated nor lost when a key-scoped run is abandoned.
func TestMisjudgedScriptHasEachEffectOnce(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2, acceptAll)
		clients, subscriber := onEachLoop(ts), ts.Dial()
		subscriber.Do("SUBSCRIBE", "c")
		clients[0].Do("EVAL", "redis.call('publish', 'c', 'first') redis.call('dbsize')", "0")
		clients[0].Do("EVAL", "redis.call('dbsize') redis.call('publish', 'c', 'second')", "0")
		clients[0].Do("PUBLISH", "c", "end")
		for _, want := range []string{"first", "second", "end"} {
			if got := subscriber.Receive().Elems[2].Str; got != want {
				t.Errorf("got the message %s, want %s", got, want)
			}
		}
		loadFunction(clients[0], "local n = 0", "n = n + 1 return n")
		for i := range 4 {
			clients[i%2].Want("FCALL f 0", strconv.Itoa(i+1))
		}
	})
}

// TestConcurrentOverreachingScripts runs scripts on all event loops that update the same undeclared keys. An access
// without a lock would lose an update or corrupt a list.
func TestConcurrentOverreachingScripts(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	const rounds = 150
	const update = `for i = 1, 50 do redis.call('rpush', 'shared:' .. i, KEYS[1]) redis.call('incr', 'count') end
		for i = 1, 50 do assert(redis.call('lpop', 'shared:' .. i) == KEYS[1]) end`
	ts := servertest.Start(t, 4, acceptAll)
	clients := onEachLoop(ts)
	var wg sync.WaitGroup
	for n, c := range clients {
		wg.Go(func() {
			do := func(args ...string) resp.Value {
				c.Send(args...)
				v, err := c.Reader.Read()
				if err != nil {
					t.Error(err)
				}
				return v
			}
			own := fmt.Sprint("own", n)
			run := func(i int, code string) resp.Value {
				if i%2 == 0 {
					return do("EVAL", fmt.Sprint(code, " --", own, i), "1", own, "other")
				}
				do("FUNCTION", "LOAD", "REPLACE", fmt.Sprintf(
					"#!lua name=%s\nredis.register_function('%[1]s', function(KEYS, ARGV) %s end)", own, code))
				return do("FCALL", own, "1", own, "other")
			}
			for i := range rounds {
				if v := run(i, update); v.IsError() {
					t.Errorf("got %s, want the update to succeed", v)
				}
				code := writeKey + fmt.Sprintf(wrappers[i%len(wrappers)], overreaching[(i+n)%len(overreaching)])
				if v := run(i, code); !strings.HasPrefix(v.Str, stopped) {
					t.Errorf("%s: got %s, want the script to be stopped", code, v)
				}
			}
		})
	}
	wg.Wait()
	clients[0].Want("GET count", strconv.Itoa(50*rounds*len(clients)))
	clients[0].Want("GET own0", strconv.Itoa(rounds))
	clients[0].Want("DBSIZE", strconv.Itoa(len(clients)+1))
}

// endless lists programs that do not end.
var endless = []string{
	"while true do end",
	"while true do pcall(function() while true do end end) end",
	"while true do redis.pcall('get', KEYS[1]) end",
	"while true do redis.pcall('nosuch') end",
	"local step, t = ipairs(KEYS), {1} for i in step, t, 0 do t[i + 1] = 1 t[i] = nil end",
	"local function f() return f() end f()",
	"string.find(('a'):rep(100), ('a*'):rep(100) .. 'b')",
	"string.gsub('x', 'x', function() while true do end end)",
	"table.sort({1, 2}, function() while true do end end)",
	"return setmetatable({}, {__index = function() while true do end end}).x",
	"xpcall(error, function() while true do end end)",
	"coroutine.wrap(function() while true do end end)()",
	"local t = {} for i = 1, 100 do t[i] = t end while true do pcall(cmsgpack.pack, t) end",
}

// wantKillable checks that the script that c has sent makes the server busy, and that other can kill it.
func wantKillable(c, other *servertest.Client, command []string) {
	c.T.Helper()
	awaitBusy(other)
	if command[0] == "EVAL" {
		other.Want("SCRIPT KILL", "OK")
	} else {
		other.Want("FUNCTION KILL", "OK")
	}
	if got := servertest.Flat(c.Receive()); !strings.Contains(got, "killed by user") {
		c.T.Errorf("%q: got %s, want the kill error", command, got)
	}
}

// TestEndlessScripts checks that an endless script can be killed if it has not written, and otherwise ends by itself.
func TestEndlessScripts(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	clients := onEachLoop(servertest.Start(t, 2, acceptAll, quickStop))
	c := clients[0]
	for _, code := range endless {
		for _, command := range invocations(c, code) {
			c.Send(command...)
			wantKillable(c, clients[1], command)
			c.Want("MULTI", "OK")
			c.Do(command...)
			c.Send("EXEC")
			wantKillable(c, clients[1], command)
		}
	}
	for _, code := range append(endless, "while true do "+writeKey+"end") {
		for _, command := range invocations(c, writeKey+code) {
			if v := c.Do(command...); !strings.HasPrefix(v.Str, stopped) {
				t.Errorf("%s: %s: got %s, want the script to be stopped", command[0], code, v)
			}
			clients[1].Want("DEL own", "1")
		}
	}
}

// TestHostileScriptsOnRaftLeader checks that the nodes of a group keep the same data, and that the leader stays usable.
func TestHostileScriptsOnRaftLeader(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	var nodes []*servertest.Client
	group := servertest.StartGroup(t, func(_ int, s *server.Server) {
		acceptAll(s)
		quickStop(s)
		s.Cfg.RaftElectionTimeout = 2000 // an election would spoil the test
	})
	for _, node := range group {
		nodes = append(nodes, node.Dial())
	}
	var c, other *servertest.Client
	nodes[0].Await("a node accepts writes", func() bool {
		for i, node := range nodes {
			if !node.Do("SET", "own", "0").IsError() {
				c, other = node, group[i].Dial()
				return true
			}
		}
		return false
	})
	for _, command := range invocations(c, endless[0]) {
		c.Send(command...)
		wantKillable(c, other, command)
	}
	for _, code := range []string{endless[0], "redis.call('set', ARGV[1], 1)", "pcall(redis.call, 'flushall')"} {
		for _, command := range invocations(c, writeKey+code) {
			if v := c.Do(command...); !strings.HasPrefix(v.Str, stopped) {
				t.Errorf("%s: %s: got %s, want the script to be stopped", command[0], code, v)
			}
		}
	}
	for _, command := range invocations(c, "redis.call('incr', ARGV[1]) "+writeKey) {
		c.Do(command...)
	}
	c.Want("GET own", "8")
	c.Want("GET other", "2")
	want := c.Digest()
	for _, node := range nodes {
		node.Await("the node has the leader's data", func() bool { return node.Digest() == want })
	}
}
