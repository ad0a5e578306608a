package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
)

// Commands that list the contents of an index or dictionary obey the reply size limit.
func TestListingBudget(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		long := strings.Repeat("x", 10_000)
		for _, line := range []string{
			"FT.CREATE i SCHEMA t TEXT g TAG" + numbered(10, long+"# TEXT"),
			"FT.SYNUPDATE i " + long + numbered(10, "w#"),
			"FT.DICTADD d" + numbered(10, long+"#"),
		} {
			if got := c.Do(strings.Fields(line)...); got.Type == resp.TypeError {
				t.Fatal(got.Str)
			}
		}
		for i := range 20 {
			c.Do("HSET", fmt.Sprint(i), "g", fmt.Sprint(i, long[:4000]))
		}
		found(c, "i", "*")
		lines := []string{
			"FT.SYNDUMP i", "FT.DICTDUMP d", "FT.TAGVALS i g", "FT.INFO i",
			"FT.SPELLCHECK i " + long + " TERMS INCLUDE d",
		}
		for _, line := range lines {
			if got := c.Do(strings.Fields(line)...); got.Type == resp.TypeError {
				t.Errorf("%.20s: %s", line, got.Str)
			}
		}
		c.Do("CONFIG", "SET", "client-output-buffer-limit", "normal 64kb 0 0")
		for _, line := range lines {
			if got := c.Do(strings.Fields(line)...); got.Str != budget.ErrReply.Error() {
				t.Errorf("%.20s: got %.100s", line, servertest.Flat(got))
			}
		}
	})
}

// Memory that a query allocates inside the index counts against the command's budget.
func TestQueryMemoryBudget(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("FT.CREATE i SCHEMA t TEXT", "OK")
		long := strings.Repeat("x", 10_000)
		for i := range 100 {
			c.Do("HSET", fmt.Sprint(i), "t", long)
		}
		found(c, "i", "*")
		c.Want("CONFIG SET proto-max-bulk-len 1mb", "OK")
		got := c.Do("FT.SEARCH", "i", strings.Repeat("xx*|", 50)+"y", "WITHSCORES", "EXPLAINSCORE", "LIMIT", "0", "100")
		if got.Str != budget.ErrMemory.Error() {
			t.Errorf("got %.100s", servertest.Flat(got))
		}
	})
}

// A watch that would delay a write ends, and the other watches continue.
func TestCostlyWatchEnds(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		s := servertest.Start(t, 2)
		c, costly, cheap := s.Dial(), s.Dial(), s.Dial()
		c.Want("FT.CREATE i SCHEMA t TEXT", "OK")
		query := strings.Repeat("%absent%|", 2000) + "w7"
		name := costly.Do("FT.WATCH", "i", query).Str
		cheap.Do("FT.WATCH", "i", "w7")
		c.Do("HSET", "d", "t", numbered(1000, "w#"))
		if got := event(costly); got != "unwatch The query takes too much work to be compared with each change" {
			t.Errorf("costly watch: got event %s, want unwatch", got)
		}
		if got := event(cheap); got != "match d" {
			t.Errorf("cheap watch: got event %s, want match d", got)
		}
		c.Do("DEL", "d")
		if again := costly.Do("FT.WATCH", "i", query); again.Type == resp.TypeError || again.Str == name {
			t.Errorf("watching again: %s", again)
		}
	})
}
