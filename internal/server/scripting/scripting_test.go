package scripting_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// quickBusy sets busy-reply-threshold to one millisecond.
func quickBusy(s *server.Server) { s.Cfg.BusyReplyThreshold = 1 }

// awaitBusy waits until c gets a BUSY error.
func awaitBusy(c *servertest.Client) {
	c.T.Helper()
	for {
		if v := c.Do("PING"); v.IsError() {
			if !strings.HasPrefix(v.Str, "BUSY Redis is busy running a script.") {
				c.T.Fatalf("got %s", v)
			}
			return
		}
	}
}

// onEachLoop returns one client per event loop. It relies on connections being distributed evenly.
func onEachLoop(ts *servertest.Server) (clients []*servertest.Client) {
	for range ts.Loops {
		clients = append(clients, ts.Dial())
	}
	return clients
}

// TestSlowScriptsAreKilled checks that a script can be killed from any event loop, including its own, and that the
// server then continues normally.
func TestSlowScriptsAreKilled(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	others := onEachLoop(ts)
	for name, code := range map[string]string{
		"a loop":      "while true do end",
		"with pcall":  "while true do pcall(function() while true do redis.call('ping') end end) end",
		"in a thread": "coroutine.wrap(function() while true do end end)()",
	} {
		for i, other := range others {
			c := ts.Dial()
			c.Send("EVAL", code, "0")
			c.Send("PING", "behind")
			awaitBusy(other)
			for _, o := range others {
				if v := o.Do("FUNCTION", "KILL"); !strings.HasPrefix(v.Str, "BUSY") {
					t.Errorf("FUNCTION KILL of a script: %s", v)
				}
				o.Want("MULTI", "OK")
				o.Want("DISCARD", "OK")
			}
			other.Want("SCRIPT KILL", "OK")
			if v := c.Receive(); !strings.Contains(v.Str, "killed by user") {
				t.Errorf("%s, killed by client %d: got %s, want the kill error", name, i, v)
			}
			if v := c.Receive(); v.Str != "behind" {
				t.Errorf("%s: next pipelined reply is %s, want behind", name, v)
			}
			for _, o := range others {
				o.Want("PING", "PONG")
			}
			c.Conn.Close()
		}
	}
	if v := others[0].Do("SCRIPT", "KILL"); !strings.HasPrefix(v.Str, "NOTBUSY") {
		t.Errorf("SCRIPT KILL with no script: got %s, want NOTBUSY", v)
	}
}

// TestWhichScriptsRunExclusively checks that a script that cannot run speculatively runs exclusively if it may access
// undeclared keys or run for long.
func TestWhichScriptsRunExclusively(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		ts.Dial().Want("CLIENT TRACKING ON", "OK") // rules out speculative runs
		get := "return redis.call('GET', KEYS[1])"
		publish := "return redis.call('PUBLISH', KEYS[1], redis.call('TIME')[1])"
		for _, test := range []struct {
			argv  []string
			alone bool
		}{
			{[]string{"EVAL", get, "1", "a"}, false},
			{[]string{"EVAL_RO", get, "1", "a"}, false},
			{[]string{"EVAL", publish, "1", "a"}, false},
			{[]string{"EVAL", "return redis.call('DBSIZE')", "0"}, true},
			{[]string{"EVAL", "return redis.call('SORT', KEYS[1])", "1", "a"}, true},
			{[]string{"EVAL", "return redis.call('NOSUCH', KEYS[1])", "1", "a"}, true},
			{[]string{"EVAL", "return redis.call('OBJECT', 'ENCODING', KEYS[1])", "1", "a"}, true},
			{[]string{"EVAL", get, "2", "a"}, true},
			{[]string{"EVAL", "(", "0"}, true},
			{[]string{"EVALSHA", "nosuch", "0"}, true},
			{append([]string{"EVAL", get, "1"}, make([]string, 1000)...), true},
		} {
			var argv [][]byte
			for _, a := range test.argv {
				argv = append(argv, []byte(a))
			}
			w := ts.Space.NewWorker()
			w.CloseGate()
			got := !ts.Hooks.Scripts.SharesGate(ts.Clients()[0], cmdtable.Lookup(argv[0]), argv)
			w.OpenAndLeave()
			if got != test.alone {
				t.Errorf("%.100q: alone: %v", argv, got)
			}
		}
	})
}

