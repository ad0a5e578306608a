package integration_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// longSearch finds the elements 0 and 1 of the set that addCircle creates.
const longSearch = "VSIM v VALUES 2 1 0 COUNT 2 EF 1000"

// addCircle adds elements whose distance from (1, 0) grows with their number.
func addCircle(c *servertest.Client) {
	const n = 1000
	for i := range n {
		y, x := math.Sincos(0.1 + 3*float64(i)/n)
		c.Send("VADD", "v", "VALUES", "2", fmt.Sprint(x), fmt.Sprint(y), fmt.Sprint(i), "NOQUANT", "EF", "10")
	}
	for range n {
		c.Receive()
	}
	c.Line("PING") // after its last reply, backpressure may still make the client count as blocked
}

// While a search is offloaded, the only loop serves other clients. The reply reflects their changes, and the client's
// later commands run after the search.
func TestOffloadedSearch(t *testing.T) {
	testclock.Real(t) // freeing a set spins until its searches have ended, which would stop the simulated clock
	for _, c := range []struct{ search, meanwhile, want string }{
		{longSearch, "PING", "*[$0 $1 ]"},
		{longSearch, "VREM v 0", "*[$1 $2 ]"},
		{longSearch, "DEL v", "*[]"},
		{longSearch, "FLUSHALL ASYNC", "*[]"},
		{longSearch, "SET v text", "WRONGTYPE"},
		{longSearch, "UNLINK v;VADD v VALUES 2 1 1 other", "*[$other ]"},
		{longSearch, "ACL SETUSER default -vsim", "NOPERM"},
		{longSearch, "CLIENT PAUSE 1 ALL;PING", "*[$0 $1 ]"},
		{"VSIM v ELE 0 COUNT 2 EF 1000", "VADD v VALUES 2 -1 0.001 0 NOQUANT", "*[$0 $999 ]"},
	} {
		t.Run(c.meanwhile, func(t *testing.T) {
			t.Parallel()
			s := servertest.Start(t, 1)
			searcher, other := s.Dial(), s.Dial()
			addCircle(searcher)
			release := s.HoldSearches()
			searcher.Send(strings.Fields(c.search)...)
			searcher.Send("ECHO", "behind")
			other.AwaitField("blocked_clients", "1")
			for line := range strings.SplitSeq(c.meanwhile, ";") {
				other.Line(line)
			}
			release()
			if got := servertest.Flat(searcher.Receive()); !strings.Contains(got, c.want) {
				t.Errorf("the search replies %s, want %s", got, c.want)
			}
			if got := searcher.Receive().Str; got != "behind" {
				t.Errorf("the next reply is %q", got)
			}
			other.Line("ACL SETUSER default +vsim")
			other.Line("DEL v")
			other.Line("VADD v VALUES 2 1 1 last")
			searcher.Want(longSearch, "*[$last ]") // no state is left from the previous search
		})
	}
}

// A resumed search is counted once. If its client is killed, the set can still be freed.
func TestOffloadedSearchCountsOnce(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		searcher, other := s.Dial(), s.Dial()
		addCircle(searcher)
		other.Line("CONFIG RESETSTAT")
		searcher.Want(longSearch, "*[$0 $1 ]")
		stats := other.Line("INFO commandstats stats").Str
		if !strings.Contains(stats, "cmdstat_VSIM:calls=1,") || !strings.Contains(stats, "keyspace_hits:1\r") {
			t.Errorf("after one search:\n%s", stats)
		}
		release := s.HoldSearches()
		searcher.Send(strings.Fields(longSearch)...)
		other.AwaitField("blocked_clients", "1")
		other.Want("CLIENT KILL TYPE normal", "1")
		release()
		other.Want("FLUSHALL SYNC", "OK")
	})
}

// These searches run on the loop, so they finish even while the thread pool is occupied.
func TestSearchOnLoop(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 1)
		c := s.Dial()
		addCircle(c)
		defer s.HoldSearches()()
		c.Want("VSIM v VALUES 2 1 0 COUNT 2", "*[$0 $1 ]") // short, and no other client is active
		c.Want(longSearch+" NOTHREAD", "*[$0 $1 ]")
		c.Line("MULTI")
		c.Line(longSearch)
		c.Want("EXEC", "*[*[$0 $1 ] ]")
		script := "return redis.call('VSIM', KEYS[1], 'VALUES', 2, 1, 0, 'COUNT', 2, 'EF', 1000)"
		if got := servertest.Flat(c.Do("EVAL", script, "1", "v")); got != "*[$0 $1 ]" {
			t.Errorf("in a script: %s", got)
		}
	})
}
