package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

func TestSlowlogKeepsWhatRedisKeeps(t *testing.T) {
	o := oracletest.Start(t)
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	many := append([]string{"SADD", "s"}, strings.Fields(strings.Repeat("x ", 31))...)
	long := strings.Repeat("A", 129)
	lines := [][]string{
		servertest.Words("config set slowlog-log-slower-than 0"), servertest.Words("client setname me"), servertest.Words("set k v"), servertest.Words("get k"), servertest.Words("nosuch x"),
		servertest.Words("get"), many, many[:32], {"SET", "k", long}, {"SET", "k", long[1:]}, servertest.Words("auth a b"), servertest.Words("hello 2 auth a b"),
		servertest.Words("config set masterauth x maxmemory 0"), servertest.Words("config set requirepass"), servertest.Words("incrbyfloat n 1.5"), servertest.Words("slowlog len"),
		servertest.Words("multi"), servertest.Words("set a 1"), servertest.Words("get a"), servertest.Words("exec"), servertest.Words("select 3"), servertest.Words("slowlog get 1 2"),
		servertest.Words("slowlog get -2"), servertest.Words("slowlog get x"), servertest.Words("slowlog get 0"), servertest.Words("slowlog nosuch"), servertest.Words("slowlog len"),
		servertest.Words("config set slowlog-max-len 3"), servertest.Words("slowlog len"), servertest.Words("config set slowlog-max-len 100"), servertest.Words("slowlog len"),
		servertest.Words("slowlog get 9223372036854775808"), servertest.Words("config set slowlog-log-slower-than -1"), servertest.Words("slowlog len"),
	}
	for _, args := range lines {
		if got, want := servertest.Flat(c.Do(args...)), servertest.FlatOracle(o.Do(args...)); got != want {
			t.Errorf("%q: got %s, want %s", args, got, want)
		}
	}
	var want []string
	for _, e := range o.Do("SLOWLOG", "GET", "-1").Elems {
		want = append(want, e.Elems[0].Text+servertest.FlatOracle(e.Elems[3])+e.Elems[5].Text)
	}
	var got []string
	for _, e := range c.Do("SLOWLOG", "GET", "-1").Elems {
		got = append(got, fmt.Sprint(e.Elems[0].Int)+servertest.Flat(e.Elems[3])+e.Elems[5].Str)
		if e.Elems[1].Int < 1e9 || e.Elems[2].Int < 0 || e.Elems[4].Str != ts.Socket+":0" {
			t.Errorf("entry %v", e)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestSlowlogOfTransactions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("config set slowlog-log-slower-than 100000", "OK")
		c.Want("multi", "OK")
		c.Want("debug sleep 0.11", "QUEUED")
		c.Line("exec")
		c.Want("config set slowlog-log-slower-than -1", "OK")
		var names []string
		for _, e := range c.Do("SLOWLOG", "GET").Elems {
			names = append(names, e.Elems[3].Elems[0].Str)
		}
		// On a busy machine others may have been slow, but EXEC never has an entry of its own.
		if !slices.Contains(names, "debug") || slices.Contains(names, "exec") {
			t.Errorf("got %q", names)
		}
	})
}

// TestSlowlogCPUTime runs one command that sleeps and one that computes. Only the second must report CPU time.
func TestSlowlogCPUTime(t *testing.T) {
	testclock.Real(t) // it measures CPU time
	ts := servertest.Start(t, 1)
	c := ts.Dial()
	c.Want("config set slowlog-log-slower-than 10000", "OK")
	c.Want("debug sleep 0.1", "OK")
	if e := c.Do("SLOWLOG", "GET", "1").Elems[0].Elems; len(e) != 6 {
		t.Errorf("got %d fields per entry without off-cpu-tracking, want 6", len(e))
	}
	c.Want("config set off-cpu-tracking yes", "OK")
	c.Want("debug sleep 0.1", "OK")
	c.Do("EVAL", "for i = 1, 4e6 do local x = i % 7 end", "0", "a", "b")
	list := c.Do("SLOWLOG", "GET", "2").Elems
	if len(list) != 2 || len(list[0].Elems) != 8 {
		t.Fatalf("got %v", list)
	}
	slept, worked := list[1].Elems, list[0].Elems
	if slept[7].Int > slept[2].Int/2 {
		t.Errorf("DEBUG SLEEP: got CPU time %d us of %d us, want at most half", slept[7].Int, slept[2].Int)
	}
	if worked[6].Int != 5 || worked[7].Int <= 0 || worked[7].Int > worked[2].Int {
		t.Errorf("EVAL: got %d arguments and CPU time %d us of %d us, want 5 arguments and a positive share", worked[6].Int, worked[7].Int, worked[2].Int)
	}
}

// Log entries outlive their client, so it must not be able to make them large.
func TestLogsTruncateLongNames(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		admin, c := ts.Dial(), ts.Dial()
		admin.Want("CONFIG SET slowlog-log-slower-than 0", "OK")
		admin.Want("ACL SETUSER reader on >secret ~app:* +get", "OK")
		long := strings.Repeat("x", 100_000)
		c.Do("CLIENT", "SETNAME", long)
		c.Do("AUTH", long, "wrong")
		c.Want("AUTH reader secret", "OK")
		c.Do("GET", long)
		for _, line := range []string{"SLOWLOG GET -1", "ACL LOG"} {
			if log := servertest.Flat(admin.Line(line)); len(log) >= len(long) || !strings.Contains(log, "xxx... (") {
				t.Errorf("%s: got %d bytes, want truncated names", line, len(log))
			}
		}
	})
}