// TestDataIsUnchangedWhileScriptIsSuspended checks that no keys expire or are evicted and no blocked client is served
// until the script ends, and that its writes are propagated atomically.
func TestDataIsUnchangedWhileScriptIsSuspended(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	a, others := ts.Dial(), onEachLoop(ts)
	a.Want("DEBUG SET-DISABLE-DENY-SCRIPTS 1", "OK")
	waiter := ts.Dial()
	waiter.Send("BLPOP", "list", "0")
	a.AwaitField("blocked_clients", "1")
	a.Send("EVAL", `
		for i = 1, 500 do redis.call('set', 'volatile:' .. i, 1, 'px', 1) end
		redis.call('rpush', 'list', 'first')
		local clients
		repeat clients = redis.call('client', 'list') until string.find(clients, 'name=enough')
		local left = 0
		for i = 1, 500 do left = left + redis.call('exists', 'volatile:' .. i) end
		redis.call('lpush', 'list', 'second')
		return left`, "0")
	awaitBusy(others[0])
	for _, o := range others {
		if v := o.Do("SCRIPT", "KILL"); !strings.HasPrefix(v.Str, "UNKILLABLE") {
			t.Errorf("SCRIPT KILL after a write: got %s, want UNKILLABLE", v)
		}
	}
	time.Sleep(2 * engine.CronPeriod) // long enough for active expiry to run
	others[1].Do("HELLO", "2", "SETNAME", "enough")
	if v := a.Receive(); v.Int != 500 {
		t.Errorf("script found %s keys, want 500", v)
	}
	if v := waiter.Receive(); servertest.Flat(v) != "*[$list $second ]" {
		t.Errorf("blocked client got %s, want [list second]", servertest.Flat(v))
	}
}

// TestSlowScriptsInTransactions checks that the whole EXEC is suspended and resumed without losing replies.
func TestSlowScriptsInTransactions(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	c, others := ts.Dial(), onEachLoop(ts)
	for range 3 {
		c.Want("MULTI", "OK")
		c.Want("SET a 1", "QUEUED")
		c.Want(`EVAL "redis.call('incr', 'a') local t = os.clock() while os.clock() < t + 0.03 do end return redis.call('incr', 'a')" 0`, "QUEUED")
		c.Want("INCR a", "QUEUED")
		c.Send("EXEC")
		c.Send("GET", "a")
		for range 20 {
			for _, o := range others {
				if v := o.Do("GET", "a"); !v.IsError() && !v.Null && v.Str != "4" {
					t.Errorf("another client sees %s", v)
				}
			}
		}
		if v := servertest.Flat(c.Receive()); v != "*[+OK :3 :4 ]" {
			t.Errorf("EXEC replied %s", v)
		}
		if v := c.Receive(); v.Str != "4" {
			t.Errorf("next reply is %s, want 4", v)
		}
	}
}

// TestClientDisconnectsDuringSlowScript checks that a script finishes after its client has disconnected.
func TestClientDisconnectsDuringSlowScript(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 1, quickBusy)
	other := ts.Dial()
	other.Want("DEBUG SET-DISABLE-DENY-SCRIPTS 1", "OK")
	c := ts.Dial()
	c.Send("EVAL", `
		redis.call('set', 'a', 1)
		repeat until string.find(redis.call('client', 'list'), 'name=enough')
		redis.call('incr', 'a')`, "0")
	awaitBusy(other)
	c.Conn.Close()
	other.Do("HELLO", "2", "SETNAME", "enough")
	for other.Do("PING").IsError() {
	}
	other.Want("GET a", "2")
}

func TestShutdownWhileAScriptRuns(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ended := make(chan struct{})
	ts := servertest.Start(t, 2, quickBusy, func(s *server.Server) { s.Exit = func() { close(ended) } })
	ts.Dial().Send("EVAL", "while true do end", "0")
	other := ts.Dial()
	awaitBusy(other)
	if v := other.Do("SHUTDOWN"); !strings.HasPrefix(v.Str, "BUSY") {
		t.Errorf("SHUTDOWN: %s", v)
	}
	other.Send("SHUTDOWN", "NOSAVE")
	servertest.Await(t, "the end", ended)
}

