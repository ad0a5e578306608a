package labelquery_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// want checks the reply to a command. Arrays are written in brackets, and other values without their types.
func want(c *servertest.Client, line, reply string) {
	c.T.Helper()
	if got := format(c.Line(line)); got != reply {
		c.T.Errorf("%s: got %s, want %s", line, got, reply)
	}
}

func format(v resp.Value) string {
	if v.Type != resp.TypeArray {
		return servertest.Flat(v)[1:]
	}
	var elements []string
	for _, e := range v.Elems {
		elements = append(elements, format(e))
	}
	return "[" + strings.Join(elements, " ") + "]"
}

// start returns a server with three series.
func start(t *testing.T) (*servertest.Server, *servertest.Client) {
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	want(c, "TS.CREATE a LABELS kind cpu host x", "OK")
	want(c, "TS.CREATE b LABELS kind cpu host y", "OK")
	want(c, "TS.CREATE c LABELS kind disk host x", "OK")
	want(c, "TS.MADD a 10 1 a 20 2 b 20 5 b 30 7", "[10 20 20 30]")
	return ts, c
}

func TestReplies(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, c := start(t)
		for _, test := range [][2]string{
			{"TS.QUERYINDEX kind=(disk,cpu) host!=y", "[a c]"},
			{"TS.QUERYLABELS LABELS", "[host kind]"},
			{"TS.QUERYLABELS VALUES host FILTER kind=disk", "[x]"},
			{"TS.MGET FILTER host=x", "[[a [] [20 2]] [c [] []]]"},
			{"TS.MGET WITHLABELS FILTER host=y", "[[b [[kind cpu] [host y]] [30 7]]]"},
			{"TS.MRANGE 15 + SELECTED_LABELS HOST FILTER kind=cpu", "[[a [[host x]] [[20 2]]] [b [[host y]] [[20 5] [30 7]]]]"},
			{"TS.MREVRANGE - + COUNT 1 FILTER kind=cpu", "[[a [] [[20 2]]] [b [] [[30 7]]]]"},
			{"TS.MRANGE - + EXCLUDEEMPTY AGGREGATION min,max 100 FILTER host=x", "[[a [] [[0 1 2]]]]"},
			{"TS.MRANGE - + FILTER kind=cpu GROUPBY kind REDUCE sum", "[[kind=cpu [] [[10 1] [20 7] [30 7]]]]"},
			{"TS.MREVRANGE - + COUNT 2 WITHLABELS FILTER kind=cpu GROUPBY kind REDUCE count",
				"[[kind=cpu [[kind cpu] [__reducer__ count] [__source__ a,b]] [[30 1] [20 2]]]]"},
			{"TS.MRANGE - + FILTER kind=cpu GROUPBY absent REDUCE sum", "[]"},
			{"TS.MRANGE - + FILTER kind=cpu GROUPBY kind REDUCE last", "ERR TSDB: Invalid reducer type"},
			{"TS.MRANGE - + FILTER kind=cpu GROUPBY kind", "ERR wrong number of arguments for 'ts.mrange' command"},
			{"TS.MRANGE - + FILTER", "ERR TSDB: missing labels for filter argument"},
			{"TS.MGET FILTER kind!=cpu", "ERR TSDB: please provide at least one matcher"},
			{"TS.QUERYLABELS NAMES", "ERR TSDB: unknown subtype, must be one of LABELS|VALUES"},
		} {
			want(c, test[0], test[1])
		}
	})
}

func TestLatest(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, c := start(t)
		want(c, "TS.CREATE hourly LABELS kind sum", "OK")
		want(c, "TS.CREATERULE c hourly AGGREGATION sum 100", "OK")
		want(c, "TS.MADD c 1 1 c 101 2 c 102 3", "[1 101 102]")
		want(c, "TS.MGET FILTER kind=sum", "[[hourly [] [0 1]]]")
		want(c, "TS.MGET LATEST FILTER kind=sum", "[[hourly [] [100 5]]]")
		want(c, "TS.MRANGE - + LATEST FILTER kind=sum", "[[hourly [] [[0 1] [100 5]]]]")
	})
}

// TestIndexFollowsKeys runs every kind of command that gives a key a series or takes it away.
func TestIndexFollowsKeys(t *testing.T) {
	for commands, keys := range map[string]string{
		"DEL a":                           "[c]",
		"SET a text":                      "[c]",
		"SADD s m; SUNIONSTORE a s":       "[c]",
		"PEXPIREAT a 1":                   "[c]",
		"EXPIRE a 1000; PERSIST a":        "[a c]",
		"RENAME a d":                      "[c d]",
		"RENAME b a":                      "[c]",
		"COPY a d":                        "[a c d]",
		"COPY b a REPLACE":                "[c]",
		"MOVE a 1":                        "[c]",
		"MOVE a 1; SELECT 1":              "[a]",
		"SWAPDB 0 1":                      "[]",
		"SWAPDB 0 1; SELECT 1":            "[a c]",
		"FLUSHDB ASYNC":                   "[]",
		"SETRANGE s 2000000 x; FLUSHALL":  "[]",
		"DEBUG RELOAD":                    "[a c]",
		"TS.ALTER a LABELS host y":        "[c]",
		"TS.ALTER a LABELS":               "[c]",
		"TS.ALTER a RETENTION 5":          "[a c]",
		"TS.ALTER b LABELS host x host x": "[a b c]",
		"TS.ADD d 1 1 LABELS host x":      "[a c d]",
		"TS.INCRBY d 1 LABELS host x":     "[a c d]",
		"CONFIG SET maxmemory-policy allkeys-random maxmemory-eviction-tenacity 100 maxmemory 1; PING": "[]",
	} {
		t.Run(commands, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				_, c := start(t)
				for line := range strings.SplitSeq(commands, "; ") {
					if v := c.Line(line); v.IsError() {
						t.Fatal(v)
					}
				}
				want(c, "TS.QUERYINDEX host=x", keys)
			})
		})
	}
}

