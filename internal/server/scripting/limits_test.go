package scripting_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/server"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// TestSlowKeyScopedScriptIsKilled checks a script that keeps to its keys, but whose commands are slow.
func TestSlowKeyScopedScriptIsKilled(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	ts := servertest.Start(t, 2, quickBusy)
	c, other := ts.Dial(), ts.Dial()
	c.Do("SETRANGE", "own", "64000000", "x")
	for _, command := range invocations(c, strings.Repeat("redis.call('bitcount', KEYS[1]) ", 300)) {
		c.Send(command...)
		wantKillable(c, other, command)
	}
}

// The time limit of key-scoped runs does not count the time of their commands.
func TestScriptWithSlowCommandsIsAppliedInFull(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	// A pause between two polls counts for at most a second, whether it is a command or a stall of the process. So the
	// three that follow the first poll would exceed the limit, while a stall cannot.
	const pause, limit = time.Second, 2 * time.Second
	c := servertest.Start(t, 1, quickBusy, func(s *server.Server) {
		scriptsOf(s).MaxKeyScopedTime = limit
		s.Wrap("publish", func(publish engine.Handler) engine.Handler {
			return func(s *engine.Session, c *command.Ctx) {
				time.Sleep(pause)
				publish(s, c)
			}
		})
	}).Dial()
	code := writeKey + strings.Repeat("redis.call('publish', 'c', 'm') ", 4) + "return " + writeKey
	if v := c.Do("EVAL", code, "1", "k"); v.Int != 2 {
		t.Errorf("got %s, want 2", v)
	}
}

// The time limit of key-scoped runs does not apply to a long loop.
func TestLongLoopIsAppliedInFull(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	c := servertest.Start(t, 1, quickStop).Dial()
	const loop = "local s = ARGV[1] for i = 1, 1000 do s = cjson.encode(cjson.decode(s)) end "
	document := "[" + strings.Repeat("1,", 2000) + "1]"
	if v := c.Do("EVAL", writeKey+loop+"return "+writeKey, "1", "k", document); v.Int != 2 {
		t.Errorf("got %s, want 2", v)
	}
}

const replyTooLarge = "ERR reply too large"

// TestScriptRepliesAreBounded checks values whose replies are vastly larger, or slower to write, than their size.
func TestScriptRepliesAreBounded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const cycle = "local t = {} t[1] = t t[2] = t return t"
		const share = " for i = 1, 60 do t = {t, t} end return t"
		c := servertest.Start(t, 1).Dial()
		if v := c.Do("EVAL", cycle, "0"); !strings.HasPrefix(v.Str, replyTooLarge) {
			t.Errorf("with the default settings: got %.100s", v)
		}
		c.Do("HELLO", "3")
		c.Want("CONFIG SET proto-max-bulk-len 1mb", "OK") // leaves the smallest budget
		for _, code := range []string{
			cycle,
			"local t = {}" + share,
			"local t = ('x'):rep(1e6)" + share,
			"local t = {ok = ('\\0'):rep(1e6)}" + share,
			"local t = {err = ('\\n'):rep(1e6)}" + share,
			"local t = {big_number = ('1'):rep(1e6)}" + share,
			"local t = {verbatim_string = {format = 'txt', string = ('x'):rep(1e6)}}" + share,
			"local t = {map = {}} t.map[t] = t return t",
			"local t = {set = {}} t.set[t] = true t.set[{t}] = true return t",
			"local t = {} for i = 1, 1e5 do t[i] = i end t[1] = t return t",
			"local m = {} for i = 1, 1e5 do m[i] = 1 end for i = 1, 1e5 do m[i] = nil end local t = {map = m}" +
				" for i = 1, 18 do t = {t, t} end return t",
		} {
			for _, command := range invocations(c, code) {
				if v := c.Do(command...); !strings.HasPrefix(v.Str, replyTooLarge) {
					t.Errorf("%s: %s: got %.100s", command[0], code, v)
				}
			}
		}
		const size = 40 << 20 // more than the budget, but nothing is shared
		if v := c.Do("EVAL", "return {('x'):rep(ARGV[1])}", "0", strconv.Itoa(size)); v.IsError() {
			t.Errorf("a large string: got %s", v)
		}
	})
}

func TestScriptRepliesObeyOutputLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want(`CONFIG SET client-output-buffer-limit "normal 1mb 0 0"`, "OK")
		const code = "local s, t = ('x'):rep(1000), {} for i = 1, ARGV[1] do t[i] = s end return t"
		if v := c.Do("EVAL", code, "0", "1000"); len(v.Elems) != 1000 {
			t.Errorf("a reply below the limit: got %.100s", v)
		}
		for _, code := range []string{code, "return ('x'):rep(ARGV[1] * 1000)"} {
			if v := c.Do("EVAL", code, "0", "1100"); !strings.HasPrefix(v.Str, replyTooLarge) {
				t.Errorf("%s: got %.100s", code, v)
			}
		}
		c.SendAll([]string{"MULTI"}, []string{"EVAL", code, "0", "600"}, []string{"EVAL", code, "0", "600"})
		for range 3 {
			c.Receive()
		}
		if v := c.Do("EXEC"); v.Elems[0].IsError() || !strings.HasPrefix(v.Elems[1].Str, replyTooLarge) {
			t.Errorf("in a transaction: got %.100s and %.100s", v.Elems[0], v.Elems[1])
		}
	})
}

// TestRepliesToScriptsAreBounded checks commands that repeat a little data as often as they are asked to.
func TestRepliesToScriptsAreBounded(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1, func(s *server.Server) { scriptsOf(s).MaxCallReply = 1 << 20 }).Dial()
		c.Do("SADD", "srandmember", "a")
		c.Do("HSET", "hrandfield", "a", "b")
		c.Do("ZADD", "zrandmember", "1", "a")
		for _, name := range []string{"srandmember", "hrandfield", "zrandmember"} {
			for _, code := range []string{
				"return redis.call('" + name + "', KEYS[1], -1e15)",
				"return redis.pcall(KEYS[1], KEYS[1], -1e15)",
				"redis.call('dbsize') return redis.call(KEYS[1], KEYS[1], -1e15)",
			} {
				if v := c.Do("EVAL", code, "1", name); !strings.HasPrefix(v.Str, replyTooLarge) {
					t.Errorf("%s: %s: got %.100s", name, code, v)
				}
			}
		}
	})
}

// All clients wait for a script in the synchronous debugger, so its client must not be able to keep it there.
func TestKillEndsDebuggingSession(t *testing.T) {
	testclock.Real(t) // a slow script would stop the simulated clock
	for _, test := range []struct{ script, killReply, value string }{
		{"local a\nwhile true do end", "OK", "0"},
		{"local a\nredis.pcall('incr', 'n')", "OK", "0"},
		{"redis.call('incr', 'n')\nredis.call('incr', 'n')", "-UNKILLABLE", "2"},
	} {
		ts := servertest.Start(t, 2)
		operator, debugger := ts.Dial(), ts.Dial()
		operator.Want("SET n 0", "OK")
		debugger.Want("SCRIPT DEBUG SYNC", "OK")
		debugger.Do("EVAL", test.script, "0")
		debugger.Do("step")
		if got := servertest.Flat(operator.Line("SCRIPT KILL")); !strings.Contains(got, test.killReply) {
			t.Errorf("%q: SCRIPT KILL replies %s", test.script, got)
		}
		if !debugger.Closed() {
			t.Errorf("%q: the debugger is still connected", test.script)
		}
		operator.Await("the end of the script", func() bool { return operator.Line("GET n").Str == test.value })
	}
}
