package integration_test

import (
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

const largeSet = 100_000 // enough members for a copy to take many steps

// startLarge starts a server with a large set named live, and a client that has sent COPY live old. On return, the copy
// has started or finished.
func startLarge(t *testing.T) (ts *servertest.Server, copier, c *servertest.Client) {
	ts = servertest.Start(t, 2)
	copier, c = ts.Dial(), ts.Dial()
	addMembers(c, "live", largeSet)
	id := strconv.FormatInt(copier.Do("CLIENT", "ID").Int, 10)
	copier.Send("COPY", "live", "old")
	c.Await("COPY begins", func() bool {
		flags := servertest.ClientFields(c.Do("CLIENT", "LIST", "ID", id).Str)["flags"]
		return strings.Contains(flags, "b") || c.Do("EXISTS", "old").Int == 1
	})
	return ts, copier, c
}

// addMembers adds n members to a set. n must be a multiple of 10,000.
func addMembers(c *servertest.Client, key string, n int) {
	const each = 10_000
	for i := 0; i < n; i += each {
		args := []string{"SADD", key}
		for j := range each {
			args = append(args, strconv.Itoa(i+j)+" member")
		}
		c.Do(args...)
	}
}

// TestCopyOfLargeValue checks that a background copy is atomic for other clients, and that writes to the source wait
// for it.
func TestCopyOfLargeValue(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	for _, change := range []string{
		"sadd live new", `eval "return redis.call('sadd',KEYS[1],1)" 1 live`,
		`eval "return redis.call(ARGV[1],KEYS[1],1)" 1 live sadd`, "smove live other \"1 member\"",
		"rename live other", "del live", "sinterstore live live none", "expire live 100",
	} {
		t.Run(change, func(t *testing.T) {
			_, copier, c := startLarge(t)
			if n := c.Do("SCARD", "old").Int; n != 0 && n != largeSet {
				t.Errorf("a partial copy is visible: %d members", n)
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

// TestCopyIsOvertaken checks that changes that do not wait for a background copy take effect before COPY.
func TestCopyIsOvertaken(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	for change, want := range map[string]string{
		"flushall": "none", "flushdb async": "none", "swapdb 0 1": "none", "set old 1": "string", "debug reload": "set",
	} {
		t.Run(change, func(t *testing.T) {
			_, copier, c := startLarge(t)
			c.Line(change)
			copier.Receive()
			c.Want("type old", want)
			addMembers(c, "live", largeSet)
			c.Want("copy live old replace", "1")
			c.Want("scard old", strconv.Itoa(largeSet))
		})
	}
}

// TestCopyWithoutClient checks that COPY and the commands after it still run if the client disconnects. The COPY of a
// killed client need not run, but must not block other clients.
func TestCopyWithoutClient(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	ts, copier, c := startLarge(t)
	copier.Receive()
	c.Want("del old", "1")
	// Use one write. Once a reply hits the closed connection, the kernel discards any later input.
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

// TestConcurrentCopies has several clients copy large values from and to the same keys.
func TestConcurrentCopies(t *testing.T) {
	testclock.Real(t)   // its clients must run in parallel
	const size = 10_000 // enough for a background copy; a client may have to wait for all six
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	addMembers(c, "old", size)
	addMembers(c, "live", 2*size)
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
		if n := c.Do("SCARD", name).Int; n != size && n != 2*size && n != 0 {
			t.Errorf("%s has %d members", name, n)
		}
	}
}

// TestMonitorSeesCopyOnce checks that MONITOR shows a suspended and resumed command only once.
func TestMonitorSeesCopyOnce(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		watch, c := ts.Dial(), ts.Dial()
		addMembers(c, "live", largeSet)
		watch.Want("monitor", "OK")
		c.Want("copy live old", "1")
		for i := range 20 { // most of these names are in other stripes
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
	})
}
