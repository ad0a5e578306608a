package engine_test

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

const largeSet = 100_000 // members: copying them takes many steps

// startLarge starts a server with a large set, named live, and a client that has sent COPY live old. The copying has
// begun, unless it has ended.
func startLarge(t *testing.T) (ts *servertest.Server, copier, c *servertest.Client) {
	ts = servertest.Start(t, 2)
	copier, c = ts.Dial(), ts.Dial()
	addMembers(c, "live", 0)
	id := strconv.FormatInt(copier.Do("CLIENT", "ID").Int, 10)
	copier.Send("COPY", "live", "old")
	c.Await("COPY begins", func() bool {
		flags := servertest.ClientFields(c.Do("CLIENT", "LIST", "ID", id).Str)["flags"]
		return strings.Contains(flags, "b") || c.Do("EXISTS", "old").Int == 1
	})
	return ts, copier, c
}

// addMembers adds the members of a large set.
func addMembers(c *servertest.Client, key string, from int) {
	const each = 10_000
	for i := from; i < from+largeSet; i += each {
		args := []string{"SADD", key}
		for j := range each {
			args = append(args, strconv.Itoa(i+j)+" member")
		}
		c.Do(args...)
	}
}

// TestCopyOfLargeValue: others see all of the copy or none of it while a large value is copied. What would change the
// value comes after.
func TestCopyOfLargeValue(t *testing.T) {
	for _, change := range []string{
		"sadd live new", `eval "return redis.call('sadd',KEYS[1],1)" 1 live`,
		`eval "return redis.call(ARGV[1],KEYS[1],1)" 1 live sadd`, "smove live other \"1 member\"",
		"rename live other", "del live", "sinterstore live live none", "expire live 100",
	} {
		t.Run(change, func(t *testing.T) {
			_, copier, c := startLarge(t)
			if n := c.Do("SCARD", "old").Int; n != 0 && n != largeSet {
				t.Errorf("a part of the copy is there: %d members", n)
			}
			c.Line(change)
			c.Want("scard old", strconv.Itoa(largeSet))
			c.Want("ttl old", "-1")
			if got := copier.Receive().Int; got != 1 {
				t.Errorf("COPY replied %d", got)
			}
		})
	}
}

// TestCopyIsOvertaken: what does not wait until a large value is copied comes before COPY.
func TestCopyIsOvertaken(t *testing.T) {
	for change, want := range map[string]string{
		"flushall": "none", "flushdb async": "none", "swapdb 0 1": "none", "set old 1": "string", "debug reload": "set",
	} {
		t.Run(change, func(t *testing.T) {
			_, copier, c := startLarge(t)
			c.Line(change)
			copier.Receive()
			c.Want("type old", want)
			addMembers(c, "live", 0)
			c.Want("copy live old replace", "1")
			c.Want("scard old", strconv.Itoa(largeSet))
		})
	}
}

// TestCopyWithoutClient: COPY runs though its client has hung up, and so does what the client has sent behind. The
// command of a client that is killed may not run, and does not stand in the way of others.
func TestCopyWithoutClient(t *testing.T) {
	ts, copier, c := startLarge(t)
	copier.Receive()
	c.Want("del old", "1")
	// One write: what comes after a reply that the closed connection refuses would be thrown away by the system.
	both := resp.AppendCommand(resp.AppendCommand(nil, "COPY", "live", "old"), "SET", "behind", "1")
	if _, err := copier.Conn.Write(both); err != nil {
		t.Fatal(err)
	}
	copier.Conn.Close()
	c.Await("what a client has sent that is gone", func() bool { return c.Do("EXISTS", "old", "behind").Int == 2 })

	c.Want("del old", "1")
	copier = ts.Dial()
	id := strconv.FormatInt(copier.Do("CLIENT", "ID").Int, 10)
	copier.Send("COPY", "live", "old")
	c.Do("CLIENT", "KILL", "ID", id)
	c.Want("copy live old replace", "1")
	c.Want("scard old", strconv.Itoa(largeSet))
}

// TestCopiesAtOnce: several clients copy large values from and to the same keys.
func TestCopiesAtOnce(t *testing.T) {
	ts, copier, c := startLarge(t)
	addMembers(c, "live", largeSet)
	copier.Receive()
	names := []string{"live", "old", "third"}
	var all []*servertest.Client
	for i := range 6 {
		all = append(all, ts.Dial())
		all[i].Send("COPY", names[i%3], names[(i+1+i/3)%3], "REPLACE")
	}
	for _, one := range all {
		one.Receive()
	}
	for _, name := range names {
		if n := c.Do("SCARD", name).Int; n != largeSet && n != 2*largeSet && n != 0 {
			t.Errorf("%s has %d members", name, n)
		}
	}
}

// TestMonitorSeesCopyOnce: a command that runs a second time when it is prepared is shown once.
func TestMonitorSeesCopyOnce(t *testing.T) {
	ts := servertest.Start(t, 2)
	watch, c := ts.Dial(), ts.Dial()
	addMembers(c, "live", 0)
	watch.Want("monitor", "OK")
	c.Want("copy live old", "1")
	for i := range 20 { // most of the names live in other shards
		c.Want("rename live live"+strconv.Itoa(i), "OK")
		c.Want("rename live"+strconv.Itoa(i)+" live", "OK")
	}
	c.Want("echo end", "end")
	lines := 0
	for !strings.Contains(watch.Receive().Str, `"end"`) {
		lines++
	}
	if lines != 41 {
		t.Errorf("%d lines for 41 commands", lines)
	}
}
