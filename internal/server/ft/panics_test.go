package ft_test

import (
	"os"
	"strings"
	"testing"

	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/faulty"
)

// wantLogged checks that a server's log contains the given strings.
func wantLogged(ts *servertest.Server, texts ...string) {
	ts.T.Helper()
	log, err := os.ReadFile(ts.LogFile)
	if err != nil {
		ts.T.Fatal(err)
	}
	for _, text := range texts {
		if !strings.Contains(string(log), text) {
			ts.T.Errorf("no %q in the log:\n%s", text, log)
		}
	}
}

// wantIndexErrors checks that the Index Errors section of FT.INFO contains the given strings.
func wantIndexErrors(c *servertest.Client, index string, texts ...string) {
	c.T.Helper()
	got := infoOf(c, index, "Index Errors")
	for _, text := range texts {
		if !strings.Contains(got, text) {
			c.T.Errorf("no %q in %s", text, got)
		}
	}
}

// A document is invalid if an array starts with a vector and continues with another type of value.
func TestMixedVectorArray(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("ft.create i on json schema $.v as v vector flat 6 type float32 dim 2 distance_metric l2", "OK")
		for _, rest := range []string{"null", "3", "0.5", `"ab"`, "true", `{"a":1,"b":2}`} {
			c.Do("JSON.SET", "d", "$", `{"v":[[1,2],`+rest+`]}`)
			wantIndexErrors(c, "i", "Invalid vector: its values must be numbers")
			if got := found(c, "i", "*"); got != "" {
				t.Errorf("with %s the index has %q", rest, got)
			}
		}
	})
}

// After a panic on one document the write succeeds, even with a watch, and the other documents are still found.
func TestPanicSkipsOneDocument(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("ft.create i on json schema $.n as n numeric", "OK")
		c.Do("JSON.SET", "a", "$", `{"n":1}`)
		c.Do("JSON.SET", "b", "$", `{"n":1}`)
		ts.Dial().Want("ft.watch i *", "i:1")
		ft.BreakReader(ts.Engine, "i")
		c.Want("json.set b $.n 2", "OK")
		c.Want("ft.search i * nocontent", "*[:1 $a ]")
		wantIndexErrors(c, "i", "failures :1", "internal error", "key $b", "status +OK")
		wantLogged(ts, `index "i": key "b" is not indexed`, "readJSON")
		if f := ft.MetricsOf(ts.Engine); f.Failed || f.Panics == 0 {
			t.Errorf("the metrics are %+v", f)
		}
	})
}

// A failed index rejects queries until it is rebuilt. Keys and other indexes are not affected.
func TestPanicFailsOneIndex(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		const create = " schema t text n numeric g tag"
		const failed = "-ERR The index has failed because of an internal error and must be rebuilt. See FT.INFO"
		for _, remedy := range []string{"ft.create i replace" + create, "restart"} {
			disk := faulty.New(1)
			ts := servertest.StartWithAOF(t, disk)
			c := ts.Dial()
			c.Want("ft.create i"+create, "OK")
			c.Want("ft.create other"+create, "OK")
			c.Want("hset a t one", "1")
			c.Want("hset b t one", "1")
			cursor := c.Line("ft.aggregate i * withcursor count 1").Elems[1]
			ft.BreakIndex(ts.Engine, "i")
			c.Want("hset c t one", "1")
			c.Want("hset d t one", "1")
			for _, line := range []string{
				"ft.search i *", "ft.aggregate i *", "ft.tagvals i g", "ft.spellcheck i on", "ft.get i a",
				"ft.watch i *",
				"ft.dropindex i dd", "ft.cursor read i " + servertest.Flat(cursor)[1:],
			} {
				c.Want(line, failed)
			}
			c.Want("ft.search other one limit 0 0", "*[:4 ]")
			wantIndexErrors(c, "i", "failures :1", "The index has failed", "key $c", "status +failed")
			wantLogged(ts, `index "i": it has failed at key "c"`)
			if f := ft.MetricsOf(ts.Engine); !f.Failed || f.Panics != 1 {
				t.Errorf("the metrics are %+v", f)
			}
			if remedy == "restart" {
				c.Line("bgrewriteaof")
				c.AwaitField("aof_rewrite_in_progress", "0")
				ts.StopAfterAOFWrite()
				disk.Kill()
				c = servertest.StartWithAOF(t, disk).Dial()
			} else {
				c.Want(remedy, "OK")
			}
			if got := found(c, "i", "one"); got != "a b c d" {
				t.Errorf("%s: found %q", remedy, got)
			}
			wantIndexErrors(c, "i", "status +OK")
		}
	})
}

func TestPanicEndsCursor(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("ft.create i schema t text", "OK")
		c.Want("hset a t one", "1")
		c.Want("hset b t one", "1")
		cursor := c.Line("ft.aggregate i * withcursor count 1").Elems[1]
		ft.BreakCursors(ts.Engine)
		got := c.Line("ft.cursor read i " + servertest.Flat(cursor)[1:])
		if !strings.Contains(got.Str, "internal error") {
			t.Fatal(got)
		}
		if got := infoOf(c, "i", "cursor_stats"); !strings.Contains(got, "global_total :0") {
			t.Errorf("the cursor still exists: %s", got)
		}
	})
}

// The registry unregisters itself while the keyspace is iterating over its listeners.
func TestFlushWithAnotherListener(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, flush := range []string{"flushall", "flushdb"} {
			ts := servertest.Start(t, 2)
			c, tracking := ts.Dial(), ts.Dial()
			c.Want("ft.create i schema g tag", "OK")
			tracking.Line("hello 3")
			tracking.Want("client tracking on", "OK")
			tracking.Line("get k")
			c.Want(flush, "OK")
			if got := tracking.Receive(); len(got.Elems) != 2 || got.Elems[0].Str != "invalidate" {
				t.Errorf("%s: the tracking client gets %s", flush, got)
			}
		}
	})
}