func TestRestoreAndMemory(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, c := start(t)
		c.Do("RESTORE", "b", "0", c.Do("DUMP", "a").Str, "REPLACE")
		want(c, "TS.QUERYINDEX host=x", "[a b c]")

		const size = 100_000
		before := ts.Space.UsedMemory()
		c.Do("TS.CREATE", "d", "LABELS", "long", strings.Repeat("x", size))
		if grown := ts.Space.UsedMemory() - before; grown < 2*size {
			t.Errorf("a label of %d bytes, with its copy in the index, counts as %d bytes", size, grown)
		}
		c.Do("DEL", "d")
		if left := ts.Space.UsedMemory() - before; left > size/10 {
			t.Errorf("%d bytes are left after DEL", left)
		}
	})
}

func TestPermissions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, admin := start(t)
		admin.Want("ACL SETUSER u on nopass +@all ~a %W~b", "OK")
		c := ts.Dial()
		want(c, "AUTH u any", "OK")
		want(c, "TS.QUERYINDEX kind=(cpu,disk)", "[a]")
		want(c, "TS.QUERYLABELS VALUES host", "[x]")
		want(c, "TS.MGET FILTER kind=cpu", "[[a [] [20 2]]]")
		want(c, "TS.MRANGE 20 20 FILTER kind=cpu GROUPBY kind REDUCE sum", "[[kind=cpu [] [[20 2]]]]")
	})
}

// TestLargeQueries compares queries that run in the background with the same queries in a transaction.
func TestLargeQueries(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, c := start(t)
		c.Do("EVAL", `for i = 1, 3000 do
			redis.call('TS.ADD', 's' .. i, i % 7, i, 'LABELS', 'kind', 'many', 'n', i % 5) end
		for i = 100, 99999 do redis.call('TS.ADD', 'a', i, i % 11) end`, "0")
		for _, line := range []string{
			"TS.QUERYINDEX kind=many",
			"TS.QUERYLABELS VALUES n",
			"TS.MGET WITHLABELS FILTER kind=many",
			"TS.MRANGE - + FILTER kind=many GROUPBY n REDUCE avg",
			"TS.MREVRANGE - + AGGREGATION avg 1000 FILTER kind=cpu",
		} {
			got := c.Line(line)
			want(c, "MULTI", "OK")
			want(c, line, "QUEUED")
			if inMulti := c.Do("EXEC").Elems[0]; len(got.Elems) == 0 || format(got) != format(inMulti) {
				t.Errorf("%s: got %.200s, want %.200s", line, format(got), format(inMulti))
			}
		}
	})
}

// TestSwapDuringQuery checks that a background query never combines the series of two databases.
func TestSwapDuringQuery(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	ts, c := start(t)
	for db := range 2 {
		c.Line(fmt.Sprint("SELECT ", db))
		const fill = "for i = 1, 1000 do redis.call('TS.ADD', 's' .. i, 1, ARGV[1], 'LABELS', 'g', 'h') end"
		c.Do("EVAL", fill, "0", fmt.Sprint(db))
	}
	swapper := ts.Dial()
	for range 20 {
		c.Send(servertest.Words("TS.MRANGE - + FILTER g=h GROUPBY g REDUCE range")...)
		for range 5 {
			want(swapper, "SWAPDB 0 1", "OK")
		}
		if got := format(c.Receive()); got != "[[g=h [] [[1 0]]]]" && !strings.HasPrefix(got, "TRYAGAIN") {
			t.Fatalf("got %s", got)
		}
	}
}

func TestReplyLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		_, c := start(t)
		c.Do("CONFIG", "SET", "client-output-buffer-limit", "normal 100kb 0 0")
		want(c, "TS.ADD a 100000 1", "100000")
		if v := c.Line("TS.MRANGE - + AGGREGATION sum 1 EMPTY FILTER kind=cpu"); !strings.Contains(v.Str, "too large") {
			t.Errorf("got %.100s, want an error", servertest.Flat(v))
		}
	})
}

// TestSmallQueriesSeeOneInstant checks that TS.MGET never sees half of a TS.MADD.
func TestSmallQueriesSeeOneInstant(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts, c := start(t)
	writer := ts.Dial()
	add := func(time int) { writer.Line(fmt.Sprintf("TS.MADD a %d 1 b %[1]d 1", time)) }
	add(100)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for i := range 2000 {
			add(101 + i)
		}
	})
	for range 2000 {
		both := c.Line("TS.MGET FILTER kind=cpu").Elems
		if a, b := both[0].Elems[2].Elems[0].Int, both[1].Elems[2].Elems[0].Int; a != b {
			t.Fatalf("the last times are %d and %d", a, b)
		}
	}
}