// TestScriptsFromManyClients checks that concurrent scripts are atomic with respect to their keys.
func TestScriptsFromManyClients(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2, quickBusy)
	const clients, scripts = 4, 200
	done := make(chan error)
	for range clients {
		c := ts.Dial()
		go func() {
			for range scripts {
				c.Send("EVAL", "local a, b = redis.call('incr', KEYS[1]), redis.call('incr', 'undeclared') redis.call('publish', 'c', a) return a - b", "1", "k")
				c.Send("INCR", "other")
			}
			for range scripts {
				if v, err := c.Reader.Read(); err != nil || (v.IsError() && !strings.HasPrefix(v.Str, "BUSY")) || v.Int != 0 {
					done <- fmt.Errorf("%v %v", v, err)
					return
				}
				if _, err := c.Reader.Read(); err != nil {
					done <- err
					return
				}
			}
			done <- nil
		}()
	}
	for range clients {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestScriptPropagation checks that a script's effects are propagated atomically, that set_repl can exclude some of
// them, and that the script itself is never propagated.
func TestScriptPropagation(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		var log []string
		ts := servertest.Start(t, 1, func(s *server.Server) {
			s.Cfg.Journal = false // it would replace the hook
			s.Space.Hooks.Log = func(_ *keyspace.Worker, db int, argv ...[]byte) {
				log = append(log, fmt.Sprintf("%d %s", db, bytes.Join(argv, []byte(" "))))
			}
		})
		c := ts.Dial()
		c.Do("EVAL", "redis.call('set', 'a', 1) redis.call('get', 'a') redis.call('incr', 'a')", "0")
		c.Do("EVAL", "redis.call('set', 'b', 1)", "0")
		c.Do("EVAL", "redis.call('set', 'c', 1) redis.set_repl(redis.REPL_NONE) redis.call('set', 'd', 1) redis.set_repl(redis.REPL_ALL) redis.call('select', 3) redis.call('set', 'e', 1)", "0")
		c.Do("EVAL", "return redis.call('get', 'a')", "0")
		c.Do("SCRIPT", "LOAD", "return 1")
		c.Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(k) return redis.call('set', k[1], 1) end)")
		c.Do("FCALL", "f", "1", "g")
		c.Do("FUNCTION", "DELETE", "l")
		want := "0 MULTI|0 set a 1|0 incr a|0 EXEC|0 set b 1|0 MULTI|0 set c 1|3 set e 1|3 EXEC|" +
			"0 FUNCTION LOAD #!lua name=l\nredis.register_function('f', function(k) return redis.call('set', k[1], 1) end)|0 set g 1|0 FUNCTION DELETE l"
		ts.Stop() // afterwards the event loop no longer accesses log
		if got := strings.Join(log, "|"); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	})
}

