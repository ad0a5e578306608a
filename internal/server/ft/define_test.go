package ft_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// wantOK runs commands separated by "|", and checks that none fails.
func wantOK(c *servertest.Client, script string) {
	c.T.Helper()
	for line := range strings.SplitSeq(script, "|") {
		if r := c.Line(line); r.IsError() {
			c.T.Fatalf("%s: %s", line, r.Str)
		}
	}
}

// DD also deletes the documents that the backfill has not reached, but no other keys. The deletions are propagated.
func TestDropIncompleteIndexWithDocuments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		wantOK(c, "ft.create i prefix 1 d: filter @n!=2 schema n numeric|hset d:1 n 1|hset d:filtered n 2|"+
			"hset d:invalid n x|set d:string x|hset other n 1")
		release := ft.HoldBackfills(ts.Engine)
		wantOK(c, "debug reload|ft.dropindex i dd")
		release()
		c.Want("exists d:1", "0")
		ts.StopAfterAOFWrite()
		disk.Kill()
		c = servertest.StartWithAOF(t, disk).Dial()
		c.Want("exists d:1", "0")
		c.Want("dbsize", "4")
	})
}

func TestTemporaryIndexDeletesDocuments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		c := ts.Dial()
		wantOK(c, "hset a:1 t x|hset b:1 t x|hset c:1 t x|ft.create b temporary 1000 prefix 1 b: schema t text|"+
			"ft.create a temporary 0 prefix 1 a: schema t text")
		c.Await("the index has expired", func() bool { return len(c.Do("ft._list").Elems) == 1 })
		c.Want("exists a:1 b:1", "1")
		wantOK(c, "ft.dropindex b")
		ts.StopAfterAOFWrite()
		disk.Kill()
		c = servertest.StartWithAOF(t, disk).Dial()
		c.Want("ft._list", "*[]")
		c.Want("exists c:1", "1")
		c.Want("dbsize", "1")

		wantOK(c, "acl setuser reader on nopass %R~* +@all|auth reader x")
		if r := c.Line("ft.create c temporary 0 schema t text"); !strings.HasPrefix(r.Str, "NOPERM") {
			t.Errorf("a read-only user created a temporary index: %s", r)
		}
	})
}

// The documents of a permanent index survive if its temporary replacement expires before the backfill ends.
func TestTemporaryReplacementDeletesOnlyItsDocuments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, end := range []string{"ft.dropindex i", "expiry"} {
			ts := servertest.Start(t, 1)
			c := ts.Dial()
			wantOK(c, "ft.create i prefix 1 a: schema t text|hset a:1 t x|hset b:1 t x")
			release := ft.HoldBackfills(ts.Engine)
			wantOK(c, "debug reload|ft.create i replace temporary 100000 prefix 1 b: schema t text")
			if end == "expiry" {
				ts.Space.SetClockOffset(200000 * time.Second)
			} else {
				wantOK(c, end)
			}
			c.Await("the index is gone", func() bool { return len(c.Do("ft._list").Elems) == 0 })
			release()
			c.Want("exists a:1", "1")
			c.Want("exists b:1", "0")
		}
	})
}

// Keys that a temporary index has skipped outlive the index, even if it was rebuilt in the meantime.
func TestTemporaryIndexKeepsSkippedKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		const create = "hset old n 1|ft.create i temporary 100000 skipinitialscan schema n numeric|hset new n 1|"
		wantOK(c, create+"ft.dropindex i")
		c.Want("exists new", "0")
		rebuilds := []string{"ft.alter i skipinitialscan schema add g tag", "debug reload", "swapdb 0 1|swapdb 0 1"}
		for _, rebuild := range rebuilds {
			wantOK(c, create+rebuild)
			found(c, "i", "*")
			wantOK(c, "ft.dropindex i")
			c.Want("exists old", "1")
		}
		wantOK(c, create+"debug reload")
		ts.Space.SetClockOffset(200000 * time.Second)
		c.Await("the index has expired", func() bool { return len(c.Do("ft._list").Elems) == 0 })
		c.Want("exists old", "1")
	})
}

func TestCommandsKeepTemporaryIndexAlive(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		wantOK(c, "config set search-cursor-max-idle 100000000|ft.create i temporary 100000 schema g tag|"+
			"hset a g x|hset b g y|hset c g z")
		cursor := c.Line("ft.aggregate i * load 1 @g withcursor count 1").Elems[1].Int
		for n, line := range []string{
			fmt.Sprint("ft.cursor read i ", cursor), "ft.info i", "ft.tagvals i g", "ft.explain i *", "ft.syndump i",
		} {
			ts.Space.SetClockOffset(time.Duration(n+1) * 10000 * time.Second)
			if left := c.Line("_ft.debug ttl i").Int; left > 90000 {
				t.Errorf("%d seconds are left before %s", left, line)
			}
			wantOK(c, line)
			if left := c.Line("_ft.debug ttl i").Int; left <= 90000 {
				t.Errorf("%d seconds are left after %s", left, line)
			}
		}
	})
}

func TestConditionalDefinitions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		wantOK(c, "ft.create i schema t text|ft.create j schema t text|ft._aliasaddifnx a i|ft._aliasaddifnx a i|"+
			"ft._alterifnx i schema add n numeric|ft._alterifnx i schema add n numeric")
		for line, want := range map[string]string{
			"ft._aliasaddifnx a j":               "Alias already exists",
			"ft._aliasaddifnx a nothing":         "Unknown index name",
			"ft._alterifnx i schema add x wrong": "Invalid field type",
			"ft.aliaslist a":                     "a",
			"_ft.apply reset":                    "only for the nodes of a cluster",
			"_ft.catalog list":                   "only for the nodes of a cluster",
			"_ft._createifnx k schema t text":    "unknown command",
		} {
			if r := c.Line(line); !r.IsError() || !strings.Contains(r.Str, want) {
				t.Errorf("%s: %s", line, r)
			}
		}
		if r := c.Line("ft.aliaslist i"); len(r.Elems) != 1 || r.Elems[0].Str != "a" {
			t.Errorf("the aliases are %s", r)
		}
		c.Want("ft.aliaslist j", "*[]")
	})
}

// Redis 8.8 propagates definitions to its AOF and replicas under internal command names.
func TestInternalNamesInLog(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		disk := faulty.New(1)
		ts := servertest.StartWithAOF(t, disk)
		w := ts.Space.NewWorker()
		w.Exclusively(func() {
			for _, line := range []string{"_FT._CREATEIFNX i SCHEMA t TEXT", "_FT.ALIASUPDATE a i"} {
				w.Log(0, bytes.Fields([]byte(line))...)
			}
		})
		ts.Dial().Want("hset d t oak", "1")
		ts.StopAfterAOFWrite()
		disk.Kill()
		if got := found(servertest.StartWithAOF(t, disk).Dial(), "a", "oak"); got != "d" {
			t.Errorf("found %q", got)
		}
	})
}
