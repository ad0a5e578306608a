package ft_test

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/server/ft"
	"vermilion/internal/server/servertest"
)

// Every element of a definition counts toward used_memory until the index is dropped.
func TestDefinitionsAreCounted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("FT.CREATE other SCHEMA t TEXT", "OK")
		empty := ft.CountedMemory(ts.Engine)
		const size = 200_000
		for _, line := range []string{
			"FT.SYNUPDATE i group LONG", "FT.SYNUPDATE i LONG" + numbered(100, "w#"), "FT.ALIASADD LONG i",
			"FT.ALIASUPDATE LONG i", "FT.ALTER i SCHEMA ADD LONG TAG",
			"FT.CREATE i REPLACE PREFIX 1 LONG SCHEMA t TEXT",
			"FT.CREATE i REPLACE STOPWORDS 1 LONG SCHEMA t TEXT",
		} {
			c.Want("FT.CREATE i SCHEMA t TEXT", "OK")
			before := ft.CountedMemory(ts.Engine)
			c.Want(strings.Replace(line, "LONG", strings.Repeat("x", size), 1), "OK")
			if grown := ft.CountedMemory(ts.Engine) - before; grown < size || grown > 10*size {
				t.Errorf("%.50s with %d bytes: counted memory grew by %d", line, size, grown)
			}
			c.Want("FT.DROPINDEX i", "OK")
			if left := ft.CountedMemory(ts.Engine) - empty; left != 0 {
				t.Errorf("%.50s leaves %d bytes", line, left)
			}
		}
	})
}

// A limit of 32 MiB admits three cursors of 10 MB, and another one after a cursor is closed.
func TestCursorsShareOneLimit(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("CONFIG SET proto-max-bulk-len 1mb", "OK")
		c.Want("FT.CREATE i SCHEMA t TAG", "OK")
		for i := range 100 {
			c.Want(fmt.Sprintf("HSET %d t x", i), "1")
		}
		open := strings.Fields("FT.AGGREGATE i * APPLY '" + strings.Repeat("x", 10_000) + "' AS a" +
			numbered(9, "APPLY @a AS a#") + " SORTBY 1 @a MAX 100 WITHCURSOR COUNT 1")
		before := ft.CountedMemory(ts.Engine)
		var ids []int64
		for range 3 {
			got := c.Do(open...)
			if got.IsError() {
				t.Fatal(got)
			}
			ids = append(ids, got.Elems[1].Int)
		}
		if got := c.Do(open...); !strings.HasPrefix(got.Str, "ERR cursors need too much memory") {
			t.Fatalf("a fourth cursor: %.100s", got)
		}
		if counted := ft.CountedMemory(ts.Engine) - before; counted < 30e6 {
			t.Errorf("three cursors account for %d bytes", counted)
		}
		if got := c.Line(fmt.Sprint("FT.CURSOR READ i ", ids[1])); got.IsError() {
			t.Errorf("an older cursor: %s", got)
		}
		c.Want(fmt.Sprint("FT.CURSOR DEL i ", ids[0]), "OK")
		got := c.Do(open...)
		if got.IsError() {
			t.Fatal(got)
		}
		ids[0] = got.Elems[1].Int
		for _, id := range ids {
			c.Want(fmt.Sprint("FT.CURSOR DEL i ", id), "OK")
		}
		if left := ft.CountedMemory(ts.Engine) - before; left > 0 {
			t.Errorf("%d bytes are left", left)
		}
	})
}

// A cursor retains all hits, even if no step retains a row.
func TestCursorCountsItsHits(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("FT.CREATE i SCHEMA t TAG", "OK")
		for i := range 100 {
			c.Want(fmt.Sprintf("HSET %d t x", i), "1")
		}
		before := ft.CountedMemory(ts.Engine)
		c.Line("FT.AGGREGATE i * WITHCURSOR COUNT 1")
		if counted := ft.CountedMemory(ts.Engine) - before; counted < 100*100 {
			t.Errorf("the cursor accounts for %d bytes", counted)
		}
	})
}