// TestScriptsInOldAOF checks that scripts in an AOF written by an older Redis are run, and that slow ones are reported.
func TestScriptsInOldAOF(t *testing.T) {
	testclock.Real(t) // computing must take time
	var log []byte
	for _, args := range [][]string{
		{"EVAL", "for i = 1, 1000000 do end redis.call('ping') redis.call('set', KEYS[1], ARGV[1]) redis.call('publish', 'c', 'm')", "1", "a", "5"},
		{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(k) return redis.call('incr', k[1]) end)"},
		{"FCALL", "f", "1", "a"},
	} {
		log = resp.AppendCommand(log, args...)
	}
	ts := servertest.Start(t, 2, quickBusy, func(s *server.Server) {
		s.Cfg.Appendonly = true
		if err := os.WriteFile(filepath.Join(s.Cfg.Dir(), "appendonly.aof"), log, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	c := ts.Dial()
	c.Want("GET a", "6")
	c.Want("FCALL f 1 a", "7")
	if log, err := os.ReadFile(ts.LogFile); err != nil || !strings.Contains(string(log), "Slow script detected") {
		t.Errorf("log does not mention the slow script: %v", err)
	}
}

// TestDebuggedScripts checks that a debugged script waits for its client without blocking the event loop, and finishes
// if the client disconnects.
func TestDebuggedScripts(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		others := onEachLoop(ts)
		for _, last := range []string{"continue", "abort", ""} {
			c := ts.Dial()
			c.Want("SCRIPT DEBUG SYNC", "OK")
			c.Send("EVAL", "local a = redis.call('incr', 'n')\na = a + 1\nreturn a", "0")
			for _, step := range [][2]string{
				{"", "*[+* Stopped at 1, stop reason = step over +-> 1   local a = redis.call('incr', 'n') ]"},
				{"step", `*[+<redis> incr n +<reply> 1 +* Stopped at 2, stop reason = step over +-> 2   a = a + 1 ]`},
				{"print a", "*[+<value> 1 ]"},
				{"eval 1 + 1", "*[+<retval> 2 ]"},
				{"nosuch", "*[+<error> Unknown Redis Lua debugger command or wrong number of arguments. ]"},
			} {
				if step[0] != "" {
					c.Send(servertest.Words(step[0])...)
				}
				if got := servertest.Flat(c.Receive()); got != step[1] {
					t.Errorf("%s: got %s, want %s", step[0], got, step[1])
				}
				for _, o := range others {
					o.Send("PING") // the command waits
				}
			}
			if last != "" {
				c.Send(last)
				if got := servertest.Flat(c.Receive()); got != "*[+<endsession> ]" {
					t.Errorf("%s: %s", last, got)
				}
				if v := c.Receive(); v.IsError() != (last == "abort") || !c.Closed() {
					t.Errorf("%s: wrong reply or connection still open; got %s", last, v)
				}
			}
			c.Conn.Close()
			for _, o := range others {
				for range 5 {
					o.Receive() // arrives at the latest when debugging ends
				}
				for o.Do("DEL", "n").IsError() { // without its debugger, the script continues as a slow script
				}
			}
		}
	})
}

// TestScriptDebuggedOnCopy checks SCRIPT DEBUG YES: other clients are not blocked and changes are discarded, but the
// script sees all data, the selected database and the functions.
func TestScriptDebuggedOnCopy(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		other := ts.Dial()
		other.Do("DEBUG", "POPULATE", "1000")
		other.Want("SELECT 3", "OK")
		other.Want("SET n 7", "OK")
		for range 3 {
			c := ts.Dial()
			c.Want("SELECT 3", "OK")
			c.Want("SCRIPT DEBUG YES", "OK")
			c.Send("EVAL", "local a = redis.call('incr', KEYS[1])\nredis.call('select', 0)\nreturn {a, redis.call('dbsize')}", "1", "n")
			c.Send("step")
			if got, want := servertest.Flat(c.Receive()), "*[+* Stopped at 1, stop reason = step over +-> 1   local a = redis.call('incr', KEYS[1]) ]"; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if got, want := servertest.Flat(c.Receive()), "*[+<redis> incr n +<reply> 8 +* Stopped at 2, stop reason = step over +-> 2   redis.call('select', 0) ]"; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			other.Want("GET n", "7")
			other.Want("SET k v", "OK")
			c.Send("continue")
			if got := servertest.Flat(c.Receive()); got != "*[+<endsession> ]" {
				t.Error(got)
			}
			if got := servertest.Flat(c.Receive()); got != "*[:8 :1000 ]" || !c.Closed() {
				t.Errorf("wrong reply or connection still open; got %s", got)
			}
			other.Want("GET n", "7")
		}
		c := ts.Dial() // this client disconnects during debugging
		c.Want("SCRIPT DEBUG YES", "OK")
		c.Send("EVAL", "return 1", "0")
		c.Receive()
		c.Conn.Close()
		for strings.Count(other.Line("CLIENT LIST").Str, "\n") != 1 {
		}
	})
}

// TestDebugCopiesAreBounded checks that the dataset copies of all debugging sessions share one memory budget, which is
// released when a session ends.
func TestDebugCopiesAreBounded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		other := ts.Dial()
		other.Want("CONFIG SET proto-max-bulk-len 1mb", "OK") // leaves a budget of 32 MiB, enough for four empty copies
		debug := func() (c *servertest.Client, refused bool) {
			c = ts.Dial()
			c.Want("SCRIPT DEBUG YES", "OK")
			return c, strings.HasPrefix(c.Do("EVAL", "return 1", "0").Str, "ERR Not enough memory for another copy")
		}
		first, refused := debug()
		if refused {
			t.Fatal("the first session was refused")
		}
		for sessions := 1; !refused; sessions++ {
			if sessions > 4 {
				t.Fatalf("got %d concurrent sessions, want at most 4", sessions)
			}
			_, refused = debug()
		}
		first.Conn.Close()
		other.Await("there is room for another copy", func() bool {
			c, refused := debug()
			c.Conn.Close()
			return !refused
		})
	})
}

// TestFunctionsArePersisted checks that functions are stored in the AOF, in both formats of its base file, and in RDB
// files, and that FLUSHALL does not remove them.
func TestFunctionsArePersisted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for name, test := range map[string]struct {
			preamble bool
			commands []string
		}{
			"log":                     {true, nil},
			"rewritten log":           {true, []string{"bgrewriteaof"}},
			"rewritten, of commands":  {false, []string{"bgrewriteaof"}},
			"flushed, then rewritten": {true, []string{"flushall", "bgrewriteaof"}},
		} {
			disk := faulty.New(1)
			ts := servertest.StartWithAOF(t, disk, func(cfg *config.Config) { cfg.AofUseRdbPreamble = test.preamble })
			c := ts.Dial()
			c.Do("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 5 end)")
			c.Do("FUNCTION", "LOAD", "#!lua name=gone\nredis.register_function('g', function() return 5 end)")
			c.Want("FUNCTION DELETE gone", "OK")
			for _, line := range test.commands {
				c.Line(line)
			}
			c.AwaitField("aof_rewrite_in_progress", "0")
			ts.StopAfterAOFWrite()
			disk.Kill()
			c = servertest.StartWithAOF(t, disk).Dial()
			if f, g := c.Line("FCALL f 0"), c.Line("FCALL g 0"); f.Int != 5 || !g.IsError() {
				t.Errorf("%s: after the restart f is %s and g %s", name, f, g)
			}
		}
	})
}

// Nothing can kill the top-level code of a library, so it would stop the server for good.
func TestFunctionRestoreTimesOut(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	c := servertest.Start(t, 1).Dial()
	payload := rdb.FunctionPayload([]string{"#!lua name=l\nwhile true do end"}, rdb.WriteOptions{})
	if reply := c.Do("FUNCTION", "RESTORE", string(payload)); !strings.Contains(reply.Str, "FUNCTION LOAD timeout") {
		t.Errorf("got %s", reply)
	}
}

// TestScriptsCannotDisplaceTheData checks that cached scripts take only a share of maxmemory.
func TestScriptsCannotDisplaceTheData(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		used, _ := strconv.Atoi(c.InfoField("used_memory"))
		c.Want(fmt.Sprint("config set maxmemory ", used+(8<<20)), "OK")
		large := func(i int) string { return fmt.Sprint("return ", i, " --", strings.Repeat("x", 500_000)) }
		for i := range 20 {
			c.Do("EVAL_RO", large(i), "0")
		}
		c.Want("set k v", "OK")
		for i := range 20 {
			c.Do("SCRIPT", "LOAD", large(100+i))
		}
		c.Want("set k v", "OK")
		if v := c.Do("SCRIPT", "LOAD", large(100)); v.IsError() {
			t.Errorf("loading a script again: %s", v)
		}
	})
}

// A script can be slow although it has too few instructions for the interpreter to notice.
func TestScriptOfSlowCommandsIsKilled(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	c, other := ts.Dial(), ts.Dial()
	c.Do("EVAL", "for i = 1, 50000 do redis.call('rpush', 'l', i * 7919 % 50021) end", "0")
	c.Send("EVAL_RO", "for i = 1, 300 do redis.call('sort_ro', 'l', 'alpha', 'limit', 25000, 1) end", "0")
	awaitBusy(other)
	other.Want("SCRIPT KILL", "OK")
	if v := c.Receive(); !strings.Contains(v.Str, "killed by user") {
		t.Errorf("got %s, want the kill error", v)
	}
}

// TestLongStringsStayIntact checks the strings that pass between clients, scripts and commands without a copy, or in a
// buffer that is reused.
func TestLongStringsStayIntact(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const code = `
redis.call('SET', KEYS[1], ARGV[1])
redis.call('SET', KEYS[2], ARGV[2])
local first = redis.call('GET', KEYS[1])
local second = redis.call('GET', KEYS[2])
redis.call('APPEND', KEYS[1], second)
redis.call('MGET', KEYS[2], KEYS[2])
return first .. second .. ARGV[1] .. redis.call('GET', KEYS[1])`
		c := servertest.Start(t, 1).Dial()
		for i, n := range []int{100_000, 90_000, 5000, 200_000} {
			x, y := strings.Repeat("abcd"[i:i+1], n), strings.Repeat("ABCD"[i:i+1], n)
			if got := c.Do("EVAL", code, "2", "x", "y", x, y).Str; got != x+y+x+x+y {
				t.Errorf("strings of %d bytes have changed: %.60q", n, got)
			}
		}
	})
}
